import { AGGREGATION_TAGS } from '../../core/tags.ts'
import type { AggregationMessage } from '../../protocols/state/index.ts'
import { type Bodies, FLAG, FLOAT, INT, list, optional, record, TEXT, UINT } from './fields.ts'

/** Buckets of one quantity: as many as there are. */
const BUCKETS = list(record({ index: INT, weight: FLOAT }), 1281)
const QUANTITIES = list(record({ name: TEXT, sum: FLOAT, least: FLOAT, greatest: FLOAT, buckets: BUCKETS }), 64)
const SHARE = record({ weight: FLOAT, tokens: list(record({ rank: UINT, weight: FLOAT }), 9), quantities: QUANTITIES })

/** The bodies of aggregation's messages. */
export const AGGREGATION_BODIES: Bodies<AggregationMessage> = {
  [AGGREGATION_TAGS.push]: record({ epoch: UINT, ageMs: FLOAT, id: UINT, share: SHARE, wantsAnswer: FLAG }),
  [AGGREGATION_TAGS.answer]: record({ epoch: UINT, ageMs: FLOAT, id: UINT, share: optional(SHARE) }),
}
