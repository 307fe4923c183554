import type { OrderName } from '../../protocols/dissemination/index.ts'

export type { OrderName }

/** All values of the `order` option. */
export const ORDERS: readonly OrderName[] = ['none', 'sender', 'causal']

/** The delivery mode of a topic: `repaired` recovers lost messages from peers, and `best-effort` does not. */
export type Delivery = 'repaired' | 'best-effort'

/** All values of {@link Delivery}. */
export const DELIVERIES: readonly Delivery[] = ['repaired', 'best-effort']

/** What happens when a subscriber's buffer is full: `drop` the oldest message, or `block` the publishers. */
export type OverflowPolicy = 'drop' | 'block'

/** All values of {@link OverflowPolicy}. */
export const OVERFLOW_POLICIES: readonly OverflowPolicy[] = ['drop', 'block']

/** A message received on a topic or as a broadcast. */
export interface TopicMessage {
  /** An id that is unique in the cluster. Pass it to `node.trace()` to see how the message spread. */
  readonly id: string
  /** The topic name. Empty for `node.broadcast()`. */
  readonly topic: string
  readonly payload: Uint8Array
  /** The name of the publishing member. */
  readonly from: string
  /**
   * The publisher's sequence number on this topic. It starts at 1 and restarts with the publisher. Best-effort messages
   * are numbered separately.
   */
  readonly sequence: number
  /** The number of network hops: 0 for this node's own messages, and undefined for a message recovered by repair. */
  readonly hops: number | undefined
  /** When the message was delivered on this node, in milliseconds since the Unix epoch. */
  readonly at: number
}

/** A report of messages that a subscriber will never receive. */
export interface TopicGap {
  readonly topic: string
  /** The publisher of the missed messages. Undefined if `reason` is `slow`. */
  readonly from: string | undefined
  /** The number of missed messages. */
  readonly missed: number
  /** `lost`: the messages could not be recovered from any peer. `slow`: the subscriber's buffer overflowed. */
  readonly reason: 'lost' | 'slow'
}

/** Options for `node.topic()`. */
export interface TopicOptions {
  /**
   * The delivery order.
   *
   * - `'sender'` (default): FIFO per publisher.
   * - `'causal'`: also after every message that its publisher had received, if the publisher uses `'causal'` too.
   * - `'none'`: in order of arrival.
   */
  readonly order?: OrderName
  /**
   * The delivery mode for messages published through this handle. `'repaired'` (default) recovers lost messages from
   * peers. `'best-effort'` messages are not retained, recovered or waited for, which suits values that the next message
   * replaces.
   */
  readonly delivery?: Delivery
  /** Whether to also deliver this node's own messages. Default: `true`. */
  readonly includeOwn?: boolean
  /** The maximum number of buffered messages per async iterator. Default: 1024. */
  readonly limit?: number
  /**
   * What happens when an iterator has `limit` messages buffered. `'drop'` (default) drops the oldest message and emits
   * `gap`. `'block'` makes `publish()` on this topic wait, on every member, until half of the buffer has been read.
   */
  readonly overflow?: OverflowPolicy
  /**
   * With `overflow: 'block'`, how long a subscriber may go without reading before publishers stop waiting for it, in
   * milliseconds. It then drops messages until it has caught up. Default: 30000.
   */
  readonly blockTimeoutMs?: number
  /** Closes the topic when aborted. */
  readonly signal?: AbortSignal
}

/** Options for `topic.publish()`. */
export interface PublishOptions {
  /**
   * Ends the wait when aborted. A publish that is waiting for slow subscribers rejects with `ERR_ABORTED`, and its
   * message is not sent. A publish that is waiting for a congested connection resolves, because its message is already
   * queued.
   */
  readonly signal?: AbortSignal
}

/** The result of `topic.publish()` or `node.broadcast()`. */
export interface PublishResult {
  /** The message id, as subscribers see it in {@link TopicMessage}. */
  readonly id: string
  /** The per-publisher sequence number. */
  readonly sequence: number
  /**
   * The number of neighbors that the message was sent to immediately. If it is 0, the first neighbor to connect gets
   * it.
   */
  readonly sentTo: number
}

/** The events that a topic emits: `message` for each message, and `gap` for messages that will not be delivered. */
export interface TopicEvents {
  message: [message: TopicMessage]
  gap: [gap: TopicGap]
}

/** Pub/sub statistics: counters since the node started, and current values. */
export interface BroadcastStats {
  /** The current number of neighbors in the overlay. */
  readonly neighbors: number
  /** Messages sent to neighbors, counted once per recipient. Excludes repair traffic. */
  readonly sent: number
  /** Distinct messages received or published by this node. */
  readonly delivered: number
  /** Redundant copies received. */
  readonly duplicates: number
  /** Announcements (Plumtree's IHAVE) sent, counted once per message and recipient. */
  readonly announced: number
  /** Messages recovered by repair. */
  readonly repaired: number
  /** Messages that could not be recovered. */
  readonly lost: number
  /** Bytes currently retained for retransmission. */
  readonly retainedBytes: number
  /** Messages currently buffered for local subscribers. */
  readonly buffered: number
  /** Messages dropped because a local subscriber was too slow. */
  readonly missed: number
  /** Local subscribers that are currently blocking publishers. */
  readonly blockingSubscribers: number
  /** Local publishes that had to wait for a slow subscriber on any member. */
  readonly blockedPublishes: number
}

/** Options for `topic.ready()`. */
export interface ReadyOptions {
  /** The number of overlay neighbors to wait for. Default: 1. */
  readonly minPeers?: number
  /** Rejects the wait with `ERR_ABORTED` when aborted. */
  readonly signal?: AbortSignal
}
