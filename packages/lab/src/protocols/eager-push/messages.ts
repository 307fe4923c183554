import type { Message } from 'hearsay/core'

/** The tags of the eager push messages. */
export const EAGER_PUSH_TAGS = {
  gossip: 0,
} as const

/** A broadcast message. */
export interface EagerGossip extends Message {
  readonly tag: typeof EAGER_PUSH_TAGS.gossip
  readonly id: number
  /** The hop count, including this hop. */
  readonly hops: number
  readonly payload: Uint8Array
}
