import type { PeerId } from '../../../../core/env.ts'
import type { Message } from '../../../../core/message.ts'

/** The tags of the HyParView messages. */
export const HYPARVIEW_TAGS = {
  join: 0,
  forwardJoin: 1,
  neighbor: 2,
  neighborReply: 3,
  disconnect: 4,
  shuffle: 5,
  shuffleReply: 6,
} as const

/** A new node's request to join, sent to its contact. */
export interface Join extends Message {
  readonly tag: typeof HYPARVIEW_TAGS.join
}

/** A random walk that introduces a new node to the overlay. */
export interface ForwardJoin extends Message {
  readonly tag: typeof HYPARVIEW_TAGS.forwardJoin
  readonly newcomer: PeerId
  /** The number of hops remaining. */
  readonly hops: number
}

/** Asks a peer to become a neighbor. */
export interface NeighborRequest extends Message {
  readonly tag: typeof HYPARVIEW_TAGS.neighbor
  /**
   * Whether this is a high-priority request, which is never rejected. For example, a sender with no neighbors sets this
   * flag.
   */
  readonly isUrgent: boolean
}

/** The response to a neighbor request. */
export interface NeighborReply extends Message {
  readonly tag: typeof HYPARVIEW_TAGS.neighborReply
  readonly isAccepted: boolean
}

/** Removes the sender from the receiver's active view. */
export interface Disconnect extends Message {
  readonly tag: typeof HYPARVIEW_TAGS.disconnect
  /** Whether the sender is leaving the overlay. If so, the receiver does not keep the sender as a passive peer. */
  readonly isLeaving: boolean
}

/** A list of peers that is forwarded along a random walk. The last node of the walk replies with its own list. */
export interface Shuffle extends Message {
  readonly tag: typeof HYPARVIEW_TAGS.shuffle
  /** The node that started the shuffle. The reply is sent directly to it. */
  readonly origin: PeerId
  readonly hops: number
  readonly peers: readonly PeerId[]
}

/** The reply to a shuffle. It carries a list of peers. */
export interface ShuffleReply extends Message {
  readonly tag: typeof HYPARVIEW_TAGS.shuffleReply
  readonly peers: readonly PeerId[]
}

/** Any HyParView message. */
export type HyParViewMessage =
  | Join
  | ForwardJoin
  | NeighborRequest
  | NeighborReply
  | Disconnect
  | Shuffle
  | ShuffleReply
