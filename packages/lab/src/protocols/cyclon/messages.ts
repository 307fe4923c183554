import type { Message, PeerId } from 'hearsay/core'

/** The tags of the Cyclon messages. */
export const CYCLON_TAGS = {
  join: 0,
  walk: 1,
  place: 2,
  shuffle: 3,
  shuffleReply: 4,
} as const

/** A peer in a view. Its age is the number of shuffles since that peer advertised itself. */
export interface AgedPeer {
  readonly peer: PeerId
  readonly age: number
}

/** A new node's request to join, sent to its contact. */
export interface CyclonJoin extends Message {
  readonly tag: typeof CYCLON_TAGS.join
}

/** A random walk that looks for a view with a slot for a new node. */
export interface CyclonWalk extends Message {
  readonly tag: typeof CYCLON_TAGS.walk
  readonly newcomer: PeerId
  /** The number of hops remaining. */
  readonly hops: number
}

/**
 * Tells a new node that it has replaced a peer in the sender's view. The new node adds the replaced peer to its own
 * view.
 */
export interface CyclonPlace extends Message {
  readonly tag: typeof CYCLON_TAGS.place
  readonly peers: readonly AgedPeer[]
}

/** A shuffle request. It offers a set of peers, including the sender, in exchange for some of the receiver's peers. */
export interface CyclonShuffle extends Message {
  readonly tag: typeof CYCLON_TAGS.shuffle
  readonly peers: readonly AgedPeer[]
}

/** The peers returned in exchange for a shuffle request. */
export interface CyclonShuffleReply extends Message {
  readonly tag: typeof CYCLON_TAGS.shuffleReply
  readonly peers: readonly AgedPeer[]
}

/** Any Cyclon message. */
export type CyclonMessage = CyclonJoin | CyclonWalk | CyclonPlace | CyclonShuffle | CyclonShuffleReply
