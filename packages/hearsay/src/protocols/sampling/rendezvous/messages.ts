import type { PeerId } from '../../../core/env.ts'
import type { Message } from '../../../core/message.ts'
import type { RENDEZVOUS_TAGS } from '../../../core/tags.ts'

/** To a keeper: who has this interest? */
export interface Meet extends Message {
  readonly tag: typeof RENDEZVOUS_TAGS.meet
  readonly interest: Uint8Array
  /** Whether the sender has it, and may be named to others from now on; else it is no longer. */
  readonly isIn: boolean
}

/** A keeper's answer: some who have it. */
export interface Met extends Message {
  readonly tag: typeof RENDEZVOUS_TAGS.met
  readonly interest: Uint8Array
  readonly peers: readonly PeerId[]
}

/** Everything that nodes say to one another to find those with the same interest. */
export type RendezvousMessage = Meet | Met
