import { FLAG, FLOAT, INT, list, optional, record, TEXT, UINT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'
import type { AggregatedEvent } from './aggregates.ts'
import { AGGREGATION_TAGS, type AggregationMessage } from './messages.ts'

/** The histogram buckets of one quantity. At most 1281 different buckets exist. */
const BUCKETS = list(record({ index: INT, weight: FLOAT }), 1281)
const QUANTITIES = list(record({ name: TEXT, sum: FLOAT, min: FLOAT, max: FLOAT, buckets: BUCKETS }), 64)
const SHARE = record({ weight: FLOAT, tokens: list(record({ rank: UINT, weight: FLOAT }), 9), quantities: QUANTITIES })
const TRANSFER = { epoch: UINT, ageMs: FLOAT, id: UINT, group: optional(record({ by: TEXT, name: TEXT })) }

/** The wire protocol of `Aggregation`. */
export const AGGREGATION_PROTOCOL: Protocol<AggregationMessage, AggregatedEvent> = {
  name: 'aggregation',
  id: 11,
  version: 1,
  tags: AGGREGATION_TAGS,
  codecs: {
    [AGGREGATION_TAGS.push]: record({ ...TRANSFER, share: SHARE, wantsResponse: FLAG }),
    [AGGREGATION_TAGS.response]: record({ ...TRANSFER, share: optional(SHARE) }),
    [AGGREGATION_TAGS.handover]: record({ ...TRANSFER, share: SHARE }),
  },
  maxMessageBytes: 1 << 20, // 64 quantities with all their buckets
  trafficClass: () => 'control',
}
