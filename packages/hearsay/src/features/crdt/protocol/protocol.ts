import { BYTES, FLAG, record, TEXT, UINT } from '../../../core/fields.ts'
import type { Protocol } from '../../../core/protocol.ts'
import { ownerOf } from './types/ownership.ts'
import type { CrdtReplicatorEvent } from './events.ts'
import { type CrdtReplicatorMessage, CRDT_TAGS } from './messages.ts'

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
export const CRDT_PROTOCOL: Protocol<CrdtReplicatorMessage, CrdtReplicatorEvent> = {
  name: 'crdt',
  id: 9,
  excludesVisitors: true,
  version: 2,
  tags: CRDT_TAGS,
  codecs: {
    [CRDT_TAGS.digest]: record({ ...HEADER, hash: UINT, request: UINT, isQuery: FLAG, isReply: FLAG }),
    [CRDT_TAGS.status]: record({ ...HEADER, request: UINT, hasMerged: FLAG, isEqual: FLAG }),
    [CRDT_TAGS.summary]: record({ ...HEADER, hash: UINT, request: UINT, isReply: FLAG, bytes: BYTES }),
    [CRDT_TAGS.delta]: record({
      ...HEADER,
      hash: UINT,
      respondsTo: UINT,
      request: UINT,
      isReply: FLAG,
      bytes: BYTES,
    }),
    [CRDT_TAGS.notOpen]: record({ name: TEXT, request: UINT }),
  },
  isFirstHand: (message, { name }) => !('replica' in message) || ownerOf(message.replica) === name,
  maxMessageBytes: 40 * 1024 * 1024,
  trafficClass: ({ tag }) => (tag === CRDT_TAGS.summary || tag === CRDT_TAGS.delta ? 'bulk' : 'messages'),
}
