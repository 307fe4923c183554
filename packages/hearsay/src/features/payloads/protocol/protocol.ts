import { BYTES, FLAG, HASH, list, record, UINT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'
import type { PayloadsEvent } from './events.ts'
import { PAYLOADS_TAGS, type PayloadsMessage } from './messages.ts'

/** The wire protocol of `PayloadExchange`. */
export const PAYLOADS_PROTOCOL: Protocol<PayloadsMessage, PayloadsEvent> = {
  name: 'payloads',
  id: 8,
  version: 1,
  tags: PAYLOADS_TAGS,
  codecs: {
    [PAYLOADS_TAGS.request]: record({ id: HASH }),
    [PAYLOADS_TAGS.manifest]: record({ bytes: BYTES }),
    [PAYLOADS_TAGS.have]: record({ id: HASH, first: UINT, bits: BYTES, wantsReply: FLAG }),
    [PAYLOADS_TAGS.received]: record({ id: HASH, parts: list(UINT, 256) }),
    [PAYLOADS_TAGS.want]: record({ id: HASH, parts: list(UINT, 64) }),
    [PAYLOADS_TAGS.part]: record({ id: HASH, part: UINT, bytes: BYTES }),
    [PAYLOADS_TAGS.end]: record({ id: HASH }),
  },
  trafficClass: ({ tag }) => (tag === PAYLOADS_TAGS.part ? 'bulk' : 'messages'),
}
