import { SequenceWindow } from 'hearsay-common'
import type { PeerId, TimerId } from '../../../core/env.ts'
import { invariant } from '../../../core/invariant.ts'
import { costOf, isWellFormed, lastOf, streamInfo, tailOf, WINDOW } from './batch.ts'
import { isRetryDue, TICK_MS, TIMER, type TopicContext } from './context.ts'
import type { DropEvent, GapEvent, StreamInfo } from './events.ts'
import {
  type Batch,
  type Data,
  type Dependency,
  type Hello,
  MAX_ACKS,
  MAX_DEPENDENCIES,
  MAX_SEQUENCE,
  type Request,
  type Status,
  TOPIC_TAGS,
  type TopicFilter,
} from './messages.ts'
import { matches, type PublisherListener, PublisherTable, type RemotePublisher } from './publisher-table.ts'
import { respond, statusOf } from './responder.ts'
import { BatchLog } from './retention.ts'
import { statementOf } from './signing.ts'
import { SubscriptionAnnouncer } from './subscriptions.ts'

/** The size limits for buffered batches, as measured by `costOf`. */
const MAX_BUFFERED = { total: 128 * 1024 * 1024, stream: 32 * 1024 * 1024, bestEffort: 64 * 1024 * 1024 }
/**
 * How far a batch's sequence number may be ahead of the stream's last known message. Batches further ahead are
 * discarded.
 */
const MAX_STEP = 0x100_0000
/**
 * A subscriber may receive messages that were published up to this many milliseconds before it subscribed. This margin
 * compensates for network delay.
 */
const MAX_EARLY_MS = 500
/**
 * How far a batch's timestamp can be ahead of the publisher's estimated clock. Without signatures, later timestamps are
 * capped at this limit.
 */
const MAX_FUTURE_MS = 1000
/**
 * The delay before an acknowledgment is sent. After `minMs`, it can be piggybacked on a batch that this node publishes.
 * After `maxMs`, it is sent on its own.
 */
const ACK_DELAY = { minMs: 350, maxMs: 500 }
/**
 * After this many ticks without progress, the subscriber also asks members other than the publisher for the missing
 * messages.
 */
const REROUTE_TICKS = 4
/** How long to search for a departed publisher's messages, and how many members to ask at a time. */
const SEARCH = { ticks: 6, members: 12 }
/** A causal dependency may refer to an unknown publisher. This is how many ticks to wait for that publisher to join. */
const UNKNOWN_PUBLISHER_TICKS = 40
/**
 * A departed publisher counts as this node's previous process if it has this node's name and departs within this time
 * after startup.
 */
const PREDECESSOR_MS = 15_000

/** This node's interest in a topic. */
interface Subscription {
  readonly topic: string
  /** The time of the subscription. Messages published after it must be delivered. */
  readonly since: number
  /** The first version of this node's subscription list that includes this subscription. */
  readonly version: number
  isCausal: boolean
  readonly streams: Map<RemotePublisher, Stream>
  /**
   * The streams whose next batch waits for a causal dependency, with the tick at which the wait began. The wait is
   * measured in ticks so that process pauses do not count.
   */
  readonly blocked: Map<Stream, number>
  /** The last time that a batch timed out while waiting for its causal dependencies. */
  timedOutAt: number
  bestEffort?: WeakMap<RemotePublisher, { readonly stream: StreamInfo; readonly window: ReplayWindow }>
}

/** A batch that has arrived and is waiting for in-order delivery. */
interface PendingBatch extends Batch {
  readonly at: number
  readonly hops: number | undefined
  isNew: boolean
}

/** The position of a stream whose start this node does not know yet. Nothing is released or acknowledged. */
interface Locating {
  readonly state: 'locating'
  /** This node waits only for messages above this sequence number. */
  floor: number | undefined
  /** The last request for the start. `since` is this node's subscription time, by the clock of `peer`. */
  asked: { readonly peer: PeerId; readonly since: number } | undefined
}

/** The position of a stream whose start is known. A stream that is open stays open. */
interface Open {
  readonly state: 'open'
  /** The messages that were released to the application. `log.head` also advances when a message is lost. */
  log: BatchLog
  /** True if the log has skipped ahead, and the publisher has not confirmed the skip. */
  isUnverified: boolean
  /** The sequence number of the last message that was passed to the application or reported as lost. */
  consumed: number
  /** The cost of the released batches that the application has not read yet. */
  unconsumedCost: number
  /** The cost of the batches that have been read but not yet acknowledged. */
  unackedCost: number
  /** The sequence number of the last message that was released to the application, and when it was released. */
  released: number
  releasedAt: number
}

type OpenStream = Stream & { readonly position: Open }

/** One publisher's messages on a subscribed topic. */
class Stream implements StreamInfo {
  readonly subscription: Subscription
  readonly source: RemotePublisher
  readonly id: number
  readonly idPrefix: string
  position: Locating | Open = { state: 'locating', floor: undefined, asked: undefined }
  /**
   * Whether a batch has arrived over the publisher's own connection since the last acknowledgment. Used in strict mode.
   */
  isConnected = false
  /** The last message that is known to exist. */
  head = 0
  /** The pending batches, by first sequence number. */
  readonly pending = new Map<number, PendingBatch>()
  pendingCost = 0
  /** The number of ticks since a gap appeared or the stream last advanced. */
  ticks = 0
  /** Another member that has, or had, the missing messages. */
  witness: PeerId | undefined
  /** Whether another member has said that it no longer has the missing messages. */
  isExpired = false

  constructor(subscription: Subscription, source: RemotePublisher) {
    this.subscription = subscription
    this.source = source
    const { id, idPrefix } = streamInfo(source.instance, '', subscription.topic, false)
    this.id = id
    this.idPrefix = idPrefix
  }

