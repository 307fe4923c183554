import { AGGREGATION_TAGS } from '../../core/tags.ts'
import type { AggregationMessage } from '../../protocols/state/index.ts'
import { type Bodies, FLAG, FLOAT, INT, list, optional, record, TEXT, UINT } from './fields.ts'

/** The histogram buckets of one quantity. The limit is the total number of buckets. */
const BUCKETS = list(record({ index: INT, weight: FLOAT }), 1281)
const QUANTITIES = list(record({ name: TEXT, sum: FLOAT, min: FLOAT, max: FLOAT, buckets: BUCKETS }), 64)
const SHARE = record({ weight: FLOAT, tokens: list(record({ rank: UINT, weight: FLOAT }), 9), quantities: QUANTITIES })

/** The codecs for aggregation messages. */
export const AGGREGATION_BODIES: Bodies<AggregationMessage> = {
  [AGGREGATION_TAGS.push]: record({ epoch: UINT, ageMs: FLOAT, id: UINT, share: SHARE, wantsResponse: FLAG }),
  [AGGREGATION_TAGS.response]: record({ epoch: UINT, ageMs: FLOAT, id: UINT, share: optional(SHARE) }),
}
