import { randomFloat } from 'hearsay-common'
import type {
  DeliveredEvent,
  Dissemination,
  Env,
  Layer,
  LayerEvent,
  NeighborEvent,
  PeerId,
  PeerSampler,
} from 'hearsay/core'
import { packetChannel } from 'hearsay/unstable'
import type { PublicationEvent, PublicationGapEvent } from './events.ts'
import {
  type Digest,
  type LogState,
  REPAIR_TAGS,
  type RepairMessage,
  type RequestedRange,
  type Retransmission,
} from './messages.ts'
import { type RepairOptions, repairOptions } from './options.ts'
import { decodePublication, encodePublication, type Publication } from './publication.ts'
import { PublisherLog } from './publisher-log.ts'
import { RetransmitBuffer } from './retransmit-buffer.ts'

/** The resolution of recorded publication times, in milliseconds. */
const STEP_MS = 1000

/**
 * Assigns a publisher's sequence numbers. Also tracks the floor: the sequence number of the oldest message that is
 * still retained.
 */
export class LowWaterMark {
  readonly #retentionMs: number
  readonly #steps: { readonly at: number; readonly sequence: number }[] = []
  #last = 0

  constructor(retentionMs: number) {
    this.#retentionMs = retentionMs
  }

  /** Returns the next sequence number and the current floor. The floor never exceeds the sequence number. */
  next(now: number): { readonly sequence: number; readonly floor: number } {
    const sequence = ++this.#last
    const latest = this.#steps.at(-1)
    if (latest === undefined || now - latest.at >= STEP_MS) this.#steps.push({ at: now, sequence })
    while (now - (this.#steps[0]?.at ?? now) > this.#retentionMs) this.#steps.shift()
    return { sequence, floor: this.#steps[0]?.sequence ?? sequence }
  }
}

const TIMER = { exchange: 0, request: 1 } as const

/** Counters of the repair layer. */
export interface RepairCounters {
  /** Publications recovered by a request. */
  repaired: number
  /** Digests sent. */
  digests: number
}

/**
 * Anti-entropy for broadcasts (Demers et al. 1987, section 1.5: rumors backed up by anti-entropy).
 *
 * Each publisher numbers its messages. If a node receives a message that skips a number, it requests the missing
 * message (a hole) from the same peer. To detect losses at the end of a sequence, nodes exchange digests with random
 * peers. Messages that cannot be recovered are reported as a gap.
 */
export class BroadcastRepair implements Layer<RepairMessage> {
  readonly #env: Env<RepairMessage>
  readonly #below: Dissemination
  readonly #sampler: PeerSampler
  readonly #options: RepairOptions
  readonly #retained: RetransmitBuffer
  readonly #sequencer: LowWaterMark
  /** The publishers' logs by origin, least recently active first. */
  readonly #logs = new Map<number, PublisherLog>()
  /** The logs that have a running request timer, by timer key. */
  readonly #requesting = new Map<number, PublisherLog>()
  readonly #counters: RepairCounters = { repaired: 0, digests: 0 }
  /** The local node's origin, once it has published. */
  #origin: number | undefined
  #lastLogId = 0
  #isReady = false

  /**
   * @param below - The best-effort broadcast layer that carries publications.
   * @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid.
   */
  constructor(
    env: Env<RepairMessage>,
    below: Dissemination,
    sampler: PeerSampler,
    options: Partial<RepairOptions> = {},
  ) {
    this.#env = env
    this.#below = below
    this.#sampler = sampler
    this.#options = repairOptions(options)
    this.#retained = new RetransmitBuffer(this.#options.retentionMs, this.#options.maxRetainedBytes)
    this.#sequencer = new LowWaterMark(this.#options.retentionMs)
  }

  get counters(): Readonly<RepairCounters> {
    return this.#counters
  }

  /** Whether this node knows which messages were published before it joined. It learns this from a peer's digest. */
  get isReady(): boolean {
    return this.#isReady
  }

  /** Total size of the publications retained for retransmission, in bytes. */
  get retainedBytes(): number {
    return this.#retained.bytes
  }

  start(): void {
    this.#env.setTimer(this.#phase(), TIMER.exchange, 0)
  }

  /**
   * Publishes a message. Every node emits a {@link PublicationEvent}. The local node emits it before this method
   * returns.
   */
  publish(body: Uint8Array): void {
    this.#origin ??= this.#env.random() * 0x10000 + (this.#env.random() >>> 16) // 48 bits
    this.#below.broadcast(encodePublication({ origin: this.#origin, ...this.#sequencer.next(this.#env.now()), body }))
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
    if (layerEvent.type === 'delivered') this.#receive(layerEvent.from, layerEvent.payload, false)
    else if (layerEvent.type === 'neighbor' && layerEvent.isUp) this.#sendDigest(layerEvent.peer, this.#recent(), true) // the neighbor sends its own
  }

  /** @param through - The log starts after this sequence number. */
  #openLog(origin: number, through: number): PublisherLog {
    if (this.#logs.size >= this.#options.maxPublishers) {
      const oldest = this.#logs.values().next().value as PublisherLog
      this.#logs.delete(oldest.origin)
      this.#requesting.delete(oldest.id)
    }
    const log = new PublisherLog(++this.#lastLogId, origin, through, this.#env.now())
    this.#logs.set(origin, log)
    return log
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
    for (const log of this.#logs.values()) if (log.activeAt >= since) recent.push(log.state())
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
    this.#isReady = true
    const isNewcomer = logs.length === 0 // a ready node with nothing to report sends no digest
    const mayLack = isNewcomer || (logs.length < MAX_STATES && this.#isAheadOf(logs))
    if (!isAnswer && mayLack) this.#sendDigest(from, this.#recent(), true)
  }

  /**
   * Compares one entry of a peer's digest with the local log, and returns the ranges to request. Opens a log if the
   * publisher is new.
   */
  #compare(from: PeerId, { origin, highest, floor }: LogState): RequestedRange[] {
    const now = this.#env.now()
    const begin = this.#isReady ? Math.min(highest, floor - 1) : highest
    const log = this.#logs.get(origin) ?? this.#openLog(origin, begin)
    this.#note(log, highest, from)
    if (!log.hasHoles || now - log.requestedAt < this.#options.requestRetryMs) return []
    return this.#rangesToRequest(log)
  }

  #isAheadOf(logs: readonly LogState[]): boolean {
    const since = this.#env.now() - this.#options.retentionMs
    const peerThrough = new Map<number, number>()
    for (const { origin, through } of logs) peerThrough.set(origin, through)
    for (const { through, origin, activeAt } of this.#logs.values()) {
      if (activeAt >= since && through > (peerThrough.get(origin) ?? 0)) return true
    }
    return false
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

  /**
   * Yields the requested publications that are still retained. A huge range is cheap, because only retained
   * publications are visited.
   */
  *#findRequested(ranges: readonly RequestedRange[]): Iterable<Uint8Array> {
    for (const { origin, first, last } of ranges) yield* this.#retained.between(origin, first, last)
  }

  #onRetransmission(from: PeerId, { publications }: Retransmission): void {
    for (const publication of publications.slice(0, MAX_BATCH)) this.#receive(from, publication, true)
  }

  #receive(from: PeerId, bytes: Uint8Array, isRetransmission: boolean): void {
    const publication = decodePublication(bytes)
    if (publication === undefined) return
    const { origin, sequence, floor } = publication
    const now = this.#env.now()
    const log = this.#logs.get(origin) ?? this.#openLog(origin, this.#initialSequence(publication))
    if (log.has(sequence) && (isRetransmission || !log.acceptEarly(sequence))) return
    if (isRetransmission) this.#counters.repaired++
    log.add(sequence, now)
    log.floor = Math.max(log.floor, floor)
    log.activeAt = now
    this.#logs.delete(origin)
    this.#logs.set(origin, log)
    this.#retained.add(origin, sequence, bytes, now)
    const event: PublicationEvent = { type: 'publication', publication, from }
    this.#env.emit(event)
    if (log.hasHoles) this.#scheduleRepair(log, from)
  }

  /**
   * Returns the starting sequence number for the log of a newly discovered publisher. Only publications after that
   * number are requested.
   */
  #initialSequence({ origin, sequence, floor }: Publication): number {
    return this.#isReady && origin !== this.#origin ? floor - 1 : sequence - 1
  }

  /** Records that a peer has publications up to `highest`. */
  #note(log: PublisherLog, highest: number, from: PeerId): void {
    if (log.origin === this.#origin) return
    log.note(highest, this.#env.now())
    this.#scheduleRepair(log, from)
  }

  /** Schedules a request after a delay, because the missing publications may still be in flight. */
  #scheduleRepair(log: PublisherLog, reporter: PeerId): void {
    this.#boundHoles(log)
    if (!log.hasHoles) return
    log.reportedBy = reporter
    if (!this.#requesting.has(log.id)) this.#scheduleRequest(log, this.#options.requestDelayMs)
  }

  #boundHoles(log: PublisherLog): void {
    const before = log.tooFarBehind
    if (before !== undefined) this.#reportGaps(log, before)
  }

  #scheduleRequest(log: PublisherLog, delayMs: number): void {
    this.#requesting.set(log.id, log)
    this.#env.setTimer(delayMs, TIMER.request, log.id)
  }

