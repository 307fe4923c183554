import { randomFloat, randomInt, sampleItems, StepLimit } from 'hearsay-common'
import type { Env, Layer, LayerEvent, MemberGoneEvent, PeerId, PeerSampler } from 'hearsay/core'
import { EndpointTable, type AppliedDelta } from './endpoint-table.ts'
import { Endpoint } from './endpoint.ts'
import type { EndpointEvent } from './events.ts'
import {
  type Ack,
  ENDPOINT_TAGS,
  type EndpointDelta,
  type EndpointDigest,
  type EndpointMessage,
  type Syn,
  type EndpointValue,
} from './messages.ts'
import { type EndpointGossipOptions, endpointGossipOptions } from './options.ts'
import { isValidEndpointMessage, MAX_KEY_LENGTH } from './validate.ts'

/** A failure detector for one endpoint, such as the accrual detectors in `detection/phi`. */
export interface EndpointDetector {
  heartbeat(now: number): void
  isAvailable(now: number): boolean
  /** Reports that the local process was paused until `now`. */
  resume(now: number): void
}

/** An external membership protocol that decides which endpoints exist. It replaces seeds and heartbeats. */
export interface EndpointMembers extends Pick<PeerSampler, 'sample'> {
  /** Returns a peer's generation, or `undefined` if the peer is this node or is not a live member. */
  generationOf(peer: PeerId): number | undefined
}

/** The status of an endpoint, as seen by this node. */
export type EndpointStatus = 'live' | 'unreachable' | 'gone'

/** This node's local state for a remote endpoint. */
interface PeerState {
  detector: EndpointDetector
  isLive: boolean
  goneAt: number | undefined
}

/**
 * How far an endpoint's generation may exceed this node's generation: one year in seconds, as in Cassandra. A
 * generation beyond this limit is ignored as corrupt. Accepting it would make the endpoint's later updates look
 * outdated.
 */
const MAX_GENERATION_SKEW = 31_536_000
/** By default, a node picks a random generation below this bound. The bound is far below `MAX_GENERATION_SKEW`. */
const RANDOM_GENERATIONS = 0x100000

/** The number of peers that a leaving node notifies directly. */
const LEAVE_FANOUT = 8

/**
 * Cassandra-style membership (Lakshman and Malik, "Cassandra: A Decentralized Structured Storage System", LADIS 2009;
 * Gossiper.java). Each endpoint publishes a heartbeat counter and key-value state. Every second, it reconciles its
 * table with a few peers. Both direct and relayed heartbeats count as proof that an endpoint is alive. See README.md
 * for deviations.
 *
 * @example
 * const gossip = new EndpointGossip(env, peers.slice(0, 2), () => new CassandraPhiAccrual())
 */
export class EndpointGossip implements Layer<EndpointMessage>, PeerSampler {
  readonly #env: Env<EndpointMessage>
  readonly #seeds: readonly PeerId[]
  readonly #members: EndpointMembers | undefined
  readonly #isSeed: boolean
  readonly #createDetector: () => EndpointDetector
  readonly #options: EndpointGossipOptions
  readonly #random: () => number
  readonly #table: EndpointTable
  readonly #peerStates = new Map<PeerId, PeerState>()
  /** The seeds that are still starting and have asked for the cluster state. */
  readonly #shadows = new Set<PeerId>()
  #hasStarted = false
  #rejected = 0
  readonly #versions = new StepLimit()