  get topic(): string {
    return this.subscription.topic
  }

  get publisher(): number {
    return this.source.instance
  }

  get name(): string {
    return this.source.name ?? ''
  }

  isOpen(): this is OpenStream {
    return this.position.state === 'open'
  }

  get log(): BatchLog | undefined {
    return this.isOpen() ? this.position.log : undefined
  }

  get unconsumedCost(): number {
    return this.isOpen() ? this.position.unconsumedCost : 0
  }

  /** The last sequence number for which this node does not wait. */
  get passed(): number {
    const { position } = this
    return position.state === 'open' ? position.log.head : (position.floor ?? 0)
  }

  /** Whether the stream needs a retransmission before it can advance. */
  get isMissing(): boolean {
    const { position, head } = this
    if (position.state === 'locating') return position.floor === undefined || position.floor < head
    return position.log.head < head && !this.pending.has(position.log.head + 1)
  }

  /**
   * Whether this node must send a request. A request fetches missing messages, or asks the publisher to confirm the
   * stream's position.
   */
  get needsRequest(): boolean {
    return this.isMissing || (this.isOpen() && this.position.isUnverified && this.source.peer !== undefined)
  }

  /** The last sequence number that has arrived, or has been skipped. */
  get lastPresent(): number {
    let last = this.log?.head ?? 0
    for (const batch of this.pending.values()) last = Math.max(last, lastOf(batch))
    return last
  }

  /** The lowest sequence number that has arrived out of order, or `head + 1` if there is none. */
  get nextPresent(): number {
    let next = this.head + 1
    for (const first of this.pending.keys()) next = Math.min(next, first)
    return next
  }
}

/** This subscriber's state for one publisher. */
interface Source {
  readonly streams: Set<Stream>
  /**
   * The subscription version that the publisher confirmed when it left. A subscription with this version or an older
   * one has received all of the publisher's messages.
   */
  confirmedVersion: number
  /**
   * The last time that this node reported gaps because the publisher had departed. `topics` holds the publisher's
   * topics at that time.
   */
  reported: { readonly at: number; readonly topics: TopicFilter } | undefined
}

/**
 * The subscriber side of the topic layer. It puts each publisher's batches in order and requests any that are missing.
 * A batch that cannot be recovered is reported as a gap.
 */
export class Subscriber implements PublisherListener {
  readonly publishers: PublisherTable
  readonly announcer: SubscriptionAnnouncer
  readonly #context: TopicContext
  readonly #subscriptions = new Map<string, Subscription>()
  readonly #sources = new Map<RemotePublisher, Source>()
  readonly #incomplete = new Set<Stream>()
  readonly #unacked = new Set<OpenStream>()
  /**
   * Maps each departed publisher to the number of ticks since this node learned of the departure. An entry stays while
   * this node might still report a gap for that publisher.
   */
  readonly #departures = new Map<RemotePublisher, number>()
  /** The start and end times of this process's most recent pause. */
  #pause: { readonly from: number; readonly to: number } | undefined
  readonly #startedAt: number
  #buffered = 0
  /** The buffer cost of the batches that are waiting for earlier messages. It is part of `#buffered`. */
  #pendingCost = 0
  #ticks = 0
  /** The timer that sends the acknowledgments, and when it was set. */
  #ackTimer: { readonly id: TimerId; readonly setAt: number } | undefined

