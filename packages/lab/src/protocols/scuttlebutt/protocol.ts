import { BYTES, FLOAT, list, PEER, type Protocol, record, TEXT, UINT } from 'hearsay/core'
import type { ScuttlebuttEvent } from './events.ts'
import { SCUTTLEBUTT_TAGS, type ScuttlebuttMessage } from './messages.ts'

/** The maximum number of participants per message, and also of updates per participant. */
const MAX_ITEMS = 65_536
const DIGEST = record({
  lines: list(record({ peer: PEER, instance: UINT, version: UINT, checksum: UINT }), MAX_ITEMS),
  rates: record({ rate: FLOAT, desiredRate: FLOAT }),
})
const UPDATES = list(record({ key: TEXT, value: BYTES, version: UINT }), MAX_ITEMS)
const GROUPS = list(record({ peer: PEER, instance: UINT, base: UINT, updates: UPDATES }), MAX_ITEMS)

/** The wire protocol of `Scuttlebutt`. */
export const SCUTTLEBUTT_PROTOCOL: Protocol<ScuttlebuttMessage, ScuttlebuttEvent> = {
  name: 'scuttlebutt',
  id: 35,
  version: 1,
  tags: SCUTTLEBUTT_TAGS,
  codecs: {
    [SCUTTLEBUTT_TAGS.digest]: DIGEST,
    [SCUTTLEBUTT_TAGS.digestReply]: DIGEST,
    [SCUTTLEBUTT_TAGS.deltas]: record({ groups: GROUPS, gain: FLOAT }),
  },
}
