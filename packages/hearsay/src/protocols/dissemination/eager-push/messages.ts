import type { Message } from '../../../core/message.ts'
import type { EAGER_PUSH_TAGS } from '../../../core/tags.ts'

/** A broadcast message. */
export interface EagerGossip extends Message {
  readonly tag: typeof EAGER_PUSH_TAGS.gossip
  readonly id: number
  /** The hop count, including this hop. */
  readonly hops: number
  readonly payload: Uint8Array
}
