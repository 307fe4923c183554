import { below, drawn, unit } from '../../../base/rng.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { Event } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import type { PeerSampler } from '../../../core/ports.ts'
import { ENDPOINT_TAGS } from '../../../core/tags.ts'
import { chooseTargets } from './choose-targets.ts'
import { Endpoint } from './endpoint.ts'
import { EndpointTable, type Taken } from './endpoint-table.ts'
import type { EndpointEvent } from './events.ts'
import { isSound, MAX_KEY_LENGTH } from './is-sound.ts'
import type { Ack, EndpointDelta, EndpointDigest, EndpointMessage, Syn } from './messages.ts'
import { type EndpointGossipOptions, endpointGossipOptions } from './options.ts'

/** Hears the heartbeats of one endpoint, and says when they have stopped: the accrual detectors of `detection/phi` do. */
export interface Pulse {
  heartbeat(now: number): void
  isAvailable(now: number): boolean
  /** This side could not listen until now. */
  resume(now: number): void
}

/** How an endpoint is believed to be. */
export type EndpointStatus = 'live' | 'unreachable' | 'gone'

/** What this node believes of another one. */
interface Belief {
  pulse: Pulse
  isLive: boolean
  goneAt: number | undefined
}

/**
 * A generation so far above our own is not believed: a year of seconds, as in Cassandra. One wrong bit in it would else
 * make its endpoint mute for ever.
 */
const MAX_AHEAD = 31_536_000
/** Generations that are drawn where none is given: few enough to be believed. */
const DRAWN = 0x100000

/** Peers that a leaving node tells itself; they tell the others. */
const FAREWELLS = 8

/**
 * Membership as Cassandra has it (Lakshman and Malik, "Cassandra: A Decentralized Structured Storage System", LADIS 2009;
 * Gossiper.java): every endpoint counts its heartbeats and tells values of itself, and each second everybody compares what
 * it knows with one or a few others. Who lives is found by the heartbeats that come, over whomever. Deviations: README.md.
 */
export class EndpointGossip implements Layer<EndpointMessage>, PeerSampler {
  readonly #env: Env<EndpointMessage>
  readonly #seeds: readonly PeerId[]
  readonly #isSeed: boolean
  readonly #makePulse: () => Pulse
  readonly #options: EndpointGossipOptions
  readonly #random: () => number
  readonly #table: EndpointTable
  readonly #beliefs = new Map<PeerId, Belief>()
  /** Seeds that have asked while this node was asking itself. */
  readonly #shadows = new Set<PeerId>()
  #hasBegun = false
  #refused = 0

  /**
   * @param seeds whom everybody knows; this node may be one of them
   * @param makePulse makes a detector for each endpoint
   * @param generation of two processes at one address the later one has the greater: the time of the start in seconds, or
   * a count. All nodes take the same, or none: then it is drawn, and what others remember of this address is outlived.
   * @throws OptionError
   */
  constructor(
    env: Env<EndpointMessage>,
    seeds: readonly PeerId[],
    makePulse: () => Pulse,
    options: Partial<EndpointGossipOptions> = {},
    generation: number = below(() => env.random(), DRAWN),
  ) {
    this.#env = env
    this.#seeds = seeds.filter((peer) => peer !== env.self)
    this.#isSeed = this.#seeds.length < seeds.length
    this.#makePulse = makePulse
    this.#options = endpointGossipOptions(options)
    this.#random = () => env.random()
    this.#table = new EndpointTable(new Endpoint(env.self, generation), this.#options.maxEndpoints)
  }

