import type { PeerId } from '../../../core/env.ts'
import type { Message } from '../../../core/message.ts'

/** The tags of the rendezvous messages. */
export const RENDEZVOUS_TAGS = {
  lookup: 0,
  peers: 1,
} as const

/** Asks a tracker for the peers that have an interest. */
export interface RendezvousLookup extends Message {
  readonly tag: typeof RENDEZVOUS_TAGS.lookup
  readonly interest: Uint8Array
  /** Whether to register the sender for the interest. If `false`, any existing registration is removed. */
  readonly isInterested: boolean
}

/** A tracker's response: some of the peers that have the interest. */
export interface RendezvousPeers extends Message {
  readonly tag: typeof RENDEZVOUS_TAGS.peers
  readonly interest: Uint8Array
  readonly peers: readonly PeerId[]
}

/** Any rendezvous message. */
export type RendezvousMessage = RendezvousLookup | RendezvousPeers
