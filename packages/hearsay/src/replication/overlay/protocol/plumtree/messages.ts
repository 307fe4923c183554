import type { Message } from '../../../../core/message.ts'

/** The tags of the Plumtree messages. */
export const PLUMTREE_TAGS = {
  gossip: 0,
  ihave: 1,
  graft: 2,
  prune: 3,
} as const

/**
 * Tells a peer that a message exists, without sending the payload. If the peer then fetches the message from the
 * announcer, the message's hop count is `hops`.
 */
export interface Announcement {
  readonly id: number
  readonly hops: number
}

/** A message with its payload, sent over a tree link (eager push). */
export interface Gossip extends Message, Announcement {
  readonly tag: typeof PLUMTREE_TAGS.gossip
  readonly payload: Uint8Array
}

/** A batch of announcements, sent over links outside the tree (lazy push). */
export interface IHave extends Message {
  readonly tag: typeof PLUMTREE_TAGS.ihave
  readonly messages: readonly Announcement[]
}

/** Asks the receiver to add this link to the broadcast tree. It can also request a missing message. */
export interface Graft extends Message {
  readonly tag: typeof PLUMTREE_TAGS.graft
  /** The id of the requested message. If omitted, the graft only adds the link to the tree. */
  readonly id?: number | undefined
}

/** Asks the receiver to remove this link from the broadcast tree. Sent after the link has delivered a duplicate. */
export interface Prune extends Message {
  readonly tag: typeof PLUMTREE_TAGS.prune
}

/** The messages of the Plumtree protocol. */
export type PlumtreeMessage = Gossip | IHave | Graft | Prune
