import { BYTES, type DeliveredEvent, type Message, type Protocol, record, UINT } from 'hearsay/core'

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

/** The wire protocol of `EagerPush`. */
export const EAGER_PUSH_PROTOCOL: Protocol<EagerGossip, DeliveredEvent> = {
  name: 'eager',
  id: 34,
  version: 1,
  tags: EAGER_PUSH_TAGS,
  codecs: {
    [EAGER_PUSH_TAGS.gossip]: record({ id: UINT, hops: UINT, payload: BYTES }),
  },
}
