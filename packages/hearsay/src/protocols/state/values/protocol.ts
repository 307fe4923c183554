import { BYTES, FLAG, record, TEXT, UINT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'
import type { CrdtReplicatorEvent } from './events.ts'
import { type CrdtReplicatorMessage, VALUES_TAGS } from './messages.ts'

/** The wire protocol of `CrdtReplicator`. */
export const VALUES_PROTOCOL: Protocol<CrdtReplicatorMessage, CrdtReplicatorEvent> = {
  name: 'values',
  id: 9,
  version: 1,
  tags: VALUES_TAGS,
  codecs: {
    [VALUES_TAGS.digest]: record({ name: TEXT, hash: UINT, isReply: FLAG }),
    [VALUES_TAGS.part]: record({ id: UINT, size: UINT, at: UINT, bytes: BYTES }),
    [VALUES_TAGS.more]: record({ id: UINT, at: UINT }),
  },
  trafficClass: ({ tag }) => (tag === VALUES_TAGS.part ? 'bulk' : 'messages'),
}
