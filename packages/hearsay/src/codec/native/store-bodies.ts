import { STORE_TAGS, STORES_TAGS } from '../../core/tags.ts'
import type { StoreMultiplexerMessage } from '../../protocols/state/index.ts'
import { type Bodies, BYTES, FLAG, HASH, list, record, UINT } from './fields.ts'

/** The maximum number of records or requested ids in one message, matching the most that a store sends. */
const MAX_RECORDS = 4096
const RECORDS = list(BYTES, MAX_RECORDS)
const SENDER = { store: UINT, isCatchingUp: FLAG }

/** The codecs for store messages. */
export const STORE_BODIES: Bodies<StoreMultiplexerMessage> = {
  [STORE_TAGS.updates]: record({ ...SENDER, requestId: UINT, isDirect: FLAG, records: RECORDS }),
  [STORE_TAGS.writeAck]: record({ ...SENDER, requestId: UINT }),
  [STORE_TAGS.request]: record({ ...SENDER, requestId: UINT, syncedUntilMs: UINT, secret: UINT, body: BYTES }),
  [STORE_TAGS.response]: record({ ...SENDER, requestId: UINT, syncedUntilMs: UINT, body: BYTES }),
  [STORE_TAGS.want]: record({ ...SENDER, requestId: UINT, ids: list(HASH, MAX_RECORDS) }),
  [STORE_TAGS.batch]: record({ ...SENDER, requestId: UINT, records: RECORDS, number: UINT, isLast: FLAG }),
  [STORES_TAGS.closed]: record({ store: UINT }),
  [STORES_TAGS.part]: record({ id: UINT, size: UINT, at: UINT, bytes: BYTES }),
  [STORES_TAGS.more]: record({ id: UINT, at: UINT }),
}
