import { isVisitor, Slab } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'
import { invariant } from '../../../core/invariant.ts'
import { costOf, joinPayloads, MESSAGE_COST, streamInfo, WINDOW } from './batch.ts'
import { isRetryDue, retryChannel, TICK_MS, type TopicContext } from './context.ts'
import type { StreamInfo } from './events.ts'
import {
  type Ack,
  BATCH_MESSAGES,
  type Data,
  type Dependency,
  type Hello,
  MAX_FILTER_HASHES,
  MAX_FORWARD,
  MAX_SUBSCRIPTIONS,
  type MessageTrace,
  type Request,
  type Subscriptions,
  TOPIC_TAGS,
  type TopicFilter,
} from './messages.ts'
import { hashTopic } from './protocol.ts'
import { MIN_BYTES_PER_MS, respond, statusOf } from './responder.ts'
import { BatchLog, type StreamSummary } from './retention.ts'
import { FANOUT, forwardersOf } from './router.ts'
import { statementOf } from './signing.ts'
import { StallBudget } from './stall-budget.ts'

/** A batch is sent as soon as it is this large. */
const BATCH_BYTES = 32 * 1024
/** If a subscriber acknowledges nothing for this many ticks, the publisher sends it the stream's status. */
const PROBE_TICKS = 4
/**
 * After this many ticks without an acknowledgment, a subscriber counts as stalled. The publisher no longer waits for it
 * or uses it as a forwarder.
 */
const STALL_TICKS = 5
/** From this many ticks without a response, a member gets a status every `PROBE_TICKS`, on one of its streams. */
const SILENT_TICKS = 6
/**
 * How many ticks a new publisher waits to learn the members' subscriptions. During this time, it keeps its messages for
 * subscribers that have not answered yet.
 */
const DISCOVERY_TICKS = 4
/**
 * The conditions for sending batches through a hub. A hub is one subscriber that forwards the batches to all other
 * subscribers. A hub is used only if at least `minPublishers` publishers were active in the last `withinMs`.
 */
const HUB = { minSubscribers: 8, minPublishers: 4, withinMs: 20, maxBytes: 4096 }
/**
 * If a subscriber requests a batch that is older than `lateMs`, the batch's forwarders may be faulty. The publisher
 * then bypasses those forwarders for `forMs`.
 */
const BYPASS = { lateMs: 100, forMs: 300_000 }
/**
 * How long a stream without subscribers can stay idle before it is evicted. Eviction comes sooner if there are more
 * than `KEPT_STREAMS` streams, and is immediate if there are more than `MAX_STREAMS`.
 */
const IDLE_MS = 86_400_000
const KEPT_STREAMS = 256
const MAX_STREAMS = 100_000
/** The number of members that hear of a new topic before `publish()` returns. They gossip it if this node crashes. */
const WITNESSES = 2
const SUMMARIES = 4096

/** Holds payloads until they are joined into a batch. Shared by all nodes in the process. */
const slab = new Slab()

/** How a message is published. */
export type PublishMode = 'reliable' | 'causal' | 'best-effort'

/** Another member, as a potential subscriber. */
interface Member {
  readonly peer: PeerId
  readonly instance: number
  /** The last known version of the member's subscriptions, or 0 if the member has not sent them yet. */
  known: number
  /** The member has acknowledged this version of this node's hello message. */
  hello: number
  /** How many ticks this node has waited for the member to acknowledge the hello message. */
  ticks: number
  /** Whether the peer was already a member when this node first published. */
  isInitial: boolean
  /** True if this node is leaving and the member has acknowledged all messages. */
  isDone: boolean
  /** A visitor gets messages, but nothing waits for it to confirm them. */
  readonly isVisitor: boolean
  readonly cursors: Map<string, Cursor>
}

/** A subscriber's progress on one topic. */
interface Cursor {
  readonly member: Member
  /** The last acknowledged sequence number, or −1. */
  acked: number
  /**
   * The sequence number of the last message that reached the subscriber's node. The application might not have read
   * that message yet.
   */
  received: number
  /** The stream's last sequence number at the time when the subscription arrived. */
  readonly begin: number
  /** How many ticks the subscriber has been behind without sending an acknowledgment. */
  ticks: number
}

