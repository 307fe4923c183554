import { randomFloat } from 'hearsay-common'
import type { Env, Layer, LayerEvent, MembershipEvent, PeerId, PeerSampler } from 'hearsay/core'
import type { ScuttlebuttEvent } from './events.ts'
import { ScuttlebuttFlowControl } from './flow-control.ts'
import { isInstanceId, nextInstanceId, instanceId, MAX_GENERATION } from './instance-id.ts'
import {
  type DeltaGroup,
  type DigestEntry,
  type Rates,
  SCUTTLEBUTT_TAGS,
  type ScuttlebuttMessage,
  type Update,
} from './messages.ts'
import { type ScuttlebuttOptions, scuttlebuttOptions } from './options.ts'
import { packDeltas } from './packing.ts'
import { ParticipantMaps } from './participant-maps.ts'
import { PendingUpdates } from './pending-updates.ts'

const TIMER = { period: 0, waiting: 1 } as const

/** Counters for metrics. */
export interface ScuttlebuttCounters {
  /** Exchanges initiated by this node. */
  exchanges: number
  /** Updates sent, including repeats. */
  updates: number
  /** Exchanges in which not all updates fit. */
  truncations: number
  /** The number of delta groups that were rejected because earlier updates were missing. */
  gaps: number
  /** The number of delta groups and single updates that were rejected because a limit was reached. */
  overLimit: number
}

/**
 * Scuttlebutt anti-entropy. Each participant is the only writer of its own map, and gives each update a version number.
 * Once per period, a node exchanges version digests with a random peer. Each side then sends as many missing updates as
 * fit, oldest first and without gaps. If a participant writes faster than the sustainable rate, it queues the excess.
 * See README.md for deviations from the paper.
 *
 * Source: van Renesse, Dumitriu, Gough, Thomas, "Efficient Reconciliation and Flow Control for Anti-Entropy Protocols",
 * LADIS 2008.
 */
export class Scuttlebutt implements Layer<ScuttlebuttMessage> {
  readonly #env: Env<ScuttlebuttMessage>
  readonly #sampler: PeerSampler
  readonly #options: ScuttlebuttOptions
  readonly #replicas: ParticipantMaps
  readonly #flow: ScuttlebuttFlowControl
  /** Updates queued by flow control. */
  readonly #waiting: PendingUpdates
  readonly #random: () => number
  readonly #counted = { exchanges: 0, updates: 0, truncations: 0 }
  #reportedRate: number

  /**
   * @param generation - The number of times this node has started. Of two instances of a node, the one with the larger
   *   generation wins. If the number is unknown, pass 0. The node then learns of its earlier instance from peers and
   *   supersedes it.
   * @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid.
   * @throws {RangeError} If the generation is out of range.
   */
  constructor(
    env: Env<ScuttlebuttMessage>,
    sampler: PeerSampler,
    options: Partial<ScuttlebuttOptions> = {},
    generation = 0,
  ) {
    if (!Number.isInteger(generation) || generation < 0 || generation > MAX_GENERATION)
      throw new RangeError(`generation is ${generation}, but must be an integer from 0 to ${MAX_GENERATION}`)
    this.#env = env
    this.#sampler = sampler
    this.#options = scuttlebuttOptions(options)
    this.#random = () => env.random()
    this.#replicas = new ParticipantMaps(env.self, instanceId(generation, this.#random), this.#options)
    this.#waiting = new PendingUpdates((key) => this.#replicas.own.get(key) !== undefined)
    this.#flow = new ScuttlebuttFlowControl(this.#options, env.now())
    this.#reportedRate = this.#options.rate
  }

