import { BYTES, type DeliveredEvent, FLAG, HOP_COUNT, list, optional, type Protocol, record, UINT } from 'hearsay/core'
import { MAX_ENTRIES, RUMOR_TAGS, type RumorEntry, type RumorMessage } from './messages.ts'

/** The largest payload that fits in a message, in bytes. */
export const MAX_RUMOR_BYTES: number = 1024 * 1024

const IDS = list(UINT, MAX_ENTRIES)
const RUMORS = list(
  record<RumorEntry>({ id: UINT, hops: HOP_COUNT, age: UINT, counter: UINT, payload: optional(BYTES) }),
  MAX_ENTRIES,
)

/** The wire protocol of rumor mongering. */
export const RUMOR_PROTOCOL: Protocol<RumorMessage, DeliveredEvent> = {
  name: 'rumor',
  id: 16,
  version: 1,
  tags: RUMOR_TAGS,
  codecs: {
    [RUMOR_TAGS.call]: record({ rumors: RUMORS, asks: FLAG }),
    [RUMOR_TAGS.response]: record({ rumors: RUMORS }),
    [RUMOR_TAGS.feedback]: record({ needed: IDS, redundant: IDS, requested: IDS }),
    [RUMOR_TAGS.bodies]: record({ rumors: RUMORS }),
  },
  maxMessageBytes: MAX_RUMOR_BYTES + 1024,
  trafficClass: ({ tag }) => (tag === RUMOR_TAGS.feedback ? 'control' : 'messages'),
}