  /** Everybody who is known, this node included. */
  get endpoints(): readonly PeerId[] {
    return Array.from(this.#table.all(), ({ peer }) => peer)
  }

  get neighbours(): readonly PeerId[] {
    return this.#who('live')
  }

  /** Messages that made no sense and were thrown away. */
  get refused(): number {
    return this.#refused
  }

  sample(count: number): PeerId[] {
    return drawn(this.neighbours, count, this.#random)
  }

  /** What is believed of an endpoint; undefined if it is not known. */
  statusOf(peer: PeerId): EndpointStatus | undefined {
    const endpoint = this.#table.get(peer)
    if (endpoint === undefined || endpoint.isGone) return endpoint && 'gone'
    return endpoint === this.#table.own || this.#beliefs.get(peer)?.isLive === true ? 'live' : 'unreachable'
  }

  /** What an endpoint has told of itself. */
  get(peer: PeerId, key: string): Uint8Array | undefined {
    return this.#table.get(peer)?.get(key)
  }

  /**
   * Tells a value of this node, unless it has left.
   * @param value is kept: it must not change afterwards
   * @throws RangeError if key or value are too long, or there are too many
   */
  set(key: string, value: Uint8Array): void {
    const { own } = this.#table
    const { maxValues, maxValueBytes } = this.#options
    const isFull = own.get(key) === undefined && own.values.length >= maxValues
    if (key.length > MAX_KEY_LENGTH || value.length > maxValueBytes || isFull)
      throw new RangeError(`endpoint gossip has no room for "${key.slice(0, 40)}" with ${value.length} bytes`)
    if (own.isGone) return
    own.set(key, value)
    this.#emit({ type: 'endpoint-value', peer: this.#env.self, key, value })
  }

  /** This node goes for good. */
  leave(): void {
    const { own } = this.#table
    own.bury()
    for (const peer of this.sample(FAREWELLS)) this.#send(peer, { tag: ENDPOINT_TAGS.ack2, deltas: [own.after(0)] })
  }

  /**
   * An operator's word that an endpoint will not come back. If it does live, it hears of it and begins another generation.
   * @returns whether it was known
   */
  remove(peer: PeerId): boolean {
    const endpoint = this.#table.get(peer)
    if (endpoint === undefined || endpoint === this.#table.own || endpoint.isGone) return false
    endpoint.bury()
    this.#onGone(peer)
    return true
  }

  start(): void {
    if (this.#seeds.length === 0) this.#begin()
    else this.#askInShadow()
    this.#env.setTimer(unit(this.#random) * this.#options.periodMs, TIMER.round, 0)
    this.#env.setTimer(this.#options.shadowMs, TIMER.alone, 0)
  }

  onTimer(kind: number): void {
    if (kind === TIMER.alone) {
      if (this.#isSeed && !this.#hasBegun) this.#begin()
      return
    }
    this.#env.setTimer(this.#options.periodMs, TIMER.round, 0)
    if (this.#hasBegun) this.#round()
    else this.#askInShadow()
  }

  onMessage(from: PeerId, message: EndpointMessage): void {
    if (!isSound(message, this.#options)) this.#refused++
    else if (message.tag === ENDPOINT_TAGS.syn) this.#onSyn(from, message)
    else if (message.tag === ENDPOINT_TAGS.ack) this.#onAck(from, message)
    else this.#takeAll(from, message.deltas)
  }

  onEvent(event: Event): void {
    if (event.type !== 'lag') return
    for (const { pulse } of this.#beliefs.values()) pulse.resume(this.#env.now())
  }

  #round(): void {
    const { own } = this.#table
    if (own.isGone) return
    own.beat()
    this.#judge()
    const contacts = { live: this.neighbours, unreachable: this.#who('unreachable'), seeds: this.#seeds }
    const syn: Syn = { tag: ENDPOINT_TAGS.syn, digests: this.#table.digests(), isShadow: false }
    for (const peer of chooseTargets(contacts, this.#random)) this.#send(peer, syn)
  }

  /** Asks what is known, and what of this node, before anybody knows that it is back. */
  #askInShadow(): void {
    for (const seed of this.#seeds) this.#send(seed, { tag: ENDPOINT_TAGS.syn, digests: [], isShadow: true })
  }

  #begin(): void {
    this.#hasBegun = true
    this.#table.own.beat()
    this.#emit({ type: 'gossip-begun', generation: this.#table.own.generation })
  }

  #onSyn(from: PeerId, { digests, isShadow }: Syn): void {
    if (!this.#hasBegun) return this.#onOtherShadow(from)
    const believed = digests.filter(({ generation }) => this.#isBelieved(generation))
    for (const digest of believed) if (digest.peer === this.#env.self) this.#outlive(digest)
    const { requests, deltas } = this.#table.compare(believed)
    this.#send(from, { tag: ENDPOINT_TAGS.ack, requests: isShadow ? [] : requests, deltas })
  }

  /** Nobody knows anything yet where all seeds are asking one another: then they begin. */
  #onOtherShadow(from: PeerId): void {
    if (this.#seeds.includes(from)) this.#shadows.add(from)
    if (this.#isSeed && this.#seeds.every((seed) => this.#shadows.has(seed))) this.#begin()
  }

  #isBelieved(generation: number): boolean {
    return generation <= this.#table.own.generation + MAX_AHEAD
  }

  #onAck(from: PeerId, { requests, deltas }: Ack): void {
    this.#takeAll(from, deltas)
    if (!this.#hasBegun) this.#begin()
    else if (requests.length > 0) this.#send(from, { tag: ENDPOINT_TAGS.ack2, deltas: this.#table.answer(requests) })
  }

  /** Others remember an earlier process here that looks later, or believe this one gone: it must look later still. */
  #outlive({ generation, version }: EndpointDigest): void {
    const { own } = this.#table
    const ours = own.digest
    if (own.isGone || generation < ours.generation) return
    if (generation > ours.generation || version > ours.version) own.outlive(generation + 1)
  }

  #takeAll(from: PeerId, deltas: readonly EndpointDelta[]): void {
    for (const delta of deltas) {
      const { peer, generation, heartbeat, values } = delta
      if (!this.#isBelieved(generation)) continue
      const version = Math.max(heartbeat, ...values.map((value) => value.version))
      if (peer === this.#env.self) this.#outlive({ peer, generation, version })
      const taken = this.#table.take(delta)
      if (taken !== undefined) this.#onTaken(taken, from === peer)
    }
  }

  #onTaken({ endpoint, isNew, isRestart, hasBeaten, values }: Taken, isItself: boolean): void {
    const { peer } = endpoint
    if (endpoint.isGone) return this.#onGone(peer)
    const belief = this.#beliefs.get(peer)
    if (belief === undefined || isRestart) this.#believe(peer, belief?.isLive ?? false)
    // the first that is heard of an endpoint from others may be old
    if (hasBeaten && (!isNew || isItself)) this.#onHeartbeat(peer, isRestart)
    for (const { key, value } of values) this.#emit({ type: 'endpoint-value', peer, key, value })
  }

  #believe(peer: PeerId, isLive: boolean): void {
    this.#beliefs.set(peer, { pulse: this.#makePulse(), isLive, goneAt: undefined })
  }

  #onHeartbeat(peer: PeerId, isRestart: boolean): void {
    const belief = this.#beliefs.get(peer) as Belief
    belief.pulse.heartbeat(this.#env.now())
    if (belief.isLive && !isRestart) return
    belief.isLive = true
    this.#emit({ type: 'endpoint-up', peer, isRestart })
  }

  #onGone(peer: PeerId): void {
    this.#beliefs.set(peer, { pulse: this.#makePulse(), isLive: false, goneAt: this.#env.now() })
    this.#emit({ type: 'endpoint-removed', peer })
  }

  /** Who is silent is unreachable; who has been gone for long is forgotten. */
  #judge(): void {
    const now = this.#env.now()
    for (const [peer, belief] of this.#beliefs) {
      if (belief.goneAt !== undefined && now - belief.goneAt >= this.#options.quarantineMs) {
        this.#beliefs.delete(peer)
        this.#table.forget(peer)
      } else if (belief.isLive && !belief.pulse.isAvailable(now)) {
        belief.isLive = false
        this.#emit({ type: 'endpoint-down', peer })
      }
    }
  }

  #who(status: 'live' | 'unreachable'): PeerId[] {
    const peers: PeerId[] = []
    for (const [peer, { isLive, goneAt }] of this.#beliefs)
      if (goneAt === undefined && isLive === (status === 'live')) peers.push(peer)
    return peers
  }

  #emit(event: EndpointEvent): void {
    this.#env.emit(event)
  }

  #send(peer: PeerId, message: EndpointMessage): void {
    const fits = this.#env.sizeOf(message) <= this.#env.packetBudget
    this.#env.send(peer, message, fits ? 'datagram' : 'stream')
  }
}

const TIMER = { round: 0, alone: 1 } as const