  /**
   * @param seeds - Well-known peers, which may include this node.
   * @param createDetector - Creates the failure detector for an endpoint.
   * @param generation - A number that increases with each restart, such as the start time in seconds or a counter. All
   *   nodes must use the same scheme. Defaults to a random number. The node raises that number if peers remember a
   *   higher one.
   * @param members - An external membership protocol that replaces heartbeats. If given, only the current generation of
   *   each member is accepted, and a `member-gone` event removes that member's endpoint.
   * @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid.
   */
  constructor(
    env: Env<EndpointMessage>,
    seeds: readonly PeerId[],
    createDetector: () => EndpointDetector,
    options: Partial<EndpointGossipOptions> = {},
    generation: number = randomInt(() => env.random(), RANDOM_GENERATIONS),
    members?: EndpointMembers,
  ) {
    this.#members = members
    this.#env = env
    this.#seeds = seeds.filter((peer) => peer !== env.self)
    this.#isSeed = this.#seeds.length < seeds.length
    this.#createDetector = createDetector
    this.#options = endpointGossipOptions(options)
    this.#random = () => env.random()
    this.#table = new EndpointTable(
      new Endpoint(env.self, generation),
      this.#options.maxEndpoints,
      this.#options.maxValues,
    )
  }

  /** All known endpoints, including this node. */
  get endpoints(): readonly PeerId[] {
    return Array.from(this.#table.all(), ({ peer }) => peer)
  }

  get neighbors(): readonly PeerId[] {
    return this.#peersWithStatus('live')
  }

  /** The number of invalid messages that were dropped. */
  get rejected(): number {
    return this.#rejected
  }

  sample(count: number): PeerId[] {
    return sampleItems(this.neighbors, count, this.#random)
  }

  /** Returns an endpoint's status, or `undefined` for an unknown endpoint. */
  statusOf(peer: PeerId): EndpointStatus | undefined {
    const endpoint = this.#table.get(peer)
    if (endpoint === undefined || endpoint.isGone) return endpoint && 'gone'
    return endpoint === this.#table.own || this.#peerStates.get(peer)?.isLive === true ? 'live' : 'unreachable'
  }

  /** Returns a value that an endpoint has published. */
  get(peer: PeerId, key: string): Uint8Array | undefined {
    return this.#table.get(peer)?.get(key)
  }

  /** Returns an endpoint's generation, or `undefined` if it is unknown. */
  generationOf(peer: PeerId): number | undefined {
    return this.#table.get(peer)?.generation
  }

  /** Returns all values that an endpoint has published. */
  valuesOf(peer: PeerId): readonly EndpointValue[] {
    return this.#table.get(peer)?.values ?? []
  }

  /**
   * Publishes a value for this node. Does nothing after `leave()`.
   * @param value - Stored without copying, so it must not be modified afterwards.
   * @throws {RangeError} If the key or value is too long, or there are too many values.
   */
  set(key: string, value: Uint8Array): void {
    const { own } = this.#table
    const { maxValues, maxValueBytes } = this.#options
    const isFull = own.get(key) === undefined && own.values.length >= maxValues
    if (key.length > MAX_KEY_LENGTH || value.length > maxValueBytes || isFull)
      throw new RangeError(`cannot set "${key.slice(0, 40)}" to ${value.length} bytes: endpoint state limit exceeded`)
    if (own.isGone) return
    own.set(key, value)
    this.#emit({ type: 'endpoint-value', peer: this.#env.self, key, value, version: own.digest.version })
  }

  /** Leaves the cluster permanently. */
  leave(): void {
    const { own } = this.#table
    own.markGone()
    for (const peer of this.sample(LEAVE_FANOUT)) this.#send(peer, { tag: ENDPOINT_TAGS.ack2, deltas: [own.after(0)] })
  }

  /**
   * Removes an endpoint on an operator's request. If the endpoint is still running, it refutes the removal with a new
   * generation.
   * @returns Whether the endpoint was removed.
   */
  remove(peer: PeerId): boolean {
    const endpoint = this.#table.get(peer)
    if (endpoint === undefined || endpoint === this.#table.own || endpoint.isGone) return false
    endpoint.markGone()
    this.#onGone(peer)
    return true
  }

  start(): void {
    if (this.#seeds.length === 0) this.#startGossip()
    else this.#shadowRound()
    this.#env.setTimer(randomFloat(this.#random) * this.#options.periodMs, TIMER.round, 0)
    this.#env.setTimer(this.#options.shadowMs, TIMER.alone, 0)
  }

  onTimer(kind: number): void {
    if (kind === TIMER.alone) {
      if (this.#isSeed && !this.#hasStarted) this.#startGossip()
      return
    }
    this.#env.setTimer(this.#options.periodMs, TIMER.round, 0)
    if (this.#hasStarted) this.#round()
    else this.#shadowRound()
  }

  onMessage(from: PeerId, message: EndpointMessage): void {
    if (!isValidEndpointMessage(message, this.#options)) this.#rejected++
    else if (message.tag === ENDPOINT_TAGS.syn) this.#onSyn(from, message)
    else if (message.tag === ENDPOINT_TAGS.ack) this.#onAck(from, message)
    else this.#applyDeltas(from, message.deltas)
  }

  onEvent(event: LayerEvent): void {
    if (event.type === 'member-gone' && this.#members !== undefined)
      this.#forget((event as MemberGoneEvent).member.peer)
    if (event.type !== 'lag') return
    for (const { detector } of this.#peerStates.values()) detector.resume(this.#env.now())
  }

  #round(): void {
    const { own } = this.#table
    if (own.isGone) return
    const targets = this.#members?.sample(1) ?? this.#heartbeat()
    const syn: Syn = { tag: ENDPOINT_TAGS.syn, digests: this.#table.digests(), isShadow: false }
    for (const peer of targets) this.#send(peer, syn)
  }

  /**
   * Advances this node's heartbeat, updates the status of remote endpoints, and returns the endpoints to gossip with.
   */
  #heartbeat(): Iterable<PeerId> {
    this.#table.own.beat()
    this.#updateStatuses()
    const contacts = { live: this.neighbors, unreachable: this.#peersWithStatus('unreachable'), seeds: this.#seeds }
    return chooseTargets(contacts, this.#random)
  }

  /**
   * Asks the seeds for the cluster state without announcing this node. A restarted node learns its previous generation
   * from the reply.
   */
  #shadowRound(): void {
    for (const seed of this.#seeds) this.#send(seed, { tag: ENDPOINT_TAGS.syn, digests: [], isShadow: true })
  }

  #startGossip(): void {
    this.#hasStarted = true
    this.#table.own.beat()
    this.#emit({ type: 'gossip-started', generation: this.#table.own.generation })
  }

  #onSyn(from: PeerId, { digests, isShadow }: Syn): void {
    if (!this.#hasStarted) return this.#onOtherShadow(from)
    const plausible = digests.filter((digest) => this.#isPlausible(digest, digest.version))
    for (const digest of plausible) if (digest.peer === this.#env.self) this.#refute(digest)
    const { requests, deltas } = this.#table.compare(plausible)
    this.#send(from, { tag: ENDPOINT_TAGS.ack, requests: isShadow ? [] : requests, deltas })
  }

  /**
   * Handles a state request that arrives while this node is still starting. If this node is a seed and all other seeds
   * are starting too, this node begins to gossip. Without this rule, the seeds would wait for each other forever.
   */
  #onOtherShadow(from: PeerId): void {
    if (this.#seeds.includes(from)) this.#shadows.add(from)
    if (this.#isSeed && this.#seeds.every((seed) => this.#shadows.has(seed))) this.#startGossip()
  }

  #isPlausible({ peer, generation }: EndpointDigest | EndpointDelta, version: number): boolean {
    const { own } = this.#table
    if (this.#members === undefined) return generation <= own.generation + MAX_GENERATION_SKEW
    const isCurrent = generation === (peer === own.peer ? own.generation : this.#members.generationOf(peer))
    return isCurrent && this.#versions.admits(version)
  }

  #onAck(from: PeerId, { requests, deltas }: Ack): void {
    this.#applyDeltas(from, deltas)
    if (!this.#hasStarted) this.#startGossip()
    else if (requests.length > 0) this.#send(from, { tag: ENDPOINT_TAGS.ack2, deltas: this.#table.deltasFor(requests) })
  }

  /**
   * Raises this node's generation or version, to refute a peer's claim. The peer claims either that this node is gone,
   * or that this node's state has a higher version.
   */
  #refute({ generation, version }: EndpointDigest): void {
    const { own } = this.#table
    const ours = own.digest
    if (own.isGone || generation < ours.generation || (generation === ours.generation && version <= ours.version))
      return
    if (this.#members === undefined) own.raiseGeneration(generation + 1)
    else own.overtake(version) // the generation is the instance id, which cannot change
  }

  #applyDeltas(from: PeerId, deltas: readonly EndpointDelta[]): void {
    for (const delta of deltas) {
      const { peer, generation, heartbeat, values } = delta
      const version = Math.max(heartbeat, ...values.map((value) => value.version))
      if (!this.#isPlausible(delta, version)) continue
      if (peer === this.#env.self) this.#refute({ peer, generation, version })
      const applied = this.#table.apply(delta)
      if (applied !== undefined) this.#onApplied(applied, from === peer)
    }
  }

  #onApplied({ endpoint, isNew, isRestart, hasNewHeartbeat, values }: AppliedDelta, isDirect: boolean): void {
    const { peer } = endpoint
    if (endpoint.isGone) return this.#onGone(peer)
    const state = this.#peerStates.get(peer)
    if (state === undefined || isRestart) this.#track(peer, state?.isLive ?? false)
    // A relayed first heartbeat may be stale.
    if (hasNewHeartbeat && (!isNew || isDirect)) this.#onHeartbeat(peer, isRestart)
    for (const value of values) this.#emit({ type: 'endpoint-value', peer, ...value })
  }

  #track(peer: PeerId, isLive: boolean): void {
    this.#peerStates.set(peer, { detector: this.#createDetector(), isLive, goneAt: undefined })
  }

  #onHeartbeat(peer: PeerId, isRestart: boolean): void {
    const state = this.#peerStates.get(peer) as PeerState
    state.detector.heartbeat(this.#env.now())
    if (state.isLive && !isRestart) return
    state.isLive = true
    this.#emit({ type: 'endpoint-up', peer, isRestart })
  }

  #onGone(peer: PeerId): void {
    this.#peerStates.set(peer, { detector: this.#createDetector(), isLive: false, goneAt: this.#env.now() })
    this.#emit({ type: 'endpoint-removed', peer })
  }

  /** Marks silent endpoints as unreachable, and forgets removed endpoints after `quarantineMs`. */
  #updateStatuses(): void {
    const now = this.#env.now()
    for (const [peer, state] of this.#peerStates) {
      if (state.goneAt !== undefined && now - state.goneAt >= this.#options.quarantineMs) {
        this.#forget(peer)
      } else if (state.isLive && !state.detector.isAvailable(now)) {
        state.isLive = false
        this.#emit({ type: 'endpoint-down', peer })
      }
    }
  }

  #forget(peer: PeerId): void {
    this.#peerStates.delete(peer)
    this.#table.forget(peer)
  }

  #peersWithStatus(status: 'live' | 'unreachable'): PeerId[] {
    const peers: PeerId[] = []
    for (const [peer, { isLive, goneAt }] of this.#peerStates)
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

/**
 * The remote endpoints, grouped by status. A seed can be in two groups: the seeds, and either the live or the
 * unreachable endpoints.
 */
export interface Contacts {
  readonly live: readonly PeerId[]
  readonly unreachable: readonly PeerId[]
  readonly seeds: readonly PeerId[]
}

/**
 * Chooses the endpoints to gossip with, as in Cassandra's Gossiper.java. It picks one live endpoint, and sometimes adds
 * an unreachable endpoint or a seed.
 */
export function chooseTargets({ live, unreachable, seeds }: Contacts, random: () => number): Set<PeerId> {
  const first = live[randomInt(random, live.length)]
  const targets = new Set<PeerId>()
  if (first !== undefined) targets.add(first)
  const candidate = unreachable[randomInt(random, unreachable.length)]
  if (candidate !== undefined && randomFloat(random) < unreachable.length / (live.length + 1)) targets.add(candidate)
  const hasSeed = first !== undefined && seeds.includes(first)
  const seed = seeds[randomInt(random, seeds.length)]
  const shouldTrySeed = live.length === 0 || randomFloat(random) <= seeds.length / (live.length + unreachable.length)
  if (seed !== undefined && shouldTrySeed && (!hasSeed || live.length < seeds.length)) targets.add(seed)
  return targets
}