  /** The participants whose maps this node stores, including itself. */
  get participants(): PeerId[] {
    return Array.from(this.#replicas, ([peer]) => peer)
  }

  /** The total size of all keys and values in bytes. */
  get bytes(): number {
    return this.#replicas.bytes
  }

  /** This node's currently allowed rate, in updates per second. */
  get updateRate(): number {
    return this.#flow.rates.rate
  }

  /** The number of updates queued by flow control. */
  get waiting(): number {
    return this.#waiting.size
  }

  get counters(): Readonly<ScuttlebuttCounters> {
    return { ...this.#counted, ...this.#replicas.rejections }
  }

  /** Returns the highest version held for each participant. */
  digest(): DigestEntry[] {
    return this.#replicas.digest()
  }

  /** Returns the locally known value of a participant's key. */
  get(peer: PeerId, key: string): Uint8Array | undefined {
    return this.#replicas.get(peer)?.get(key)?.value
  }

  /** Returns a participant's entries, least recently updated first. */
  entries(peer: PeerId): readonly Update[] {
    return this.#replicas.get(peer)?.current() ?? []
  }

  /**
   * Writes a key in this node's map, or queues the write until the rate allows it. Queued writes to the same key are
   * coalesced.
   * @param value - Stored without copying, so it must not be modified afterward.
   * @returns Whether the write was applied immediately.
   * @throws {RangeError} If the key, the value or the map would exceed its limit.
   */
  set(key: string, value: Uint8Array): boolean {
    this.#checkLimits(key, value)
    this.#flow.offer()
    const isFree = !this.#options.flowControl || (this.#waiting.size === 0 && this.#flow.take(this.#env.now()))
    if (isFree) this.#write(key, value)
    else this.#wait(key, value)
    return isFree
  }

  start(): void {
    this.#env.setTimer(randomFloat(this.#random) * this.#options.periodMs, TIMER.period, 0)
  }

  onMessage(from: PeerId, message: ScuttlebuttMessage): void {
    switch (message.tag) {
      case SCUTTLEBUTT_TAGS.digest:
        this.#send(from, { tag: SCUTTLEBUTT_TAGS.digestReply, lines: this.digest(), rates: this.#flow.rates })
        return this.#sendDeltas(from, message.lines)
      case SCUTTLEBUTT_TAGS.digestReply:
        return this.#sendDeltas(from, message.lines, message.rates)
      default:
        if (this.#options.flowControl) this.#flow.gain(message.gain, this.#env.now())
        for (const group of message.groups) this.#take(group)
    }
  }

  onTimer(kind: number): void {
    if (kind === TIMER.period) this.#onPeriod()
    else this.#writeWaiting()
  }

  onEvent(event: LayerEvent): void {
    const membershipEvent = event as MembershipEvent
    if (membershipEvent.type === 'member-gone') this.#replicas.leave(membershipEvent.member.peer, this.#env.now())
    else if (membershipEvent.type === 'member-joined') this.#replicas.rejoin(membershipEvent.member.peer)
  }

  #onPeriod(): void {
    this.#env.setTimer(this.#options.periodMs, TIMER.period, 0)
    this.#replicas.sweep(this.#env.now())
    this.#flow.onPeriod(this.#options.periodMs, this.#waiting.size)
    this.#reportRate()
    const [peer] = this.#sampler.sample(1)
    if (peer === undefined) return
    this.#counted.exchanges++
    this.#send(peer, { tag: SCUTTLEBUTT_TAGS.digest, lines: this.digest(), rates: this.#flow.rates })
  }

  /**
   * Sends a peer the updates that it lacks. If the peer sent its update rates, this method also redistributes the
   * combined rate between the two nodes.
   */
  #sendDeltas(peer: PeerId, lines: readonly DigestEntry[], theirs?: Rates): void {
    const digest = this.#read(lines)
    const { groups, isTruncated } = packDeltas(this.#replicas, digest, {
      ordering: this.#options.ordering,
      limit: Math.min(this.#options.exchangeBytes, this.#env.packetBudget),
      sizeOf: (message) => this.#env.sizeOf(message),
      random: this.#random,
    })
    if (isTruncated) this.#counted.truncations++
    for (const { updates } of groups) this.#counted.updates += updates.length
    const gain = this.#adapt(isTruncated, theirs)
    if (groups.length > 0 || gain !== 0) this.#send(peer, { tag: SCUTTLEBUTT_TAGS.deltas, groups, gain })
  }

  /** Updates the flow control after an exchange, and returns the change to the peer's rate. */
  #adapt(isTruncated: boolean, theirs?: Rates): number {
    if (!this.#options.flowControl) return 0
    const now = this.#env.now()
    const gain = theirs === undefined ? 0 : this.#flow.divide(theirs, now)
    this.#flow.adapt(isTruncated, this.#replicas.size, now)
    return gain
  }

  #read(lines: readonly DigestEntry[]): Map<PeerId, DigestEntry> {
    const digest = new Map<PeerId, DigestEntry>()
    for (const line of lines.slice(0, this.#options.maxParticipants)) {
      if (!isInstanceId(line.instance)) continue
      digest.set(line.peer, line)
      if (line.peer === this.#env.self) this.#supersede(line)
    }
    return digest
  }

  /**
   * Raises this node's instance id if a peer still has state from this node's previous run. This keeps the old state
   * from overriding the current state.
   */
  #supersede({ instance, version }: DigestEntry): void {
    const { own } = this.#replicas
    if (instance < own.instance || (instance === own.instance && version <= own.version)) return
    this.#replicas.renewInstance(nextInstanceId(instance, this.#random))
  }

  #take(group: DeltaGroup): void {
    const { peer } = group
    const taken = this.#replicas.take(group)
    if (taken === undefined) return
    if (taken.isNewInstance) this.#emit({ type: 'instance-started', peer })
    for (const { key, value } of taken.updates) this.#emit({ type: 'key-changed', peer, key, value })
  }

