import type { WaitOptions } from 'hearsay-common/io'
import type { TraceContext } from '../../core/trace-context.ts'
import type { CodecOption } from '../../plugin-api/codec.ts'
import type { HandleEvents } from '../../plugin-api/handle.ts'
import type { Verdict } from '../../plugin-api/verdict.ts'

/** The delivery order of a topic. See {@link TopicOptions.order}. */
export type OrderName = 'none' | 'sender' | 'causal'

/** All values of the `order` option. */
export const ORDERS: readonly OrderName[] = ['none', 'sender', 'causal']

/** The delivery mode of a topic: `repaired` recovers lost messages, and `best-effort` does not. */
export type Delivery = 'repaired' | 'best-effort'

/** All values of {@link Delivery}. */
export const DELIVERIES: readonly Delivery[] = ['repaired', 'best-effort']

/** What happens when a subscriber's buffer is full: `drop` the oldest message, or `block` the publishers. */
export type OverflowPolicy = 'drop' | 'block'

/** All values of {@link OverflowPolicy}. */
export const OVERFLOW_POLICIES: readonly OverflowPolicy[] = ['drop', 'block']

/** A message received on a topic or as a broadcast. */
export interface TopicMessage<T = Uint8Array> {
  /** An id that is unique in the cluster. Pass it to `node.trace()` to see how the message spread. */
  readonly id: string
  /** The topic name. Empty for `node.broadcast()`. */
  readonly topic: string
  /** The bytes that were published. All subscribers on this node share them. */
  readonly payload: Uint8Array
  /** The payload as UTF-8 text. It is decoded each time that it is read. */
  readonly text: string
  /** The payload as decoded by the topic's codec. */
  readonly value: T
  /** The name of the publishing member. */
  readonly from: string
  /**
   * The publisher's sequence number on this topic. It starts at 1, and starts over when the publisher restarts.
   * Best-effort messages are numbered separately.
   */
  readonly sequence: number
  /** The number of network hops: 0 for this node's own messages, and undefined for a message recovered by repair. */
  readonly hops: number | undefined
  /** When the message was delivered on this node, in milliseconds since the Unix epoch. */
  readonly at: number
  /** The trace context, if the publisher traces the message. Use it to continue the trace in a `for await` loop. */
  readonly traceContext?: TraceContext | undefined
}

/** A report of messages that a subscriber has missed, or may have missed. */
export interface TopicGap {
  /** The topic name. Empty for broadcasts. */
  readonly topic: string
  /**
   * - `lost`: the messages are no longer retained.
   * - `unconfirmed`: a departed publisher never confirmed that its last messages reached this node. In many cases, no
   *   message was actually lost.
   * - `quarantined`: this node has quarantined the publisher. If `sequence` is undefined, the number of missed
   *   messages is unknown.
   * - `slow`: an iterator's buffer overflowed.
   * - `undecodable`: the codec threw `error`.
   * - `rejected`, `ignored`: the validator returned that verdict.
   * - `unvalidated`: the validator threw, timed out or returned no verdict.
   * - `no-quorum`: too few members confirmed the message in time.
   */
  readonly reason:
    | 'lost'
    | 'unconfirmed'
    | 'quarantined'
    | 'slow'
    | 'undecodable'
    | 'rejected'
    | 'ignored'
    | 'unvalidated'
    | 'no-quorum'
  /** The name of the publisher. Undefined if the publisher is unknown, or if the gap may involve several publishers. */
  readonly from: string | undefined
  /** The sequence number of the first missed message. Undefined if it is unknown. */
  readonly sequence: number | undefined
  /** The number of missed messages, or undefined if the number is unknown. */
  readonly missed: number | undefined
  /** The cause, if `reason` is `undecodable`, `unvalidated` or `no-quorum`. */
  readonly error?: unknown
}

/** Options for `node.topic()`. */
export interface TopicOptions<T = Uint8Array> {
  /** The codec that encodes published values and decodes received payloads into `message.value`. Default: `'bytes'`. */
  readonly codec?: CodecOption<T>
  /**
   * The delivery order.
   *
   * - `'sender'` (default): FIFO per publisher.
   * - `'causal'`: FIFO per publisher. In addition, a message is delivered after all messages that its publisher had
   *   received before sending it. The publisher must use `'causal'` too.
   * - `'none'`: in order of arrival.
   */
  readonly order?: OrderName
  /**
   * The delivery mode for messages published through this handle. `'repaired'` (default) recovers lost messages. With
   * `'best-effort'`, messages are not retained or recovered, and nothing waits for their delivery. Use `'best-effort'`
   * when each message makes the previous one obsolete.
   */
  readonly delivery?: Delivery
  /** Whether to also deliver this node's own messages. Default: `true`. */
  readonly includeOwn?: boolean
  /** The maximum number of buffered messages per async iterator. Default: 1024, plus up to 32 MiB if `overflow` is not set. */
  readonly limit?: number
  /**
   * What happens when an iterator has `limit` messages buffered. `'drop'` (default) drops the oldest message and emits
   * `gap`. `'block'` pauses publishing to this topic on every member: `publish()` waits until half of the buffer has
   * been read.
   */
  readonly overflow?: OverflowPolicy
  /**
   * With `overflow: 'block'`, how long publishers wait for a subscriber that reads nothing, in milliseconds. After
   * that, the subscriber drops messages until it has caught up. Default: 30000.
   */
  readonly blockTimeoutMs?: number
  /**
   * Checks each message, even this node's own, before this handle delivers it. Up to 64 calls per publisher run at once,
   * but messages are delivered in order. A message that is not accepted causes a `gap`. The publisher is blamed only if
   * the verdict is `'reject'`. If the function throws, times out or returns an invalid verdict, the message causes a
   * `gap` and the node emits an `ERR_CALLBACK` warning.
   *
   * Only one handle per topic can subscribe with `validate` or `confirm`. If a second handle tries, it throws
   * `ERR_BUSY`.
   */
  validate?(this: void, message: TopicMessage<T>): Verdict | PromiseLike<Verdict>
  /** The time limit for one call of `validate`, in milliseconds. Default: 5000. Maximum: 60000. */
  readonly validationTimeoutMs?: number
  /**
   * Holds each incoming message until members other than its publisher have confirmed it. This node's own messages need
   * no confirmation. This option needs the `crossValidation()` plugin; without the plugin, `node.topic()` throws
   * `ERR_UNSUPPORTED`.
   */
  readonly confirm?: ConfirmOptions
  /** Closes the topic when aborted. */
  readonly signal?: AbortSignal | undefined
}