/** The parts of this node's subscriber that the publisher uses. */
interface Received {
  dependenciesOf(topic: string): readonly Dependency[]
  activePublishers(topic: string, withinMs: number): number
  onSending(recipients: readonly PeerId[]): void
}

/** The recipients of a stream's batches. */
interface Targets {
  /**
   * The active subscribers. Every publisher sorts this list the same way, so that all forwarding trees use the same
   * connections.
   */
  readonly active: readonly PeerId[]
  /** The subscribers that are stalled or bypassed. They forward nothing. */
  readonly direct: readonly PeerId[]
  /** When the first bypass ends. */
  readonly until: number
  /** Whether this node has a lower instance id than every subscriber in `active`. */
  readonly isFirst: boolean
}

/** A stream's unsent messages and its last sequence number. */
interface Outbox extends StreamInfo {
  readonly stream: Stream
  readonly isBestEffort: boolean
  sequence: number
  payloads: Uint8Array[]
  traces: MessageTrace[] | undefined
  bytes: number
  isCausal: boolean
}

/** This node's messages on one topic. */
class Stream {
  readonly publisher: number
  readonly name: string
  readonly log: BatchLog
  reliable: Outbox | undefined
  bestEffort: Outbox | undefined
  /**
   * The end of the flow control window, as a total message cost (see `costOf`). When the stream's total cost passes
   * this value, the window is recomputed.
   */
  windowEnd = 0
  /** The cached recipients. Cleared when a subscriber is added or removed, and when one stalls or resumes. */
  targets: Targets | undefined
  /**
   * Whether this node might hold the only copy of some messages. That happens if the node publishes while it is alone,
   * or loses a subscriber before delivery.
   */
  isStranded = false
  /**
   * The bypassed subscribers, with the time when each bypass ends. A subscriber is bypassed when it seems to have
   * dropped a batch instead of forwarding it.
   */
  bypassed: Map<PeerId, number> | undefined
  stalls: StallBudget | undefined
  published = 0
  /**
   * When the stream last sent a batch. When a subscriber fails, the time is moved into the future. That delays the
   * stream's eviction, so that the subscriber has time to return.
   */
  usedAt: number

  constructor({ instance, name, clock }: TopicContext, topic: string, before: StreamSummary | undefined) {
    this.usedAt = clock()
    this.publisher = instance
    this.name = name
    this.log = new BatchLog(topic, before)
  }
}

/**
 * The publishing half of the topic layer. It is passive until the node first publishes. It then collects the
 * subscriptions of all members. It sends each batch to the topic's subscribers, and follows up until they acknowledge
 * the batch.
 */
export class Publisher {
  readonly #context: TopicContext
  readonly #received: Received
  readonly #members = new Map<PeerId, Member>()
  readonly #subscribers = new Map<string, Set<Cursor>>()
  readonly #streams = new Map<string, Stream>()
  /**
   * Summaries of evicted streams, indexed by topic hash. Each holds the highest sequence number and the latest
   * publication time. Allocated at the first eviction.
   */
  #summaries: { readonly heads: Float64Array; readonly times: Float64Array } | undefined
  readonly #unsent = new Set<Outbox>()
  /** The streams that may still need an acknowledgment from a subscriber. */
  readonly #unacked = new Set<Stream>()
  /** The members that have not acknowledged the current hello. */
  readonly #ungreeted = new Set<Member>()
  /**
   * The members that disappeared while this node was leaving. Maps each member to the topics on which it might have
   * missed messages.
   */
  readonly #abandoned = new Map<PeerId, string[]>()
  /**
   * The batches that this node has sent during its initial collection of subscriptions. They are sent again to
   * subscribers that answer late.
   */
  #discovery: { ticks: number; cost: number; readonly sent: Map<string, Data[]> } | undefined
  #evictAt = MAX_STREAMS
  /**
   * The highest best-effort sequence number of any evicted stream. New streams start above this number. Otherwise,
   * peers could see two signed messages with the same number, and accuse this node of cheating.
   */
  #evictedSequence = 0
  #ticks = 0
  #topics: TopicFilter = []
  #version = 0
  #greetedVersion = 0
  #publishedAt = 0
  #isLeaving = false

  constructor(context: TopicContext, received: Received) {
    this.#context = context
    this.#received = received
  }

