import { BYTES, FLAG, record, TEXT, UINT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'
import { ownerOf } from './types/ownership.ts'
import type { CrdtReplicatorEvent } from './events.ts'
import { type CrdtReplicatorMessage, VALUES_TAGS } from './messages.ts'

const HEADER = {
  name: TEXT,
  kind: TEXT,
  replica: TEXT,
  isSynced: FLAG,
  canTakeOver: FLAG,
  isDurable: FLAG,
  hasDraft: FLAG,
}

/** The wire protocol of `CrdtReplicator`. */
export const VALUES_PROTOCOL: Protocol<CrdtReplicatorMessage, CrdtReplicatorEvent> = {
  name: 'values',
  id: 9,
  version: 2,
  tags: VALUES_TAGS,
  codecs: {
    [VALUES_TAGS.digest]: record({ ...HEADER, hash: UINT, request: UINT, isQuery: FLAG, isReply: FLAG }),
    [VALUES_TAGS.status]: record({ ...HEADER, request: UINT, hasMerged: FLAG, isEqual: FLAG }),
    [VALUES_TAGS.summary]: record({ ...HEADER, hash: UINT, request: UINT, isReply: FLAG, bytes: BYTES }),
    [VALUES_TAGS.delta]: record({
      ...HEADER,
      hash: UINT,
      respondsTo: UINT,
      request: UINT,
      isReply: FLAG,
      bytes: BYTES,
    }),
    [VALUES_TAGS.notOpen]: record({ name: TEXT, request: UINT }),
  },
  isFirstHand: (message, { name }) => !('replica' in message) || ownerOf(message.replica) === name,
  maxMessageBytes: 40 * 1024 * 1024,
  trafficClass: ({ tag }) => (tag === VALUES_TAGS.summary || tag === VALUES_TAGS.delta ? 'bulk' : 'messages'),
}
