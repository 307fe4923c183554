import { randomFloat } from '../../../base/rng.ts'
import { utf8Length } from '../../../base/utf8.ts'
import type { Env, PeerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'
import type { Layer } from '../../../core/layer.ts'
import { packetChannel } from '../../../core/packet-channel.ts'
import type { DeliveredEvent, Dissemination, NeighborEvent, PeerSampler } from '../../../core/ports.ts'
import type { PublicationEvent, PublicationGapEvent, RepairReadyEvent } from './events.ts'
import { RetransmitBuffer } from './retransmit-buffer.ts'
import {
  type Digest,
  type LogState,
  REPAIR_TAGS,
  type RepairMessage,
  type RequestedRange,
  type Retransmission,
} from './messages.ts'
import { type RepairOptions, repairOptions } from './options.ts'
import { BoundedMap } from '../../../base/bounded-map.ts'
import {
  decodePublication,
  encodePublication,
  MAX_DEPENDENCIES,
  MAX_TOPIC_BYTES,
  type Origin,
  type Publication,
  type PublicationRef,
} from './publication.ts'
import { LowWaterMark } from './low-water-mark.ts'
import type { PublisherLog } from './publisher-log.ts'
import { PublisherLogs } from './publisher-logs.ts'

const TIMER = { exchange: 0, request: 1 } as const

/** Counters of the repair layer, for metrics. */
export interface RepairCounters {
  /** Publications received for the first time or published locally. */
  delivered: number
  /** Publications recovered by a request. */
  repaired: number
  /** Retransmitted publications that had already been received. */
  duplicates: number
  /** Sequence numbers reported as gaps. */
  lost: number
  digests: number
  requests: number
  /** Payloads that were malformed or had an unsupported version. */
  unreadable: number
}

/**
 * Anti-entropy for broadcasts (Demers et al. 1987, section 1.5: rumors backed up by anti-entropy).
 *
 * Each publisher numbers its messages, so a missing one (a hole) is detected as soon as a later one arrives, and is
 * requested from the peer that sent the later one. Missing messages at the end of a sequence are detected by exchanging
 * digests with random peers. Messages that cannot be recovered are reported as a gap.
 *
 * @example
 * const stack = new Stack(env)
 * const tree = stack.mount(PLUMTREE_PROTOCOL, (own) => new Plumtree(own, sampler))
 * const repair = stack.mount(REPAIR_PROTOCOL, (own) => new BroadcastRepair(own, 'web-1', tree, sampler))
 */
export class BroadcastRepair implements Layer<RepairMessage> {
  readonly #env: Env<RepairMessage>
  readonly #below: Dissemination
  readonly #sampler: PeerSampler
  readonly #options: RepairOptions
  readonly #publisher: string
  readonly #retained: RetransmitBuffer
  readonly #logs: PublisherLogs
  readonly #counters: RepairCounters = {
    delivered: 0,
    repaired: 0,
    duplicates: 0,
    lost: 0,
    digests: 0,
    requests: 0,
    unreadable: 0,
  }
  /** The local node's publisher state by topic, for reliable and for best-effort publications. */
  readonly #published: BoundedMap<string, LocalPublisher>
  readonly #bestEffort: BoundedMap<string, LocalPublisher>
  readonly #localOrigins = new Set<number>()
  readonly #knownOrigin = (origin: number): Origin | undefined => this.#originOf(origin)
  readonly #pausedTopics = new Set<string>()
  #isReady = false

  /**
   * @param publisher - The local node's name.
   * @param below - The best-effort broadcast layer that carries publications.
   * @throws {OptionError} If an option is invalid.
   */
  constructor(
    env: Env<RepairMessage>,
    publisher: string,
    below: Dissemination,
    sampler: PeerSampler,
    options: Partial<RepairOptions> = {},
  ) {
    this.#env = env
    this.#publisher = publisher
    this.#below = below
    this.#sampler = sampler
    this.#options = repairOptions(options)
    this.#retained = new RetransmitBuffer(this.#options.retentionMs, this.#options.maxRetainedBytes)
    this.#logs = new PublisherLogs(this.#options.maxPublishers, this.#retained)
    this.#published = new BoundedMap(this.#options.maxPublishers)
    this.#bestEffort = new BoundedMap(this.#options.maxPublishers)
  }

  get counters(): Readonly<RepairCounters> {
    return this.#counters
  }

  /** Whether a peer's digest has established what was published before this node joined. */
  get isReady(): boolean {
    return this.#isReady
  }

  /** Total size of the publications retained for retransmission, in bytes. */
  get retainedBytes(): number {
    return this.#retained.bytes
  }

  /**
   * Returns a lookup for a subscription that starts now: for each origin, the sequence number up to which no more
   * events will be emitted. The result is `Infinity` for an unknown origin, so that subscribers do not wait for it.
   */
  begin(topic: string): (origin: number) => number {
    const contiguousByOrigin = new Map<number, number>()
    for (const log of this.#logs.all()) if (log.topic === topic) contiguousByOrigin.set(log.origin, log.through)
    return (origin) => contiguousByOrigin.get(origin) ?? this.#logs.find(origin)?.begin ?? Number.POSITIVE_INFINITY
  }

  start(): void {
    this.#env.setTimer(this.#phase(), TIMER.exchange, 0)
  }

  /**
   * Publishes a message on a topic. Every node emits a {@link PublicationEvent}, the local node before this method
   * returns.
   *
   * @param after - Causal dependencies. Only the last 512 are sent.
   * @throws {RangeError} If the topic name exceeds 128 bytes.
   */
  publish(topic: string, body: Uint8Array, after: readonly PublicationRef[] = []): PublicationRef {
    const { origin, sequencer } = this.#localPublisher(topic, this.#published)
    const { sequence, floor } = sequencer.next(this.#env.now())
    return this.#broadcast({ topic, origin, sequence, floor, after: after.slice(-MAX_DEPENDENCIES), body })
  }

  /** Like {@link publish}, but without repair: nodes that miss the broadcast never receive the message. */
  publishBestEffort(topic: string, body: Uint8Array): PublicationRef {
    const { origin, sequencer } = this.#localPublisher(topic, this.#bestEffort)
    const { sequence } = sequencer.next(this.#env.now())
    return this.#broadcast({ topic, origin, sequence, floor: 0, after: [], body })
  }

  /** Stops or resumes requesting a topic's missing publications, so that they do not pile up at a slow subscriber. */
  setPaused(topic: string, isPaused: boolean): void {
    if (isPaused) this.#pausedTopics.add(topic)
    else this.#pausedTopics.delete(topic)
  }

  onMessage(from: PeerId, message: RepairMessage): void {
    switch (message.tag) {
      case REPAIR_TAGS.digest:
        return this.#onDigest(from, message)
      case REPAIR_TAGS.request:
        return this.#onRequest(from, message.ranges)
      default:
        return this.#onRetransmission(from, message)
    }
  }

  onTimer(kind: number, key: number): void {
    if (kind === TIMER.request) this.#onRequestTimer(key)
    else this.#exchange()
  }

  onEvent(event: LayerEvent): void {
    const layerEvent = event as DeliveredEvent | NeighborEvent
    if (layerEvent.type === 'delivered') this.#receive(layerEvent.from, layerEvent.payload, layerEvent.hops)
    else if (layerEvent.type === 'neighbor' && layerEvent.isUp) this.#sendDigest(layerEvent.peer, this.#recent(), true) // the neighbor sends its own
  }

  #broadcast({ topic, origin, sequence, floor, after, body }: Omit<Publication, 'publisher'>): PublicationRef {
    if (utf8Length(topic) > MAX_TOPIC_BYTES) throw new RangeError(`topic name is longer than ${MAX_TOPIC_BYTES} bytes`)
    this.#below.broadcast(
      encodePublication({ topic, publisher: this.#publisher, origin, sequence, floor, after, body }),
    )
    return { origin, sequence }
  }

  /** Returns the local publisher state for a topic. A topic that was evicted gets a new origin. */
  #localPublisher(topic: string, published: BoundedMap<string, LocalPublisher>): LocalPublisher {
    const known = published.get(topic)
    if (known !== undefined) return known
    const origin = this.#env.random() * 0x10000 + (this.#env.random() >>> 16) // 48 bits
    const local = { origin, sequencer: new LowWaterMark(this.#options.retentionMs) }
    this.#localOrigins.add(origin)
    const evicted = published.set(topic, local)
    if (evicted !== undefined) this.#localOrigins.delete(evicted.origin)
    return local
  }

  #originOf(origin: number): Origin | undefined {
    const log = this.#logs.find(origin)
    return log?.publisher === '' ? undefined : log
  }

  #exchange(): void {
    this.#env.setTimer(this.#options.exchangeIntervalMs * (0.5 + this.#unit()), TIMER.exchange, 0)
    this.#retained.expire(this.#env.now())
    const recent = this.#recent()
    if (this.#isReady && recent.length === 0) return // an idle cluster sends no digests
    const [peer] = this.#sampler.sample(1)
    if (peer !== undefined) this.#sendDigest(peer, recent, false)
  }

  /** Returns the state of the logs that were active within the retention period. */
  #recent(): LogState[] {
    const since = this.#env.now() - this.#options.retentionMs
    const recent: LogState[] = []
    for (const log of this.#logs.all()) if (log.activeAt >= since) recent.push(log.state())
    return recent
  }

  #sendDigest(peer: PeerId, recent: readonly LogState[], isAnswer: boolean): void {
    let at = 0
    do {
      const logs = recent.slice(at, (at += MAX_STATES))
      this.#counters.digests++
      this.#send(peer, { tag: REPAIR_TAGS.digest, logs, isAnswer, hasMore: at < recent.length })
    } while (at < recent.length)
  }

  #onDigest(from: PeerId, { logs, isAnswer, hasMore }: Digest): void {
    const ranges: RequestedRange[] = []
    for (const state of logs.slice(0, MAX_STATES)) ranges.push(...this.#compare(from, state))
    this.#request(from, ranges)
    if (hasMore) return
    if (!this.#isReady) this.#becomeReady()
    const isNewcomer = logs.length === 0 // a ready node with nothing to report sends no digest
    const mayLack = isNewcomer || (logs.length < MAX_STATES && this.#isAheadOf(logs))
    if (!isAnswer && mayLack) this.#sendDigest(from, this.#recent(), true)
  }

  /**
   * Returns the ranges to request for one log of a peer's digest. A new log starts at its floor, or at the latest
   * sequence number if this node is not ready yet.
   */
  #compare(from: PeerId, { topic, origin, highest, floor }: LogState): RequestedRange[] {
    const now = this.#env.now()
    const begin = this.#isReady ? Math.min(highest, floor - 1) : highest
    const log = this.#logs.find(origin) ?? this.#logs.open(topic, origin, begin, now)
    this.#note(log, highest, from)
    if (!log.hasHoles || now - log.requestedAt < this.#options.requestRetryMs) return []
    return this.#rangesToRequest(log)
  }

  #isAheadOf(logs: readonly LogState[]): boolean {
    const since = this.#env.now() - this.#options.retentionMs
    const peerThrough = new Map<number, number>()
    for (const { origin, through } of logs) peerThrough.set(origin, through)
    for (const { through, origin, activeAt } of this.#logs.all()) {
      if (activeAt >= since && through > (peerThrough.get(origin) ?? 0)) return true
    }
    return false
  }

  #becomeReady(): void {
    this.#isReady = true
    const event: RepairReadyEvent = { type: 'repair-ready' }
    this.#env.emit(event)
  }

  #onRequest(from: PeerId, ranges: readonly RequestedRange[]): void {
    let remainingBytes = MAX_RESPONSE_BYTES
    let batch: Uint8Array[] = []
    for (const publication of this.#findRequested(ranges.slice(0, MAX_RANGES))) {
      if (publication.length > remainingBytes) break
      remainingBytes -= publication.length
      batch.push(publication)
      if (batch.length < MAX_BATCH && totalBytes(batch) < MESSAGE_BYTES) continue
      this.#send(from, { tag: REPAIR_TAGS.publications, publications: batch })
      batch = []
    }
    if (batch.length > 0) this.#send(from, { tag: REPAIR_TAGS.publications, publications: batch })
  }

  /** Yields the requested publications that are retained. The cost depends on what is retained, not on the range. */
  *#findRequested(ranges: readonly RequestedRange[]): Iterable<Uint8Array> {
    for (const { origin, first, last } of ranges) {
      const log = this.#logs.find(origin)
      if (log !== undefined) yield* this.#retained.between(log, first, last)
    }
  }

  #onRetransmission(from: PeerId, { publications }: Retransmission): void {
    for (const publication of publications.slice(0, MAX_BATCH)) this.#receive(from, publication)
  }

  /**
   * `hops` is omitted for a retransmission.
   */
  #receive(from: PeerId, bytes: Uint8Array, hops?: number): void {
    const publication = decodePublication(bytes, this.#knownOrigin)
    if (publication === undefined) {
      this.#counters.unreadable++
      return
    }
    const { topic, origin, sequence, floor } = publication
    if (floor === 0) return this.#receiveBestEffort(publication, from, hops)
    const now = this.#env.now()
    const log = this.#logs.find(origin) ?? this.#logs.open(topic, origin, this.#initialSequence(publication), now)
    if (hops === undefined) this.#counters[log.has(sequence) ? 'duplicates' : 'repaired']++
    if (log.has(sequence) && (hops === undefined || !log.acceptEarly(sequence))) {
      return
    }
    log.add(sequence, now)
    log.publisher = publication.publisher
    if (floor > log.floor) log.floor = floor
    this.#logs.refresh(log, now)
    this.#retained.add(log, sequence, bytes, now)
    this.#counters.delivered++
    this.#deliver(log, publication, from, hops)
  }

  /** Returns the sequence number up to which nothing is expected from a previously unknown publisher. */
  #initialSequence({ origin, sequence, floor }: Publication): number {
    return this.#isReady && !this.#localOrigins.has(origin) ? floor - 1 : sequence - 1
  }

  /** Best-effort publications arrive only by broadcast, which already deduplicates them. */
  #receiveBestEffort(publication: Publication, from: PeerId, hops: number | undefined): void {
    if (hops === undefined) return
    this.#counters.delivered++
    const event: PublicationEvent = { type: 'publication', publication, from, hops, through: publication.sequence }
    this.#env.emit(event)
  }

  #deliver(log: PublisherLog, publication: Publication, from: PeerId, hops: number | undefined): void {
    for (const { origin, sequence } of publication.after)
      this.#noteDependency(publication.topic, origin, sequence, from)
    const event: PublicationEvent = { type: 'publication', publication, from, hops, through: log.through }
    this.#env.emit(event)
    if (log.hasHoles) this.#scheduleRepair(log, from)
  }

  /** Records a causal dependency of a received publication, so that it is requested if missing. */
  #noteDependency(topic: string, origin: number, sequence: number, from: PeerId): void {
    if (!this.#isReady) return
    const log = this.#logs.find(origin) ?? this.#logs.open(topic, origin, sequence - 1, this.#env.now())
    this.#note(log, sequence, from)
  }

  /** Records that a peer has publications up to `highest`. */
  #note(log: PublisherLog, highest: number, from: PeerId): void {
    if (this.#localOrigins.has(log.origin)) return
    log.note(highest, this.#env.now())
    this.#scheduleRepair(log, from)
  }

  /** Schedules a request after a delay, because the missing publications may still be in flight. */
  #scheduleRepair(log: PublisherLog, reporter: PeerId): void {
    this.#boundHoles(log)
    if (!log.hasHoles) return
    log.reportedBy = reporter
    if (!log.isRequestScheduled) this.#scheduleRequest(log, this.#options.requestDelayMs)
  }

  #boundHoles(log: PublisherLog): void {
    const before = log.tooFarBehind
    if (before !== undefined) this.#reportGaps(log, before)
  }

  #scheduleRequest(log: PublisherLog, delayMs: number): void {
    log.isRequestScheduled = true
    this.#env.setTimer(delayMs, TIMER.request, log.id)
  }

  #onRequestTimer(id: number): void {
    const log = this.#logs.byId(id)
    if (log === undefined) return
    log.isRequestScheduled = false
    const now = this.#env.now()
    if (log.hasHoles && now - log.holeSince >= this.#options.gapTimeoutMs) this.#reportGaps(log)
    if (!log.hasHoles) return
    if (now - log.requestedAt >= this.#options.requestRetryMs) this.#requestMissing(log)
    this.#scheduleRequest(log, this.#options.requestRetryMs)
  }

  /** Sends the first request to the peer that revealed the hole, and later ones to random peers. */
  #requestMissing(log: PublisherLog): void {
    const peer = log.reportedBy ?? this.#sampler.sample(1)[0]
    log.reportedBy = undefined
    if (peer !== undefined) this.#request(peer, this.#rangesToRequest(log))
  }

  #rangesToRequest(log: PublisherLog): RequestedRange[] {
    if (this.#pausedTopics.has(log.topic)) return []
    log.requestedAt = this.#env.now()
    const { origin } = log
    return log.holes(MAX_RANGES).map(({ first, last }) => ({ origin, first, last }))
  }

  #request(peer: PeerId, ranges: readonly RequestedRange[]): void {
    for (let at = 0; at < ranges.length; at += MAX_RANGES) {
      this.#counters.requests++
      this.#send(peer, { tag: REPAIR_TAGS.request, ranges: ranges.slice(at, at + MAX_RANGES) })
    }
  }

  #reportGaps(log: PublisherLog, before?: number): void {
    const lost = log.skipHoles(this.#env.now(), before)
    const { topic, origin, publisher } = log
    for (const [i, { first, last }] of lost.entries()) {
      this.#counters.lost += last - first + 1
      const through = (lost[i + 1]?.first ?? log.through + 1) - 1
      const event: PublicationGapEvent = { type: 'publication-gap', topic, origin, publisher, first, last, through }
      this.#env.emit(event)
    }
  }

  /**
   * Responses are larger than requests and a datagram's source can be spoofed, so non-members must use a connection.
   */
  #send(to: PeerId, message: RepairMessage): void {
    const isNonMember = this.#sampler.includes?.(to) === false
    this.#env.send(to, message, isNonMember ? 'connection' : packetChannel(this.#env, message))
  }

  #phase(): number {
    return this.#unit() * this.#options.exchangeIntervalMs
  }

  #unit(): number {
    return randomFloat(() => this.#env.random())
  }
}

/** The local node's state as a publisher on one topic. */
interface LocalPublisher {
  readonly origin: number
  readonly sequencer: LowWaterMark
}

/** Maximum log states per digest message. Each takes about 20 bytes plus the topic name. */
const MAX_STATES = 256
/** Maximum ranges per request. */
const MAX_RANGES = 64
/** A retransmission is sent once it reaches this many publications or `MESSAGE_BYTES`. */
const MAX_BATCH = 256
const MESSAGE_BYTES = 16_384
/** Maximum bytes sent in response to one request. The peer requests the rest again. */
const MAX_RESPONSE_BYTES = 1 << 20

function totalBytes(publications: readonly Uint8Array[]): number {
  return publications.reduce((sum, publication) => sum + publication.length, 0)
}