/**
 * The `confirm` option of a topic. This node asks several members to confirm each message, and needs `quorum`
 * confirmations. A member confirms a message if it has received one with the same id and payload, and its own validator
 * has accepted it. The publisher and this node are never asked.
 */
export interface ConfirmOptions {
  /** The number of confirmations that a message needs, from 1 to 1024. */
  readonly quorum: number
  /**
   * The number of members to ask. They are chosen at random. Default: the length of `names`, or `2 * quorum - 1` if
   * `names` is not set.
   */
  readonly members?: number
  /** The names of the members to ask. Default: all live members that have the plugin. */
  readonly names?: readonly string[]
  /**
   * Only members that have all of these tags are asked. Note that each member sets its own tags, so any member can
   * claim a tag.
   */
  readonly tags?: Readonly<Record<string, string>>
  /** How long to wait for the quorum, in milliseconds. Default: 5000. Maximum: 60000. */
  readonly timeoutMs?: number
}

/**
 * Message counts for the topics that use `validate` or `confirm`. `accepted` counts the accepted messages. The other
 * fields count the skipped messages, with one field per gap reason.
 */
export interface ValidationStats {
  readonly accepted: number
  readonly rejected: number
  readonly ignored: number
  readonly unvalidated: number
  readonly noQuorum: number
}

/** Options for `topic.publish()`. */
export interface PublishOptions {
  /**
   * Abort this signal to make a `publish()` call stop waiting. If the call is waiting for slow subscribers, it rejects
   * with `ERR_ABORTED` and the message is not sent. If it is waiting for a congested connection, it resolves, because
   * the message is already queued.
   */
  readonly signal?: AbortSignal | undefined
  /**
   * The maximum time that the call may wait, in milliseconds. A timeout acts like an aborted `signal`, but the error is
   * `ERR_TIMEOUT`. Default: no timeout.
   */
  readonly timeoutMs?: number | undefined
}

/** The result of `topic.publish()` or `node.broadcast()`. */
export interface PublishResult {
  /** The message id, as subscribers see it in {@link TopicMessage}. */
  readonly id: string
  /** The per-publisher sequence number. */
  readonly sequence: number
  /**
   * The number of other subscribers that this node knew of when it published the message. Subscribers that are
   * discovered later also get the message. For a node's first message, this number is 0 unless you have awaited
   * `topic.ready()`.
   */
  readonly sentTo: number
}

/** The events that a topic emits: `message` for each message, and `gap` for messages that will not be delivered. */
export interface TopicEvents<T = Uint8Array> extends HandleEvents {
  message: [message: TopicMessage<T>]
  gap: [gap: TopicGap]
}

/** Pub/sub statistics: counters since the node started, and current values. */
export interface BroadcastStats {
  /** How many other live members have broadcasts enabled. */
  readonly peers: number
  /** The topics that this node subscribes to. */
  readonly subscriptions: number
  /** Messages sent to other members, counted once per recipient. Includes forwarded and retransmitted messages. */
  readonly sent: number
  /** Distinct messages received or published by this node. */
  readonly delivered: number
  /** Redundant copies received. */
  readonly duplicates: number
  /** Messages recovered by repair. */
  readonly repaired: number
  /** The number of messages that could not be recovered. A gap of unknown size counts as one message. */
  readonly lost: number
  /** Bytes currently retained for retransmission. */
  readonly retainedBytes: number
  /** Messages currently buffered for local subscribers. */
  readonly buffered: number
  /** Messages dropped because a local subscriber was too slow. */
  readonly missed: number
  /** Local subscribers that are currently blocking publishers. */
  readonly blockingSubscribers: number
  /** The number of local publishes that had to wait for a slow subscriber. The subscriber may be on any member. */
  readonly blockedPublishes: number
}

/** Options for `topic.ready()`. */
export interface ReadyOptions extends WaitOptions {
  /** Makes `ready()` also wait until this many other members are alive and have broadcasts enabled. Default: 0. */
  readonly minPeers?: number
}
