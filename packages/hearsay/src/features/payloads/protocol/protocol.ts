import { BYTES, FLAG, HASH, list, record, UINT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'
import type { BulkEvent } from './events.ts'
import { BULK_TAGS, type BulkMessage } from './messages.ts'

/** The wire protocol of `Bulk`. */
export const BULK_PROTOCOL: Protocol<BulkMessage, BulkEvent> = {
  name: 'payload',
  id: 8,
  version: 1,
  tags: BULK_TAGS,
  codecs: {
    [BULK_TAGS.request]: record({ id: HASH }),
    [BULK_TAGS.manifest]: record({ bytes: BYTES }),
    [BULK_TAGS.have]: record({ id: HASH, first: UINT, bits: BYTES, wantsReply: FLAG }),
    [BULK_TAGS.received]: record({ id: HASH, parts: list(UINT, 256) }),
    [BULK_TAGS.want]: record({ id: HASH, parts: list(UINT, 64) }),
    [BULK_TAGS.part]: record({ id: HASH, part: UINT, bytes: BYTES }),
    [BULK_TAGS.end]: record({ id: HASH }),
  },
  trafficClass: ({ tag }) => (tag === BULK_TAGS.part ? 'bulk' : 'messages'),
}
