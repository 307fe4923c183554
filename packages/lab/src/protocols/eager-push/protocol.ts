import { BYTES, type DeliveredEvent, type Protocol, record, UINT } from 'hearsay/core'
import { EAGER_PUSH_TAGS, type EagerGossip } from './messages.ts'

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
