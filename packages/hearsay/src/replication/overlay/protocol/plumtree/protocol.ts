import { BYTES, list, optional, record, UINT } from '../../../../core/fields.ts'
import { HOP_COUNT } from '../../../../core/hop-count.ts'
import type { DeliveredEvent } from '../../../../core/ports.ts'
import type { Protocol } from '../../../../core/protocol.ts'
import { PLUMTREE_TAGS, type PlumtreeMessage } from './messages.ts'

const ANNOUNCEMENTS = list(record({ id: UINT, hops: UINT }), 64)

/** The wire protocol of `Plumtree`. */
export const PLUMTREE_PROTOCOL: Protocol<PlumtreeMessage, DeliveredEvent> = {
  name: 'tree',
  id: 3,
  version: 1,
  tags: PLUMTREE_TAGS,
  codecs: {
    [PLUMTREE_TAGS.gossip]: {
      // By far the most frequent message. A hand-written codec takes half the time.
      write(sink, { id, hops, payload }, addresses) {
        UINT.write(sink, id, addresses)
        UINT.write(sink, hops, addresses)
        BYTES.write(sink, payload, addresses)
      },
      read: (reader, addresses) => ({
        tag: PLUMTREE_TAGS.gossip,
        id: UINT.read(reader, addresses),
        hops: HOP_COUNT.read(reader, addresses),
        payload: BYTES.read(reader, addresses),
      }),
    },
    [PLUMTREE_TAGS.ihave]: record({ messages: ANNOUNCEMENTS }),
    [PLUMTREE_TAGS.graft]: record({ id: optional(UINT) }),
    [PLUMTREE_TAGS.prune]: record({}),
  },
  trafficClass: ({ tag }) => (tag === PLUMTREE_TAGS.gossip ? 'messages' : 'control'),
}
