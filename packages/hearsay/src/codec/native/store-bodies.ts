import { STORE_TAGS, STORES_TAGS } from '../../core/tags.ts'
import type { StoresMessage } from '../../protocols/state/index.ts'
import { type Bodies, BYTES, FLAG, HASH, list, record, UINT } from './fields.ts'

/** Records of one message, and ids of those that are asked for: as many as stores send. */
const MOST = 4096
const RECORDS = list(BYTES, MOST)
const SENDER = { store: UINT, isBehind: FLAG }

/** The bodies of the stores' messages. Each says which store it is about. */
export const STORE_BODIES: Bodies<StoresMessage> = {
  [STORE_TAGS.news]: record({ ...SENDER, turn: UINT, isMailed: FLAG, records: RECORDS }),
  [STORE_TAGS.kept]: record({ ...SENDER, turn: UINT }),
  [STORE_TAGS.ask]: record({ ...SENDER, turn: UINT, heardUntilMs: UINT, secret: UINT, body: BYTES }),
  [STORE_TAGS.answer]: record({ ...SENDER, turn: UINT, heardUntilMs: UINT, body: BYTES }),
  [STORE_TAGS.want]: record({ ...SENDER, turn: UINT, ids: list(HASH, MOST) }),
  [STORE_TAGS.portion]: record({ ...SENDER, turn: UINT, records: RECORDS, number: UINT, isLast: FLAG }),
  [STORES_TAGS.closed]: record({ store: UINT }),
  [STORES_TAGS.part]: record({ id: UINT, size: UINT, at: UINT, bytes: BYTES }),
  [STORES_TAGS.more]: record({ id: UINT, at: UINT }),
}
