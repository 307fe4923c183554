import type { Message } from '../../../../core/message.ts'

/** The tags of the Plumtree messages. */
export const PLUMTREE_TAGS = {
  gossip: 0,
  ihave: 1,
  graft: 2,
  prune: 3,
} as const

/** Announces a message and the hop count it would have over this link. */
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

/** Adds the link to the tree and optionally requests a missing message. */
export interface Graft extends Message {
  readonly tag: typeof PLUMTREE_TAGS.graft
  /** The requested message. Omitted to only add the link. */
  readonly id?: number | undefined
}

/** Removes the link from the tree because it delivered a duplicate. */
export interface Prune extends Message {
  readonly tag: typeof PLUMTREE_TAGS.prune
}

/** The messages of the Plumtree protocol. */
export type PlumtreeMessage = Gossip | IHave | Graft | Prune
