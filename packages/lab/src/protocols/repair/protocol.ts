import { BYTES, FLAG, list, type Protocol, record, UINT } from 'hearsay/core'
import type { RepairEvent } from './events.ts'
import { REPAIR_TAGS, type RepairMessage } from './messages.ts'

const LOGS = list(record({ origin: UINT, through: UINT, highest: UINT, floor: UINT }), 256)
const REQUESTED_RANGES = list(record({ origin: UINT, first: UINT, last: UINT }), 64)

/** The wire protocol of `BroadcastRepair`. */
export const REPAIR_PROTOCOL: Protocol<RepairMessage, RepairEvent> = {
  name: 'repair',
  id: 36,
  version: 1,
  tags: REPAIR_TAGS,
  codecs: {
    [REPAIR_TAGS.digest]: record({ isAnswer: FLAG, hasMore: FLAG, logs: LOGS }),
    [REPAIR_TAGS.request]: record({ ranges: REQUESTED_RANGES }),
    [REPAIR_TAGS.publications]: record({ publications: list(BYTES, 256) }),
  },
  trafficClass: ({ tag }) => (tag === REPAIR_TAGS.publications ? 'bulk' : 'messages'),
}