  #checkLimits(key: string, value: Uint8Array): void {
    const { own } = this.#replicas
    const isNew = own.get(key) === undefined && !this.#waiting.has(key)
    const isFull = isNew && own.size + this.#waiting.newKeys >= this.#options.maxKeys
    if (isFull || !this.#replicas.fits(own, key, value, this.#waiting.bytes))
      throw new RangeError(
        `cannot set key "${key}" to ${value.length} bytes: a scuttlebutt size limit would be exceeded`,
      )
  }

  #write(key: string, value: Uint8Array): void {
    this.#replicas.write(key, value)
    this.#emit({ type: 'key-changed', peer: this.#env.self, key, value })
  }

  #wait(key: string, value: Uint8Array): void {
    if (this.#waiting.size === 0) this.#awaitNext()
    this.#waiting.put(key, value)
  }

  #awaitNext(): void {
    const ms = this.#flow.msUntilNext(this.#env.now())
    // waits at most one period, because the rate may rise in the meantime
    this.#env.setTimer(Math.max(SHORTEST_WAIT_MS, Math.min(this.#options.periodMs, ms)), TIMER.waiting, 0)
  }

  #writeWaiting(): void {
    while (this.#waiting.size > 0 && this.#flow.take(this.#env.now())) {
      const next = this.#waiting.shift()
      if (next !== undefined) this.#write(next.key, next.value)
    }
    if (this.#waiting.size > 0) this.#awaitNext()
  }

  #reportRate(): void {
    const rate = this.updateRate
    if (Math.abs(rate - this.#reportedRate) < RATE_EVENT_THRESHOLD * this.#reportedRate) return
    this.#reportedRate = rate
    this.#emit({ type: 'update-rate', rate })
  }

  #emit(event: ScuttlebuttEvent): void {
    this.#env.emit(event)
  }

  #send(peer: PeerId, message: ScuttlebuttMessage): void {
    const fits = this.#env.sizeOf(message) <= this.#env.packetBudget
    this.#env.send(peer, message, fits ? 'datagram' : 'stream')
  }
}

/** The minimum timer delay. A shorter delay might round down to zero. */
const SHORTEST_WAIT_MS = 1
/** The minimum relative change of the rate that triggers an event. */
const RATE_EVENT_THRESHOLD = 0.1