  /** Whether this node's initial discovery of the members' subscriptions is still running. */
  get isDiscovering(): boolean {
    return this.#discovery !== undefined
  }

  /** Whether the publisher has any streams. */
  get isActive(): boolean {
    return this.#streams.size > 0
  }

  /** Whether the publisher is waiting for a response, and so needs ticks. */
  get isBusy(): boolean {
    return this.#ungreeted.size + this.#unacked.size > 0 || this.#discovery !== undefined
  }

  /** The members that have not sent their subscriptions to this node yet. */
  get unanswered(): PeerId[] {
    return [...this.#ungreeted].filter((member) => member.known === 0 && !member.isVisitor).map(({ peer }) => peer)
  }

  /** Whether this node has published anything other than best-effort messages. */
  get hasPublished(): boolean {
    return this.#topics?.length !== 0
  }

  /**
   * Whether every member has received all messages, and knows that no more will follow. Meaningful only after {@link
   * leave}.
   */
  get isConfirmed(): boolean {
    const isPending = (member: Member): boolean => !member.isDone || this.#ungreeted.has(member)
    return ![...this.#members.values()].some((member) => isPending(member) && !member.isVisitor)
  }

  /**
   * For each member, the topics on which that member might have missed messages. Includes members that have
   * disappeared. Valid only after {@link leave}.
   */
  get unconfirmed(): Map<PeerId, string[]> {
    const live = [...this.#members.values()]
      .filter((member) => !member.isVisitor)
      .map((member) => [member.peer, this.#topicsBehind(member)] as const)
    return new Map([...this.#abandoned, ...live])
  }

  /** The topics whose last messages might exist only on this node. */
  get stranded(): string[] {
    return [...this.#streams.values()].filter(({ isStranded }) => isStranded).map(({ log }) => log.topic)
  }

  /** Starts collecting the members' subscriptions, unless that has already begun. */
  discover(): void {
    if (this.#version > 0) return
    this.#version = this.#greetedVersion = 1
    const { neighbors } = this.#context.peers
    if (neighbors.length > 0) this.#discovery = { ticks: 0, cost: 0, sent: new Map() }
    for (const peer of neighbors) this.onMemberJoined(peer, true)
  }

  /**
   * Adds a message to the next batch of a stream. The payload is copied.
   * @param isSubscribed - Whether to emit the message for this node's own subscribers.
   * @returns The message's id and sequence number, and the number of subscribers.
   */
  publish(
    topic: string,
    payload: Uint8Array,
    mode: PublishMode,
    isSubscribed: boolean,
    traceContext?: string,
  ): { id: string; sequence: number; sentTo: number } {
    const { counters, env } = this.#context
    const outbox = this.#outbox(topic, mode === 'best-effort')
    const isFull = outbox.bytes + payload.length >= BATCH_BYTES
    if (isFull && outbox.payloads.length > 0) this.#send(outbox)
    if (outbox.payloads.push(isFull ? payload : slab.copy(payload)) === 1) this.#unsent.add(outbox)
    outbox.bytes += payload.length
    outbox.isCausal ||= mode === 'causal'
    const sequence = ++outbox.sequence
    const trace = traceContext === undefined ? undefined : { sequence, context: traceContext }
    if (trace !== undefined) {
      ;(outbox.traces ??= []).push(trace)
      outbox.bytes += trace.context.length
    }
    counters.delivered++
    outbox.stream.published++
    if (isFull || outbox.payloads.length === BATCH_MESSAGES) this.#send(outbox)
    if (isSubscribed) {
      const batch = {
        first: sequence,
        count: 1,
        after: [],
        payloads: joinPayloads([payload], slab),
        traces: trace && [trace],
      }
      env.emit({ type: 'batch', stream: outbox, batch, hops: 0, at: undefined, isNew: true, isInOrder: true })
    }
    return { id: outbox.idPrefix + sequence, sequence, sentTo: this.#subscribers.get(topic)?.size ?? 0 }
  }

  /** Sends all batches. */
  flush(): void {
    for (const outbox of this.#unsent) this.#send(outbox)
  }

  /** The topics on which this node has published. */
  get topics(): Iterable<string> {
    return this.#streams.keys()
  }

  /** Returns the number of messages that this node has published on a topic. */
  publishedOn(topic: string): number {
    return this.#streams.get(topic)?.published ?? 0
  }

  /**
   * Returns whether publishing on a topic must wait. The publisher waits for a slow subscriber, but not for one that
   * has stalled completely. It can also wait for members to report their subscriptions.
   */
  isCongested(topic: string): boolean {
    if (this.#discovery !== undefined && this.#discovery.cost > WINDOW) return true
    const stream = this.#streams.get(topic)
    if (stream === undefined) return false
    const { log, reliable } = stream
    const cost = log.cost + (reliable === undefined ? 0 : reliable.bytes + MESSAGE_COST * reliable.payloads.length)
    if (cost <= stream.windowEnd) return false
    const ends: number[] = []
    for (const { acked, begin, ticks } of this.#subscribers.get(topic) ?? []) {
      if (ticks <= STALL_TICKS) ends.push((log.find((acked < 0 ? begin : acked) + 1)?.offset ?? log.cost) + WINDOW)
    }
    const [slowest = log.cost + WINDOW] = ends.sort((a, b) => a - b)
    const median = ends[ends.length >> 1] ?? slowest
    if (this.#context.signatures !== undefined) stream.stalls ??= new StallBudget()
    const waitsForAll = stream.stalls?.update(this.#context.env.now(), cost > slowest && cost <= median) ?? true
    stream.windowEnd = waitsForAll ? slowest : median
    return cost > stream.windowEnd
  }

  /**
   * Starts leaving: asks the subscribers for acknowledgments. Each subscriber that acknowledges learns that no more
   * messages will follow.
   */
  leave(): void {
    this.flush()
    this.#isLeaving = true
    for (const stream of this.#unacked) {
      for (const cursor of this.#cursorsBehind(stream)) this.#probe(stream, cursor.member.peer)
    }
    for (const member of this.#members.values()) this.#finish(member)
  }

  onMemberJoined(peer: PeerId, isInitial = false): void {
    const instance = this.#context.peers.instanceOf(peer)
    if (this.#version === 0 || instance === undefined) return
    const member = {
      peer,
      instance,
      isVisitor: isVisitor(this.#context.peers.nameOf(peer)),
      known: 0,
      hello: 0,
      ticks: 0,
      isInitial,
      isDone: false,
      cursors: new Map(),
    }
    this.#members.set(peer, member)
    this.#greet(member)
  }

  onMemberGone(peer: PeerId, mayReturn: boolean): void {
    const member = this.#members.get(peer)
    if (member === undefined) return
    const behind = member.isVisitor ? [] : this.#topicsBehind(member)
    for (const topic of behind) (this.#streams.get(topic) as Stream).isStranded = true
    if (this.#isLeaving) this.#abandoned.set(peer, behind)
    for (const topic of member.cursors.keys()) {
      // a summary would give the member false gaps
      if (mayReturn) (this.#streams.get(topic) ?? this.#open(topic)).usedAt = this.#context.clock() + IDLE_MS
      this.#unsubscribe(member, topic)
    }
    this.#members.delete(peer)
    this.#ungreeted.delete(member)
    this.#onProgress()
  }

  onSubscriptions(from: PeerId, { hello, base, version, isSnapshot, added, removed }: Subscriptions): void {
    const member = this.#members.get(from)
    // a member that was notified that this node publishes would otherwise repeat its subscriptions for ever
    if (member === undefined) return this.discover()
    if (base === member.known || (base < member.known && version > member.known)) {
      const kept = new Set(isSnapshot ? added : [])
      for (const topic of isSnapshot ? member.cursors.keys() : removed) {
        if (!kept.has(topic)) this.#unsubscribe(member, topic)
      }
      for (const topic of added) this.#subscribe(member, topic)
      member.known = version
      member.isInitial = false
    }
    member.hello = hello
    if (member.known > 0 && hello === this.#versionFor(member)) this.#ungreeted.delete(member)
    if (base !== version || member.known !== version)
      this.#context.router.send(from, this.#hello(member, true), 'datagram')
    this.#finish(member)
    this.#onProgress()
  }

  onAck(from: PeerId, { streams }: Ack): void {
    const member = this.#members.get(from)
    if (member === undefined) return
    for (const { topic, sequence, received } of streams) {
      const cursor = member.cursors.get(topic)
      const stream = this.#streams.get(topic)
      const held = stream ?? this.#fromSummary(topic)
      if (received > held.log.head) {
        const status = statusOf(this.#context, held)
        this.#context.router.send(from, { ...status, isResponse: true, rejected: received }, 'datagram')
      }
      if (cursor === undefined || stream === undefined || Math.max(sequence, received) > stream.log.head) continue
      cursor.received = Math.max(cursor.received, received)
      if (received === stream.log.head) stream.isStranded = false
      if (sequence <= cursor.acked) continue
      if (cursor.ticks > STALL_TICKS) stream.targets = undefined
      cursor.acked = sequence
      cursor.ticks = 0
    }
    this.#finish(member)
    this.#onProgress()
  }

  onRequest(from: PeerId, request: Request): void {
    if (request.topic === undefined) {
      const member = this.#members.get(from) ?? { known: 0, isDone: false }
      return this.#context.router.send(from, this.#hello(member, false), 'datagram')
    }
    const stream = this.#streams.get(request.topic) ?? this.#fromSummary(request.topic)
    if (request.range !== undefined) this.#bypassForwarders(stream, from, request.range.first)
    respond(this.#context, from, stream, request)
  }

  /** Resends unanswered messages. Returns whether there is still work to do. */
  tick(): boolean {
    const { router } = this.#context
    this.#ticks++
    for (const member of this.#ungreeted) {
      if (isRetryDue(++member.ticks)) router.send(member.peer, this.#hello(member, false), retryChannel(member.ticks))
    }
    const probed = new Set<Member>()
    for (const stream of this.#unacked) {
      const behind = this.#cursorsBehind(stream)
      if (behind.length === 0) this.#unacked.delete(stream)
      for (const cursor of behind) this.#followUp(stream, cursor, probed)
    }
    if (this.#discovery !== undefined) this.#discovery.ticks++
    this.#onProgress()
    return this.isBusy
  }

  /** Evicts the streams that have been idle for long enough. */
  evictIdle(): void {
    const { clock, options } = this.#context
    const now = clock()
    this.#evictStreams(KEPT_STREAMS, now - options.retentionMs)
    this.#evictStreams(0, now - Math.max(IDLE_MS, options.retentionMs))
  }

  /** @param logs - Receives the log of each stream. */
  checkInvariants(logs: BatchLog[]): void {
    for (const { log } of this.#streams.values()) logs.push(log)
    let unmatched = 0
    for (const { cursors } of this.#members.values()) unmatched += cursors.size
    for (const [topic, cursors] of this.#subscribers) {
      const stream = this.#streams.get(topic)
      const head = stream?.log.head ?? 0
      unmatched -= cursors.size
      for (const cursor of cursors) {
        const { member, acked, received, begin } = cursor
        invariant(this.#members.get(member.peer)?.cursors.get(topic) === cursor, 'every subscriber is a member')
        invariant(Math.max(acked, received, begin) <= head, 'a subscriber is not ahead of its publisher')
        invariant(!member.isDone || received === head, 'a final hello follows the receipt of every message')
        if (stream === undefined || head === 0 || acked === head) continue
        invariant(this.#unacked.has(stream), 'the publisher follows up on every unacknowledged message')
      }
      if (stream?.targets === undefined) continue
      const { active, direct } = stream.targets
      invariant(active.length + direct.length === cursors.size, 'a batch is sent to every subscriber')
    }
    invariant(unmatched === 0, "every member's subscription is among its topic's subscribers")
  }

  #outbox(topic: string, isBestEffort: boolean): Outbox {
    const stream = this.#streams.get(topic) ?? this.#open(topic)
    const known = isBestEffort ? stream.bestEffort : stream.reliable
    if (known !== undefined) return known
    const { publisher, name, log } = stream
    const info = streamInfo(publisher, name, topic, isBestEffort)
    const outbox = { ...info, isBestEffort, stream, payloads: [], traces: undefined, bytes: 0, isCausal: false }
    if (isBestEffort) {
      this.discover()
      return (stream.bestEffort = { ...outbox, sequence: this.#evictedSequence })
    }
    this.#announce(topic)
    return (stream.reliable = { ...outbox, sequence: log.head })
  }

  #open(topic: string): Stream {
    if (this.#streams.size >= this.#evictAt) {
      this.#evictStreams(0.9 * MAX_STREAMS, Number.POSITIVE_INFINITY)
      this.#evictAt = Math.max(MAX_STREAMS, 1.1 * this.#streams.size)
    }
    this.#context.wake()
    const stream = this.#fromSummary(topic)
    this.#streams.set(topic, stream)
    return stream
  }

  /**
   * Creates a topic's stream. If an earlier stream for the topic was evicted, the new stream continues its sequence
   * numbers.
   */
  #fromSummary(topic: string): Stream {
    return new Stream(this.#context, topic, this.#subscribers.has(topic) ? undefined : this.#summaryOf(topic))
  }

  #summaryOf(topic: string): StreamSummary | undefined {
    const index = hashTopic(topic) % SUMMARIES
    const head = this.#summaries?.heads[index] ?? 0
    return head === 0 ? undefined : { head, at: this.#summaries?.times[index] as number }
  }

  /**
   * Evicts streams last used before `usedBefore`, stopping when `size` streams remain. Keeps a summary of each evicted
   * stream, so that its topic never repeats a sequence number.
   */
  #evictStreams(size: number, usedBefore: number): void {
    for (const [topic, stream] of this.#streams) {
      if (this.#streams.size <= size) break
      if (stream.usedAt >= usedBefore) continue
      const { log, reliable, bestEffort } = stream
      const isUnsent = [reliable, bestEffort].some((outbox) => outbox !== undefined && this.#unsent.has(outbox))
      if (isUnsent || this.#subscribers.has(topic)) continue
      const index = hashTopic(topic) % SUMMARIES
      const { head, at } = this.#summaryOf(topic) ?? log
      this.#summaries ??= { heads: new Float64Array(SUMMARIES), times: new Float64Array(SUMMARIES) }
      this.#summaries.heads[index] = Math.max(head, log.head)
      this.#summaries.times[index] = Math.max(at, log.at)
      this.#evictedSequence = Math.max(this.#evictedSequence, bestEffort?.sequence ?? 0)
      this.#context.retention.clear(log)
      this.#streams.delete(topic)
    }
  }

  /**
   * Adds a topic to this node's hello message, so that the topic's subscribers can report a gap if this node crashes.
   */
  #announce(topic: string): void {
    const hash = hashTopic(topic)
    if (this.#topics === undefined || this.#topics.includes(hash)) return
    this.#topics = this.#topics.length < MAX_FILTER_HASHES ? [...this.#topics, hash] : undefined
    if (this.#version === 0) return this.discover()
    this.#version++
    // Notify a few members now. The others are notified with the next batch, which is lost if the process exits first.
    for (const peer of this.#context.peers.sample(WITNESSES)) {
      const member = this.#members.get(peer)
      if (member !== undefined) this.#greet(member)
    }
  }

  #send(outbox: Outbox): void {
    const { retention, router, tracer, clock, env, signatures } = this.#context
    const { stream, publisher, topic, isBestEffort, payloads } = outbox
    invariant(payloads.length > 0 && payloads.length <= BATCH_MESSAGES, 'a batch is neither empty nor too long')
    if (this.#greetedVersion < this.#version) {
      this.#greetedVersion = this.#version
      for (const member of this.#members.values()) this.#greet(member)
    }
    const now = clock()
    let data: Data = {
      tag: TOPIC_TAGS.data,
      publisher,
      topic,
      isBestEffort,
      hops: 1,
      ageMs: 0,
      forward: [],
      first: outbox.sequence - payloads.length + 1,
      count: payloads.length,
      after: outbox.isCausal ? this.#received.dependenciesOf(topic) : [],
      payloads: joinPayloads(payloads, isBestEffort ? slab : stream.log),
      sentAt: Math.floor(now),
      signature: undefined,
      traces: outbox.traces,
    }
    if (signatures !== undefined) data = { ...data, signature: signatures.signStatement(statementOf(signatures, data)) }
    this.#unsent.delete(outbox)
    stream.usedAt = Math.max(stream.usedAt, now)
    outbox.payloads = []
    outbox.traces = undefined
    outbox.bytes = 0
    outbox.isCausal = false
    tracer.onArrival(outbox.id, data, env.self, 0)
    if (stream.targets === undefined || now >= stream.targets.until) stream.targets = this.#targetsOf(stream, now)
    const { active, direct } = stream.targets
    const hasHub = this.#usesHub(stream.targets, data)
    if (!isBestEffort) {
      this.#publishedAt = now
      const tree = hasHub || active.length > FANOUT ? { subscribers: active, hasHub } : undefined
      retention.append(stream.log, data, now, tree)
      stream.isStranded = this.#members.size === 0
      this.#unacked.add(stream)
      this.#context.wake()
    }
    if (this.#discovery !== undefined) {
      const { sent } = this.#discovery
      this.#discovery.cost += costOf(data)
      if (sent.get(topic)?.push(data) === undefined) sent.set(topic, [data])
    }
    if (!hasHub && active.length > 0 && active.length <= FANOUT) this.#received.onSending(active)
    if (hasHub) router.send(active[0] as PeerId, { ...data, forward: active.slice(1) }, 'connection')
    else router.multicast(active, data)
    for (const peer of direct) router.send(peer, data, 'connection')
  }

  /**
   * Returns whether to send a batch through a hub. A hub is a subscriber that forwards the batch to all other
   * subscribers. Using a hub saves socket writes when many nodes publish small batches at once.
   */
  #usesHub({ active, isFirst }: Targets, { topic, payloads }: Data): boolean {
    if (isFirst || active.length < HUB.minSubscribers || active.length > MAX_FORWARD) return false
    return payloads.length <= HUB.maxBytes && this.#received.activePublishers(topic, HUB.withinMs) >= HUB.minPublishers
  }

  #targetsOf({ log: { topic }, bypassed }: Stream, now: number): Targets {
    for (const [peer, until] of bypassed ?? []) if (until <= now) bypassed?.delete(peer)
    const cursors = [...(this.#subscribers.get(topic) ?? [])].sort((a, b) => a.member.instance - b.member.instance)
    const forwards = ({ ticks, member }: Cursor): boolean => ticks <= STALL_TICKS && bypassed?.has(member.peer) !== true
    const peers = (isActive: boolean): PeerId[] =>
      cursors.filter((cursor) => forwards(cursor) === isActive).map(({ member }) => member.peer)
    const isFirst = this.#context.instance < (cursors.find(forwards)?.member.instance ?? Number.POSITIVE_INFINITY)
    return { active: peers(true), direct: peers(false), isFirst, until: Math.min(...(bypassed?.values() ?? [])) }
  }

  /**
   * Temporarily bypasses the members that should have forwarded a batch to `subscriber`. Their reputation is not
   * lowered, because the subscriber may be lying or the network may be at fault.
   */
  #bypassForwarders(stream: Stream, subscriber: PeerId, sequence: number): void {
    const batch = stream.log.find(sequence)
    const now = this.#context.clock()
    if (batch?.tree === undefined || now - batch.at < BYPASS.lateMs) return
    for (const peer of forwardersOf(batch.tree, batch, subscriber)) {
      ;(stream.bypassed ??= new Map()).set(peer, now + BYPASS.forMs)
      stream.targets = undefined
    }
  }

  #subscribe(member: Member, topic: string): void {
    if (member.cursors.has(topic) || member.cursors.size >= MAX_SUBSCRIPTIONS) return
    const hasSummary = this.#summaryOf(topic) !== undefined
    const stream = this.#streams.get(topic) ?? (hasSummary ? this.#open(topic) : undefined)
    const missed = (member.isInitial ? this.#discovery?.sent.get(topic) : undefined) ?? []
    const cursor = { member, acked: -1, received: 0, begin: missed.length > 0 ? 0 : (stream?.log.head ?? 0), ticks: 0 }
    member.cursors.set(topic, cursor)
    member.isDone = false
    this.#subscribers.set(topic, (this.#subscribers.get(topic) ?? new Set()).add(cursor))
    if (stream === undefined) return
    stream.targets = undefined
    stream.windowEnd = 0
    for (const data of missed) this.#context.router.send(member.peer, data, 'connection')
    if (stream.log.head === 0) return
    this.#unacked.add(stream)
    this.#context.wake()
    if (missed.length === 0 || this.#isLeaving) this.#probe(stream, member.peer)
  }

  #unsubscribe(member: Member, topic: string): void {
    const cursors = this.#subscribers.get(topic)
    cursors?.delete(member.cursors.get(topic) as Cursor)
    if (cursors?.size === 0) this.#subscribers.delete(topic)
    member.cursors.delete(topic)
    const stream = this.#streams.get(topic)
    if (stream !== undefined) stream.targets = undefined
  }

  #cursorsBehind({ log: { topic, head } }: Stream): Cursor[] {
    return [...(this.#subscribers.get(topic) ?? [])].filter(({ acked }) => acked < head)
  }

  /**
   * Returns the topics on which a member may lack messages. If the member's subscriptions are unknown, every topic
   * counts.
   */
  #topicsBehind({ known, cursors }: Member): string[] {
    const isBehind = (topic: string): boolean =>
      (cursors.get(topic)?.received ?? 0) < (this.#streams.get(topic)?.log.head ?? 0)
    return [...(known === 0 ? this.#streams : cursors).keys()].filter(isBehind)
  }

  /**
   * Sends the stream's status to a subscriber whose acknowledgment is overdue.
   * @param probed - The silent members that have had their additional status in this tick.
   */
  #followUp(stream: Stream, cursor: Cursor, probed: Set<Member>): void {
    const { member, acked, begin } = cursor
    if (++cursor.ticks === STALL_TICKS + 1) stream.targets = undefined
    const bytes = stream.log.find((acked < 0 ? begin : acked) + 1)?.payloads.length ?? 0
    const ticks = cursor.ticks - Math.floor(bytes / MIN_BYTES_PER_MS / TICK_MS)
    if (ticks >= SILENT_TICKS && (ticks - SILENT_TICKS) % PROBE_TICKS === 0 && !probed.has(member)) probed.add(member)
    else if (!(cursor.ticks >= PROBE_TICKS ? isRetryDue(cursor.ticks) : this.#isTrailing(stream, cursor))) return
    this.#probe(stream, member.peer)
  }

  /** Returns whether a subscriber is still missing a batch that another subscriber should have forwarded by now. */
  #isTrailing({ log }: Stream, { received, begin }: Cursor): boolean {
    const next = this.#ticks % PROBE_TICKS === 0 ? log.find(Math.max(received, begin) + 1) : undefined
    return next?.tree !== undefined && this.#context.clock() - next.at > PROBE_TICKS * TICK_MS
  }

  #probe(stream: Stream, peer: PeerId): void {
    this.#context.router.send(peer, statusOf(this.#context, stream), 'connection')
  }

  #greet(member: Member): void {
    member.ticks = 0
    this.#ungreeted.add(member)
    this.#context.router.send(member.peer, this.#hello(member, false), 'datagram')
    this.#context.wake()
  }

  /**
   * Tells a member that this node is done, by sending a final hello message. Does nothing unless this node is leaving
   * and the member has received everything.
   */
  #finish(member: Member): void {
    if (!this.#isLeaving || member.isDone || member.known === 0) return
    if (this.#topicsBehind(member).length > 0) return
    member.isDone = true
    this.#greet(member)
  }

  #hello(member: Pick<Member, 'known' | 'isDone'>, isResponse: boolean): Hello {
    const { instance: publisher, clock } = this.#context
    const idleMs = member.isDone ? Math.floor(clock() - this.#publishedAt) : undefined
    const version = this.#versionFor(member)
    const fields = { publisher, version, topics: this.#topics, known: member.known, isResponse, idleMs }
    return { tag: TOPIC_TAGS.hello, ...fields, clock: Math.floor(clock()) }
  }

  #versionFor({ isDone }: Pick<Member, 'isDone'>): number {
    return this.#version + Number(isDone)
  }

  #onProgress(): void {
    const isPending = (): boolean => [...this.#ungreeted].some(({ isInitial }) => isInitial)
    if (this.#discovery !== undefined && (this.#discovery.ticks > DISCOVERY_TICKS || !isPending()))
      this.#discovery = undefined
    this.#context.env.emit({ type: 'progress' })
  }
}
