import type { PeerId } from '../../../core/env.ts'
import type { Message } from '../../../core/message.ts'

/** The tags of the rendezvous messages. */
export const RENDEZVOUS_TAGS = {
  lookup: 0,
  peers: 1,
  query: 2,
  answer: 3,
} as const

/** Asks a tracker for the peers that are registered for `interest`. */
export interface RendezvousLookup extends Message {
  readonly tag: typeof RENDEZVOUS_TAGS.lookup
  readonly interest: Uint8Array
  /** Whether to register the sender for `interest`. If `false`, the sender's existing registration is removed. */
  readonly isInterested: boolean
}

/**
 * A tracker's response to a {@link RendezvousLookup}. It lists some of the peers that are registered for `interest`.
 */
export interface RendezvousPeers extends Message {
  readonly tag: typeof RENDEZVOUS_TAGS.peers
  readonly interest: Uint8Array
  readonly peers: readonly PeerId[]
}

/** The maximum number of names in a {@link RendezvousAnswer}. */
export const MAX_NAMES = 8

/**
 * Asks a member whether it is registered for an interest, and which other members are registered. Sent during a peer
 * search.
 */
export interface RendezvousQuery extends Message {
  readonly tag: typeof RENDEZVOUS_TAGS.query
  readonly interest: Uint8Array
  readonly search: number
  readonly round: number
  /**
   * Whether the query was sent as a datagram. If so, the answer is also a datagram, unless it contains member names.
   */
  readonly isDatagram: boolean
}

/** The response to a {@link RendezvousQuery}. */
export interface RendezvousAnswer extends Message, Pick<RendezvousQuery, 'interest' | 'search' | 'round'> {
  readonly tag: typeof RENDEZVOUS_TAGS.answer
  readonly isInterested: boolean
  readonly hasState: boolean
  /** The names of other members that may share the interest. Suspected and failed members come first. */
  readonly names: readonly string[]
}

/** Any rendezvous message. */
export type RendezvousMessage = RendezvousLookup | RendezvousPeers | RendezvousQuery | RendezvousAnswer