  constructor(context: TopicContext) {
    this.#context = context
    this.#startedAt = context.clock()
    this.publishers = new PublisherTable(context, this)
    this.announcer = new SubscriptionAnnouncer(context, this.#subscriptions)
  }

  /** Whether a stream or a departure needs ticks. */
  get isBusy(): boolean {
    return this.#incomplete.size + this.#departures.size > 0
  }

  /** Subscribes to a topic, or changes whether its batches are released in causal order. */
  subscribe(topic: string, isCausal: boolean): void {
    const known = this.#subscriptions.get(topic)
    if (known !== undefined) {
      known.isCausal = isCausal
      return this.#unblock(known)
    }
    const since = this.#context.clock()
    const version = this.announcer.onChange(topic)
    const causal = { isCausal, blocked: new Map<Stream, number>(), timedOutAt: Number.NEGATIVE_INFINITY }
    this.#subscriptions.set(topic, { topic, since, version, streams: new Map(), ...causal })
  }

  unsubscribe(topic: string): void {
    for (const stream of this.#subscriptions.get(topic)?.streams.values() ?? []) this.#close(stream)
    if (this.#subscriptions.delete(topic)) this.announcer.onChange(topic)
  }

  /**
   * Returns the last message that this node has passed to the application from each of a topic's publishers. Omits
   * publishers that left long ago.
   */
  dependenciesOf(topic: string): Dependency[] {
    const { clock, options, signatures } = this.#context
    const oldest = clock() - 2 * options.retentionMs // by now, no node can recover an older message
    const streams = [...(this.#subscriptions.get(topic)?.streams.values() ?? [])]
      .filter((stream) => stream.isOpen())
      .filter(({ source, position }) => position.releasedAt >= (source.peer === undefined ? oldest : 0))
    if (streams.length > MAX_DEPENDENCIES)
      streams.sort((a, b) => b.position.releasedAt - a.position.releasedAt).length = MAX_DEPENDENCIES
    return streams.map(({ publisher, position: { released, releasedAt } }) => ({
      publisher,
      sequence: released,
      receivedAt: signatures && Math.ceil(releasedAt),
    }))
  }

  /**
   * Counts a topic's active publishers. A publisher is active if one of its messages was released in the last
   * `withinMs` milliseconds.
   */
  activePublishers(topic: string, withinMs: number): number {
    const oldest = this.#context.clock() - withinMs
    let count = 0
    for (const { position } of this.#subscriptions.get(topic)?.streams.values() ?? [])
      if (position.state === 'open' && position.releasedAt >= oldest) count++
    return count
  }

  /** Records that the application has consumed the first `count` messages of a batch that was delivered in order. */
  onConsumed(info: StreamInfo, batch: Batch, count: number): void {
    const cost = count === batch.count ? costOf(batch) : 0
    this.#buffered -= cost
    invariant(this.#buffered >= this.#pendingCost, 'only buffered batches are consumed')
    if (!(info instanceof Stream && info.isOpen())) return // a best-effort batch
    const { position } = info
    const { head } = position.log
    position.unconsumedCost -= cost
    invariant(position.unconsumedCost >= 0, 'a released batch is consumed once')
    position.unackedCost += cost
    const sequence = position.unconsumedCost === 0 ? head : batch.first + count - 1
    // the log may have gone back since the batch was released, because the batch was forged
    position.consumed = Math.min(Math.max(position.consumed, sequence), head)
    if (position.unackedCost >= WINDOW / 4) this.#ack(info.source, [info], 'connection')
    else this.#ackLater(info)
  }

  onHello(from: PeerId, hello: Hello): void {
    this.announcer.onAnswer(from)
    if (hello.version === 0) return
    const publisher = this.publishers.onHello(from, hello)
    if (publisher === undefined) return
    if (hello.idleMs !== undefined) this.#source(publisher).confirmedVersion = hello.known
    if (publisher.peer !== undefined) this.announcer.onHello(from, hello)
  }

  onData(from: PeerId, data: Data): void {
    const { counters, tracer, clock, signatures } = this.#context
    if (!isWellFormed(data) || (data.isBestEffort && data.hops === 0)) return this.#drop('ERR_MALFORMED')
    if (lastOf(data) > MAX_SEQUENCE || data.after.some(({ sequence }) => sequence > MAX_SEQUENCE))
      return this.#drop('ERR_OUT_OF_RANGE')
    const subscription = this.#subscriptions.get(data.topic)
    const publisher = this.publishers.find(data.publisher)
    if (!this.#isAuthentic(from, data, publisher)) return
    // another member's copy is forwarded only if it is new, so that a replay goes no further
    const isDirect = this.#context.peers.instanceOf(from) === data.publisher
    if (isDirect) this.#forward(data)
    if (subscription === undefined || publisher?.name === undefined) return // the publisher will follow up
    if (!isDirect && this.#mayPrecede(subscription, publisher, data)) return this.#drop('ERR_TOO_OLD')
    if (data.isBestEffort) return this.#onBestEffort(from, subscription, publisher, data, isDirect)
    const stream = this.#stream(subscription, publisher)
    stream.isConnected ||= isDirect && signatures !== undefined
    const head = stream.log?.head ?? 0
    // a forged number can leave the stream in the middle of a real batch
    const unseen = lastOf(data) > head ? tailOf(data, head) : undefined
    if (unseen === undefined || (stream.pending.size > 0 && stream.pending.has(unseen.first))) {
      counters.duplicates += data.count
      tracer.onDuplicate(stream.id, data)
      return this.#ackLater(stream)
    }
    const { first, count, after, payloads, sentAt, signature, traces } = unseen
    const isLive = data.hops > 0
    // a live batch was sent because the publisher knew of the subscription, so the stream starts no later
    if (!stream.isOpen() && first === 1 && isLive) this.#open(stream, 0, false)
    if (stream.isOpen() && first > stream.head + MAX_STEP) return this.#drop('ERR_OUT_OF_RANGE')
    stream.head = Math.max(stream.head, lastOf(data))
    if (this.#hasRoomFor(stream, unseen)) {
      const hops = isLive ? data.hops : undefined
      // a false age would hide the batch from the handles that were opened since
      const at = clock() - (isDirect || signatures === undefined ? data.ageMs : 0)
      const batch = { first, count, after, payloads, sentAt, signature, traces, at, hops, isNew: true }
      if (!isDirect) this.#forward(data)
      tracer.onArrival(stream.id, data, from, hops)
      // the usual case: the next batch of a stream that waits for nothing
      const isUnhindered = stream.pending.size + after.length + subscription.blocked.size === 0
      if (isUnhindered && stream.isOpen() && first - 1 === stream.position.log.head) {
        this.#releaseBatch(stream, batch)
        return this.#track(stream)
      }
      stream.pending.set(first, batch)
      this.#addPending(stream, costOf(batch))
    } else this.#drop('ERR_OVERLOADED') // it is requested again when there is room
    this.#advance(stream)
    const batch = stream.pending.get(first)
    if (batch !== undefined && stream.isOpen()) this.#emit(stream, batch, false)
  }

  onStatus(from: PeerId, status: Status): void {
    const subscription = this.#subscriptions.get(status.topic)
    if (subscription === undefined || status.publisher === this.#context.instance) return
    const publisher = this.publishers.ensure(status.publisher, status.name === '' ? undefined : status.name)
    const isAuthoritative = publisher.peer === from
    if (isAuthoritative) publisher.reading = { clock: status.clock, at: this.#context.clock() }
    if (!isAuthoritative && !subscription.streams.has(publisher) && !this.#departures.has(publisher)) return
    // a false start would skip messages without a gap, so a third party is the last resort, and none in strict mode
    const known = subscription.streams.get(publisher)
    const isSilent = publisher.peer === undefined || (known?.ticks ?? 0) >= REROUTE_TICKS
    if (!isAuthoritative && known?.log === undefined && (!isSilent || this.#context.signatures !== undefined)) return
    const stream = this.#stream(subscription, publisher)
    const before = stream.log?.head
    if (status.first < 1 || status.first > status.head + 1 || (status.start ?? 0) > status.head)
      return this.#drop('ERR_MALFORMED')
    if (status.head > MAX_SEQUENCE) return this.#drop('ERR_OUT_OF_RANGE')
    const since = Math.max(0, Math.floor(status.clock - (this.#context.clock() - subscription.since)))
    const asked = stream.position.state === 'locating' ? stream.position.asked : undefined
    // the status that the request was based on had been delayed, so the response starts too early
    if (status.isResponse && asked?.peer === from && since > asked.since + MAX_EARLY_MS)
      return this.#requestStart(from, stream, since)
    if (isAuthoritative) this.#onPublisherStatus(stream, status)
    else if (status.head <= stream.head + MAX_STEP || !stream.isOpen()) this.#onPeerStatus(from, stream, status)
    this.#advance(stream)
    if (!stream.isOpen()) return status.isResponse ? undefined : this.#requestStart(from, stream, since)
    const { log } = stream.position
    // after a response that did not help, the next request waits for a tick
    const mayRequest = !status.isResponse || log.head !== before || stream.ticks === 0
    const hasNext = status.first <= log.head + 1 && log.head < status.head
    if (mayRequest && hasNext && stream.isMissing) this.#requestMissing(from, stream)
    if (isAuthoritative && !status.isResponse) this.#ack(publisher, [stream], 'datagram')
  }

  /** Records that this node has just been paused for `ms` milliseconds. */
  onPause(ms: number): void {
    const to = this.#context.clock()
    this.#pause = { from: to - ms, to }
    this.publishers.catchUp()
  }

  /** Answers a request from another subscriber, using the messages that this node has received from the publisher. */
  onRequest(from: PeerId, request: Request): void {
    const { publisher: instance, topic } = request
    const publisher = this.publishers.find(instance)
    const { router } = this.#context
    if (publisher === undefined) return
    if (topic === undefined) {
      for (const { name, log } of this.#sources.get(publisher)?.streams ?? []) {
        if (log?.oldest === undefined) continue
        router.send(from, statusOf(this.#context, { publisher: instance, name, log }), 'datagram')
      }
      return
    }
    const stream = this.#subscriptions.get(topic)?.streams.get(publisher)
    if (stream?.log === undefined) return
    const held = { publisher: instance, name: stream.name, log: stream.log }
    const { since = Number.NEGATIVE_INFINITY } = request
    const pause = this.#pause
    if (pause !== undefined && since > pause.from && since <= pause.to && held.log.at >= since) {
      return router.send(from, { ...statusOf(this.#context, held), isResponse: true, isStartLost: true }, 'datagram')
    }
    // Convert the time of the subscription to the publisher's clock, using the last reading of that clock. The result
    // is never later than the reading, because the publisher's clock stops while its machine is suspended.
    const { reading } = publisher
    const sentSince = reading && reading.clock - Math.max(0, reading.at - since + MAX_EARLY_MS)
    respond(this.#context, from, { ...held, sentSince }, request)
  }

  /**
   * Called just before this node sends a batch to `recipients`. Sends any acknowledgments that are almost due, so that
   * they go out in the same socket write as the batch.
   */
  onSending(recipients: readonly PeerId[]): void {
    const { env } = this.#context
    if (this.#ackTimer === undefined || env.now() - this.#ackTimer.setAt < ACK_DELAY.minMs) return
    env.clearTimer(this.#ackTimer.id)
    this.#ackAll(recipients)
  }

  onAckTimer(): void {
    this.#ackAll([])
  }

  /** Sends requests, and reports the gaps that are due. Returns whether there is still work to do. */
  tick(): boolean {
    this.#ticks++
    for (const stream of this.#incomplete) this.#repair(stream)
    for (const [publisher, ticks] of this.#departures) this.#followDeparture(publisher, ticks)
    const isBusy = [this.publishers.tick(), this.announcer.tick()]
    return isBusy.includes(true) || this.isBusy
  }

  /** @param logs - Receives the log of each stream. */
  checkInvariants(logs: BatchLog[]): void {
    let pendingCost = 0
    for (const { streams, blocked } of this.#subscriptions.values()) {
      for (const stream of streams.values()) {
        this.#checkStream(stream)
        if (stream.isOpen()) logs.push(stream.position.log)
        pendingCost += stream.pendingCost
      }
      for (const stream of blocked.keys()) {
        const isWaiting = streams.get(stream.source) === stream && stream.pending.has(stream.passed + 1)
        invariant(isWaiting, 'a blocked stream has a batch that waits for a dependency')
      }
    }
    invariant(pendingCost === this.#pendingCost, 'the pending bytes are the sum over all streams')
    invariant(this.#unacked.size === 0 || this.#ackTimer !== undefined, 'a due acknowledgment has a timer')
  }

  #checkStream(stream: Stream): void {
    const { source, position, pending, passed, head } = stream
    const isListed = this.publishers.find(source.instance) === source && this.#sources.get(source)?.streams.has(stream)
    invariant(isListed === true, 'every stream belongs to a known publisher')
    let cost = 0
    for (const batch of pending.values()) {
      invariant(batch.first > (stream.log?.head ?? 0), 'a pending batch is ahead of the released messages')
      cost += costOf(batch)
    }
    invariant(cost === stream.pendingCost, "a stream's pending bytes are the sum over its batches")
    if (position.state === 'locating') return
    invariant(position.released <= passed && passed <= head, 'only messages that are known to exist are released')
    invariant(passed === head || this.#incomplete.has(stream), 'a stream that is behind is being repaired')
    const isHeld = pending.has(passed + 1)
    invariant(!isHeld || stream.subscription.blocked.has(stream), 'only a causal dependency holds the next batch back')
  }

  // PublisherListener implementation

  onDeparted(publisher: RemotePublisher): void {
    const source = this.#sources.get(publisher)
    for (const stream of source?.streams ?? []) stream.ticks = 0
    if (this.#unconfirmed(publisher).length === 0) return
    this.#departures.set(publisher, 0)
    this.#context.wake()
  }

  onReturned(publisher: RemotePublisher): void {
    this.#departures.delete(publisher)
    this.announcer.onReturned(publisher.peer as PeerId, publisher.instance)
    for (const stream of this.#sources.get(publisher)?.streams ?? []) {
      stream.ticks = 0
      this.#track(stream)
    }
  }

  onEvicted(publisher: RemotePublisher): void {
    if (this.#departures.delete(publisher)) this.#reportDeparture(publisher)
    const streams = [...(this.#sources.get(publisher)?.streams ?? [])]
    for (const stream of streams) {
      if (this.#incomplete.has(stream)) this.#gap(stream.topic, 'lost', publisher.name)
      this.#close(stream)
    }
    this.#sources.delete(publisher)
  }

  onUnknownDepartures(before: number): void {
    for (const { topic, since } of this.#subscriptions.values())
      if (since <= before) this.#gap(topic, 'unconfirmed', undefined)
  }

  #source(publisher: RemotePublisher): Source {
    let source = this.#sources.get(publisher)
    if (source === undefined) {
      source = { streams: new Set(), confirmedVersion: 0, reported: undefined }
      this.#sources.set(publisher, source)
    }
    return source
  }

  #stream(subscription: Subscription, publisher: RemotePublisher): Stream {
    let stream = subscription.streams.get(publisher)
    if (stream === undefined) {
      stream = new Stream(subscription, publisher)
      subscription.streams.set(publisher, stream)
      this.#source(publisher).streams.add(stream)
      this.publishers.addTopic(publisher, subscription.topic)
    }
    return stream
  }

  #close(stream: Stream): void {
    const { subscription, source } = stream
    if (stream.isOpen()) {
      this.#context.retention.clear(stream.position.log)
      this.#unacked.delete(stream)
    }
    this.#addPending(stream, -stream.pendingCost)
    subscription.streams.delete(source)
    for (const set of [subscription.blocked, this.#incomplete, this.#sources.get(source)?.streams]) set?.delete(stream)
  }

  /**
   * Checks a batch's signature in strict mode. Duplicates must be checked too: they may reveal that a publisher signed
   * two conflicting batches.
   */
  #isAuthentic(from: PeerId, data: Data, publisher: RemotePublisher | undefined): boolean {
    const { signatures, peers } = this.#context
    if (signatures === undefined) return true
    const signature = data.signature ?? new Uint8Array(0)
    const signer = signatures.verifyStatement({ ...statementOf(signatures, data), signature })
    if (signer === 'invalid' || (signer !== 'untrusted' && signer.instance !== data.publisher)) {
      signatures.reportForgery(peers.nameOf(from), 'topic message')
      return false
    }
    const isTrusted = signer !== 'untrusted' && !signer.isRevoked && signer.name === (publisher?.name ?? signer.name)
    if (!isTrusted) this.#drop('ERR_UNTRUSTED')
    return isTrusted
  }

  /** Returns whether a forwarded batch may have been published before this node subscribed. */
  #mayPrecede({ since }: Subscription, { clockOffset }: RemotePublisher, { sentAt, hops }: Data): boolean {
    const isStrict = this.#context.signatures !== undefined
    if (sentAt === undefined || clockOffset === undefined) return isStrict
    return (isStrict || hops > 0) && sentAt < Math.floor(since + clockOffset)
  }

  #forward(data: Data): void {
    if (data.forward.length === 0) return
    const { router, peers } = this.#context
    const forward = [...new Set(data.forward)].filter((peer) => peers.includes(peer))
    router.multicast(forward, { ...data, hops: data.hops + 1, forward: [] })
  }

  #onBestEffort(
    from: PeerId,
    subscription: Subscription,
    source: RemotePublisher,
    data: Data,
    isDirect: boolean,
  ): void {
    const { counters, tracer, env, clock, signatures } = this.#context
    const { topic, publisher, hops, sentAt = 0 } = data
    const { name = '', clockOffset = 0 } = source
    const streams = (subscription.bestEffort ??= new WeakMap())
    let known = streams.get(source)
    if (known === undefined)
      streams.set(source, (known = { stream: streamInfo(publisher, name, topic, true), window: new ReplayWindow() }))
    const { stream, window } = known
    const time = signatures === undefined ? Math.min(sentAt, clock() + clockOffset + MAX_FUTURE_MS) : sentAt
    if (!window.add(data.first, time)) return void (counters.duplicates += data.count)
    if (!isDirect) this.#forward(data)
    if (this.#buffered - this.#pendingCost > MAX_BUFFERED.bestEffort) return this.#drop('ERR_OVERLOADED')
    this.#buffered += costOf(data)
    counters.delivered += data.count
    tracer.onArrival(stream.id, data, from, hops)
    env.emit({ type: 'batch', stream, batch: data, hops, at: undefined, isNew: true, isInOrder: true })
  }

  /**
   * Returns whether a batch fits in the buffer. A stream's next expected batch always fits while the application is at
   * most `WINDOW` behind.
   */
  #hasRoomFor(stream: Stream, { first }: Batch): boolean {
    if (stream.unconsumedCost > MAX_BUFFERED.stream) return false
    if (first - 1 === stream.log?.head && stream.unconsumedCost <= WINDOW) return true
    return stream.pendingCost <= MAX_BUFFERED.stream && this.#buffered <= MAX_BUFFERED.total
  }

  #addPending(stream: Stream, cost: number): void {
    stream.pendingCost += cost
    invariant(stream.pendingCost >= 0, 'a pending batch is removed once')
    this.#pendingCost += cost
    this.#buffered += cost
  }

  #discardPending(stream: Stream, first: number): void {
    const batch = stream.pending.get(first)
    if (batch === undefined) return
    stream.pending.delete(first)
    if (first === stream.passed + 1) stream.subscription.blocked.delete(stream)
    this.#addPending(stream, -costOf(batch))
  }

  #onPublisherStatus(stream: Stream, { head, first, start, isStartLost, isResponse, rejected }: Status): void {
    if (rejected !== undefined && head < rejected) this.#onRejected(stream, rejected, head)
    if (stream.isOpen() && head >= stream.passed) stream.position.isUnverified = false
    // a response corrects a wrong head, which would otherwise be requested for ever
    stream.head = Math.max(head, isResponse ? stream.lastPresent : stream.head)
    if (!stream.isOpen() && start !== undefined) this.#open(stream, start, false)
    else if (!stream.isOpen() && isStartLost) this.#skipTo(stream, first, false)
    this.#release(stream)
    while (stream.isOpen() && stream.isMissing && stream.passed + 1 < first) {
      this.#skipTo(stream, Math.min(first, stream.nextPresent), false)
      this.#release(stream)
    }
  }

  /**
   * Handles a status message from another subscriber. This method never reports a loss, because the publisher may still
   * have the missing messages.
   */
  #onPeerStatus(from: PeerId, stream: Stream, { head, first, start, isStartLost, isPartial }: Status): void {
    const { position } = stream
    if (position.state === 'locating' && start !== undefined) {
      // a peer that has nothing newer may be behind, and so cannot determine where the subscription starts
      if (start === head) position.floor = Math.max(stream.passed, head)
      else this.#open(stream, start, true)
    }
    const next = stream.passed + 1
    if (head < next) return
    stream.head = Math.max(stream.head, head)
    stream.witness = from
    if (this.#context.signatures !== undefined) return // a false report would turn a delay into a loss
    stream.isExpired ||= !isPartial && (stream.isOpen() ? first > next : isStartLost)
  }

  /**
   * Sets the position at which a stream starts. `start` is the last message published before the subscription began.
   */
  #open(stream: Stream, start: number, isUnverified: boolean, at: number = stream.subscription.since): void {
    invariant(!stream.isOpen() && start >= 0, 'a stream opens once, at a sequence number')
    const log = new BatchLog(stream.topic, { head: start, at: start === 0 ? Number.NEGATIVE_INFINITY : at })
    stream.position = {
      state: 'open',
      log,
      isUnverified,
      consumed: start,
      unconsumedCost: 0,
      unackedCost: 0,
      released: 0,
      releasedAt: Number.NEGATIVE_INFINITY,
    }
    this.#onMoved(stream)
    this.#release(stream)
    for (const batch of stream.pending.values()) this.#emit(stream, batch, false)
  }

  /** Reports the messages before `next` as lost. */
  #skipTo(stream: Stream, next: number, isUnverified: boolean): void {
    const { topic, source, passed } = stream
    if (!stream.isOpen()) {
      // a causal dependency can name a publisher that had ended before the subscription began
      const isEarlier = source.isFinal && Number.isFinite(source.endedAt) && source.endedAt < stream.subscription.since
      if (!isEarlier) this.#gap(topic, 'lost', source.name)
      return this.#open(stream, Math.min(next, stream.nextPresent) - 1, isUnverified, this.#context.clock())
    }
    invariant(next > passed + 1, 'a gap moves its stream forward')
    this.#gap(topic, 'lost', source.name, passed + 1, next - passed - 1)
    this.#restart(stream, next - 1, isUnverified)
  }

  /**
   * Discards forged messages. Call it when the publisher explicitly denies having sent message number `rejected`. Do
   * not call it for an ordinary status message, which might just be older than a genuine batch.
   */
  #onRejected(stream: Stream, rejected: number, head: number): void {
    for (const first of stream.pending.keys()) {
      if (first <= rejected) continue
      this.#discardPending(stream, first)
      this.#drop('ERR_OUT_OF_RANGE')
    }
    if (!stream.isOpen() || rejected !== stream.passed) return
    const { position } = stream
    this.#gap(stream.topic, 'lost', stream.source.name) // real messages may have been taken for duplicates
    stream.head = position.consumed = head
    position.released = Math.min(position.released, head)
    this.#restart(stream, head, false)
  }

  /** Replaces a stream's log with an empty one that continues after `head`. */
  #restart(stream: OpenStream, head: number, isUnverified: boolean): void {
    const { position } = stream
    this.#context.retention.clear(position.log)
    position.log = new BatchLog(stream.topic, { head, at: this.#context.clock() })
    position.isUnverified = isUnverified
    if (position.unconsumedCost === 0) position.consumed = head
    this.#onMoved(stream)
  }

  /** Updates a stream that has a new log. */
  #onMoved(stream: Stream): void {
    const { passed } = stream
    stream.head = Math.max(stream.head, passed)
    stream.ticks = 0
    stream.isExpired = false
    for (const first of stream.pending.keys()) if (first <= passed) this.#discardPending(stream, first)
    this.#ackLater(stream)
  }

  /** Releases the batches that have become deliverable, in `stream` and in every stream that depends on it. */
  #advance(stream: Stream): void {
    this.#release(stream)
    this.#unblock(stream.subscription)
  }

  #unblock({ blocked }: Subscription): void {
    for (let hasAdvanced = blocked.size > 0; hasAdvanced; ) {
      hasAdvanced = false
      for (const stream of [...blocked.keys()]) hasAdvanced = this.#release(stream) || hasAdvanced
    }
  }

  /** Passes a stream's pending batches to the application, in order. Returns whether any batch was ready. */
  #release(stream: Stream): boolean {
    const { passed, pending, subscription } = stream
    while (stream.isOpen()) {
      const batch = pending.get(stream.passed + 1)
      if (batch === undefined || (subscription.isCausal && this.#mustWait(stream, batch))) break
      // a forged batch that begins inside this one would pass for the end of every later hole
      for (let i = 0; i < batch.count && pending.size > 0; i++) this.#discardPending(stream, batch.first + i)
      this.#releaseBatch(stream, batch)
    }
    this.#track(stream)
    return stream.passed !== passed
  }

  /** Appends a stream's next batch to its log, and passes the batch to the application. */
  #releaseBatch(stream: OpenStream, batch: PendingBatch): void {
    const { position } = stream
    const { log } = position
    const cost = costOf(batch)
    this.#buffered += cost
    position.unconsumedCost += cost
    stream.ticks = 0
    stream.isExpired = false
    position.released = lastOf(batch)
    position.releasedAt = this.#context.clock()
    // the application may modify the payloads, and they are a view of a larger buffer
    const copy = log.allocate(batch.payloads.length)
    copy.set(batch.payloads)
    this.#context.retention.append(log, batch, batch.at, undefined, copy)
    this.#emit(stream, batch, true)
  }

  /** Schedules a repair if the stream needs one. Otherwise cancels any scheduled repair. */
  #track(stream: Stream): void {
    const { log, pending } = stream
    if (stream.needsRequest || (log !== undefined && pending.size > 0 && pending.has(log.head + 1))) {
      this.#incomplete.add(stream)
      this.#context.wake()
    } else if (this.#incomplete.size > 0) this.#incomplete.delete(stream)
  }

  /** Returns whether a batch has dependencies that are not released yet. If so, starts fetching the missing ones. */
  #mustWait(stream: Stream, { after, at }: PendingBatch): boolean {
    const { instance, clock, options } = this.#context
    const { subscription } = stream
    // in strict mode, no third party may say where a stream starts, but a publisher may waive its own dependencies
    const owedFrom = subscription.since + (stream.source.clockOffset ?? Number.NEGATIVE_INFINITY) - MAX_EARLY_MS
    let mustWait = false
    for (const { publisher, sequence, receivedAt = owedFrom } of after) {
      if (publisher === instance || publisher === stream.publisher) continue
      const other = this.#stream(subscription, this.publishers.ensure(publisher, undefined))
      if (other.passed >= sequence) continue
      if (!other.isOpen() && other.source.peer === undefined && receivedAt < owedFrom) continue
      mustWait = true
      if (!other.isOpen() || sequence <= other.head + MAX_STEP) other.head = Math.max(other.head, sequence)
      other.witness = stream.source.peer ?? stream.witness ?? other.witness
      // a stream that lacks nothing would be removed and added again without end while the set is being visited
      if (other.isMissing) this.#track(other)
    }
    if (!mustWait) return false
    const blockedAtTick = subscription.blocked.get(stream) ?? this.#ticks
    subscription.blocked.set(stream, blockedAtTick)
    // the batches that were queued during a timeout do not each start another, or the backlog would never end
    const waitedMs = at <= subscription.timedOutAt ? clock() - at : (this.#ticks - blockedAtTick) * TICK_MS
    if (waitedMs < 2 * options.retentionMs) return true // by then, a real dependency is delivered or lost
    subscription.timedOutAt = clock()
    return false
  }

  #emit(stream: Stream, batch: PendingBatch, isInOrder: boolean): void {
    const { counters, env } = this.#context
    const { isNew, hops, count } = batch
    if (!isNew && !isInOrder) return
    batch.isNew = false
    if (isNew) counters.delivered += count
    if (isNew && hops === undefined) counters.repaired += count
    // the application gets its own bytes, because the batch is retained later
    const emitted = isInOrder ? batch : { ...batch, payloads: batch.payloads.slice() }
    env.emit({ type: 'batch', stream, batch: emitted, hops, at: batch.at, isNew, isInOrder })
  }

  /** Requests a stream's missing messages from its publisher, and if that keeps failing, from other subscribers too. */
  #repair(stream: Stream): void {
    const { router, peers } = this.#context
    const { source, witness, position } = stream
    if (!stream.needsRequest) return this.#advance(stream)
    if (stream.unconsumedCost > WINDOW) return
    const ticks = ++stream.ticks
    if (this.#isBeyondRepair(stream)) {
      this.#skipTo(stream, stream.nextPresent, true)
      return this.#advance(stream)
    }
    if (source.isRumoredFinal && source.peer === undefined && position.state === 'locating' && ticks > SEARCH.ticks) {
      // the stream stays unopened, so that nothing is lost if the rumor is false
      this.#gap(stream.topic, 'lost', source.name)
      position.floor = stream.head
      return this.#advance(stream)
    }
    if (!isRetryDue(ticks)) return
    const request = this.#missingRequest(stream)
    const channel = ticks === 1 ? 'datagram' : 'connection'
    if (source.peer !== undefined) {
      router.send(source.peer, request, channel)
      if (ticks < REROUTE_TICKS) return
    }
    const other = witness !== undefined && peers.includes(witness) ? witness : peers.randomLive()
    if (other !== undefined && other !== source.peer) router.send(other, request, channel)
  }

  /**
   * Returns whether a stream's missing messages are lost: neither the publisher nor another subscriber will send them.
   */
  #isBeyondRepair({ source, ticks, isExpired }: Stream): boolean {
    if (source.peer !== undefined || ticks <= SEARCH.ticks) return false
    const { clock, options } = this.#context
    const isKnown = source.name !== undefined || ticks > UNKNOWN_PUBLISHER_TICKS
    return source.isFinal || isExpired || (isKnown && clock() - source.endedAt >= options.retentionMs)
  }

  #missingRequest({ publisher, topic, log, nextPresent }: Stream): Request {
    const range = log && { first: log.head + 1, last: nextPresent - 1 }
    return { tag: TOPIC_TAGS.request, publisher, topic, range }
  }

  #requestStart(peer: PeerId, stream: Stream, since: number): void {
    if (stream.position.state === 'locating') stream.position.asked = { peer, since }
    this.#request(peer, stream, { since })
  }

  #requestMissing(from: PeerId, stream: Stream): void {
    if (stream.unconsumedCost <= WINDOW) this.#request(from, stream, this.#missingRequest(stream))
  }

  #request(to: PeerId, { publisher, topic }: Stream, fields: Pick<Request, 'range' | 'since'>): void {
    this.#context.router.send(to, { ...fields, tag: TOPIC_TAGS.request, publisher, topic }, 'datagram')
  }

  /**
   * Asks other members for a departed publisher's last messages, and then reports a possible gap. If the publisher
   * could still return, the report waits until the retention period is over.
   */
  #followDeparture(publisher: RemotePublisher, ticks: number): void {
    const { router, peers, clock, options } = this.#context
    this.#departures.set(publisher, ticks + 1)
    const isWanted = this.#context.isQuarantined?.(publisher.name ?? '') !== true
    if (isWanted && ticks < SEARCH.ticks && ticks % 2 === 0 && this.#unconfirmed(publisher).length > 0) {
      const request: Request = { tag: TOPIC_TAGS.request, publisher: publisher.instance }
      for (const peer of peers.sample(SEARCH.members)) router.send(peer, request, 'datagram')
    }
    if (ticks < SEARCH.ticks || (!publisher.isFinal && clock() - publisher.endedAt < options.retentionMs)) return
    this.#departures.delete(publisher)
    this.#reportDeparture(publisher)
  }

  #reportDeparture(publisher: RemotePublisher): void {
    for (const { topic } of this.#unconfirmed(publisher)) this.#gap(topic, 'unconfirmed', publisher.name)
    this.#source(publisher).reported = { at: this.#context.clock(), topics: publisher.topics }
  }

  /**
   * Returns the subscriptions that might have missed messages from a departed publisher and have not been warned yet.
   */
  #unconfirmed(publisher: RemotePublisher): Subscription[] {
    const { name, topics, endedAt } = publisher
    // this node's predecessor is declared gone only after the restart, but had stopped before it
    if (name === this.#context.name && endedAt - this.#startedAt < PREDECESSOR_MS) return []
    const { confirmedVersion = 0, reported } = this.#sources.get(publisher) ?? {}
    const covered = reported !== undefined && reported.at >= endedAt ? reported.topics : []
    return [...this.#subscriptions.values()].filter(
      ({ topic, since, version }) =>
        since <= endedAt && version > confirmedVersion && matches(topics, topic) && !matches(covered, topic),
    )
  }

  #gap(topic: string, reason: GapEvent['reason'], from: string | undefined, sequence?: number, missed?: number): void {
    if (reason === 'lost') this.#context.counters.lost += missed ?? 1
    this.#context.env.emit({ type: 'gap', topic, reason, from, sequence, missed })
  }

  #drop(code: DropEvent['code']): void {
    this.#context.env.emit({ type: 'drop', code })
  }

  #ackLater(stream: Stream): void {
    if (!stream.isOpen() || stream.subscription.streams.get(stream.source) !== stream) return
    this.#unacked.add(stream)
    const { env } = this.#context
    this.#ackTimer ??= { id: env.setTimer(ACK_DELAY.maxMs, TIMER.ack, 0), setAt: env.now() }
  }

  #ackAll(recipients: readonly PeerId[]): void {
    this.#ackTimer = undefined
    const byPublisher = new Map<RemotePublisher, OpenStream[]>()
    for (const stream of this.#unacked) {
      if (byPublisher.get(stream.source)?.push(stream) === undefined) byPublisher.set(stream.source, [stream])
    }
    for (const [publisher, streams] of byPublisher) {
      // a datagram would cost a packet of its own, or in strict mode a signature
      const isCheaper = recipients.includes(publisher.peer as PeerId) || streams.some(({ isConnected }) => isConnected)
      const channel = isCheaper ? 'connection' : 'datagram'
      while (streams.length > 0) this.#ack(publisher, streams.splice(0, MAX_ACKS), channel)
    }
  }

  #ack({ instance, peer }: RemotePublisher, acked: readonly OpenStream[], channel: 'datagram' | 'connection'): void {
    for (const stream of acked) {
      invariant(stream.position.consumed <= stream.passed, 'only received messages are acknowledged')
      this.#unacked.delete(stream)
      stream.position.unackedCost = 0
      stream.isConnected = false
    }
    const streams = acked.map(({ topic, position, passed }) => ({
      topic,
      sequence: position.consumed,
      received: passed,
    }))
    if (peer !== undefined)
      this.#context.router.send(peer, { tag: TOPIC_TAGS.ack, publisher: instance, streams }, channel)
  }
}

/**
 * Detects replayed batches in one best-effort stream. A replay is detected no matter how long ago the original arrived.
 */
class ReplayWindow {
  #numbers = new SequenceWindow()
  #latest = Number.NEGATIVE_INFINITY

  /**
   * Records a batch, identified by its first sequence number and its publication time. Returns whether the batch is
   * new.
   */
  add(first: number, sentAt: number): boolean {
    const isLatest = sentAt > this.#latest
    if (isLatest) this.#latest = sentAt
    // a copy cannot be later than its original, so a forged number has moved the window
    if (isLatest && this.#numbers.has(first)) this.#numbers = new SequenceWindow()
    return this.#numbers.add(first)
  }
}