  #onRequestTimer(id: number): void {
    const log = this.#requesting.get(id)
    if (log === undefined) return
    this.#requesting.delete(id)
    const now = this.#env.now()
    if (log.hasHoles && now - log.holeSince >= this.#options.gapTimeoutMs) this.#reportGaps(log)
    if (!log.hasHoles) return
    if (now - log.requestedAt >= this.#options.requestRetryMs) this.#requestMissing(log)
    this.#scheduleRequest(log, this.#options.requestRetryMs)
  }

  /**
   * Requests a log's missing publications. The first request goes to the peer that revealed the loss. Retries go to
   * random peers.
   */
  #requestMissing(log: PublisherLog): void {
    const peer = log.reportedBy ?? this.#sampler.sample(1)[0]
    log.reportedBy = undefined
    if (peer !== undefined) this.#request(peer, this.#rangesToRequest(log))
  }

  #rangesToRequest(log: PublisherLog): RequestedRange[] {
    log.requestedAt = this.#env.now()
    const { origin } = log
    return log.holes(MAX_RANGES).map(({ first, last }) => ({ origin, first, last }))
  }

  #request(peer: PeerId, ranges: readonly RequestedRange[]): void {
    for (let at = 0; at < ranges.length; at += MAX_RANGES) {
      this.#send(peer, { tag: REPAIR_TAGS.request, ranges: ranges.slice(at, at + MAX_RANGES) })
    }
  }

  #reportGaps(log: PublisherLog, before?: number): void {
    for (const { first, last } of log.skipHoles(this.#env.now(), before)) {
      const event: PublicationGapEvent = { type: 'publication-gap', origin: log.origin, first, last }
      this.#env.emit(event)
    }
  }

  /**
   * Sends a repair message. Messages to non-members use a connection instead of a datagram. Otherwise an attacker could
   * spoof a request's source address, and flood a victim with the responses.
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

/** The maximum number of log states per digest message. Each state takes about 12 bytes. */
const MAX_STATES = 256
/** Maximum ranges per request. */
const MAX_RANGES = 64
/** The maximum number of publications in one retransmission. A retransmission is also limited to `MESSAGE_BYTES`. */
const MAX_BATCH = 256
const MESSAGE_BYTES = 16_384
/** The maximum size of the response to one request. If some messages do not fit, the peer must request them again. */
const MAX_RESPONSE_BYTES = 1 << 20

function totalBytes(publications: readonly Uint8Array[]): number {
  return publications.reduce((sum, publication) => sum + publication.length, 0)
}
