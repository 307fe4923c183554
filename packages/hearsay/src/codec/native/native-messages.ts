import { VarintReader } from '../../base/varint.ts'
import type { Message } from '../../core/message.ts'
import {
  BULK_TAGS,
  FLOW_TAGS,
  HYPARVIEW_TAGS,
  PLUMTREE_TAGS,
  RENDEZVOUS_TAGS,
  REPAIR_TAGS,
  TRACE_TAGS,
  VALUES_TAGS,
} from '../../core/tags.ts'
import type {
  BulkMessage,
  Pause,
  PlumtreeMessage,
  RepairMessage,
  TraceMessage,
} from '../../protocols/dissemination/index.ts'
import type { PartitionMessage } from '../../protocols/guard/index.ts'
import type { HyParViewMessage, RendezvousMessage } from '../../protocols/sampling/index.ts'
import type { AggregationMessage, StoreMultiplexerMessage, CrdtReplicatorMessage } from '../../protocols/state/index.ts'
import type { Addresses } from '../memberlist/addresses.ts'
import type { Sink } from '../msgpack/sink.ts'
import { WireError } from '../wire-error.ts'
import { AGGREGATION_BODIES } from './aggregation-bodies.ts'
import {
  type Bodies,
  BYTES,
  type Field,
  FLAG,
  HASH,
  list,
  optional,
  PEER,
  record,
  repeatedText,
  TEXT,
  UINT,
} from './fields.ts'
import { PARTITION_BODIES } from './partition-bodies.ts'
import { STORE_BODIES } from './store-bodies.ts'

type Native =
  | AggregationMessage
  | PartitionMessage
  | HyParViewMessage
  | PlumtreeMessage
  | RepairMessage
  | RendezvousMessage
  | BulkMessage
  | TraceMessage
  | Pause
  | CrdtReplicatorMessage
  | StoreMultiplexerMessage

/** The maximum number of peers in a shuffle, which covers any view size. */
const MAX_PEERS = 256
const PEERS = list(PEER, MAX_PEERS)
const ANNOUNCEMENTS = list(record({ id: UINT, hops: UINT }), 64)
const LOGS = list(record({ topic: repeatedText(), origin: UINT, through: UINT, highest: UINT, floor: UINT }), 256)
const ARRIVAL = record({ agoUs: UINT, from: PEER, duplicates: UINT, hops: optional(UINT) })
const REQUESTED_RANGES = list(record({ origin: UINT, first: UINT, last: UINT }), 64)

/** The codec for each hearsay-only message, by tag. The tag is also the message's type number on the wire. */
const BODIES: Bodies<Native> = {
  ...AGGREGATION_BODIES,
  ...PARTITION_BODIES,
  ...STORE_BODIES,
  [HYPARVIEW_TAGS.join]: record({}),
  [HYPARVIEW_TAGS.forwardJoin]: record({ newcomer: PEER, hops: UINT }),
  [HYPARVIEW_TAGS.neighbor]: record({ isUrgent: FLAG }),
  [HYPARVIEW_TAGS.neighborReply]: record({ isAccepted: FLAG }),
  [HYPARVIEW_TAGS.disconnect]: record({ isLeaving: FLAG }),
  [HYPARVIEW_TAGS.shuffle]: record({ origin: PEER, hops: UINT, peers: PEERS }),
  [HYPARVIEW_TAGS.shuffleReply]: record({ peers: PEERS }),
  [PLUMTREE_TAGS.gossip]: {
    // By far the most frequent message. A hand-written codec takes half the time.
    write(sink, { id, hops, payload }, addresses) {
      UINT.write(sink, id, addresses)
      UINT.write(sink, hops, addresses)
      BYTES.write(sink, payload, addresses)
    },
    read: (reader, addresses) => ({
      tag: PLUMTREE_TAGS.gossip,
      id: UINT.read(reader, addresses),
      hops: UINT.read(reader, addresses),
      payload: BYTES.read(reader, addresses),
    }),
  },
  [PLUMTREE_TAGS.ihave]: record({ messages: ANNOUNCEMENTS }),
  [PLUMTREE_TAGS.graft]: record({ id: optional(UINT) }),
  [PLUMTREE_TAGS.prune]: record({}),
  [REPAIR_TAGS.digest]: record({ isAnswer: FLAG, hasMore: FLAG, logs: LOGS }),
  [REPAIR_TAGS.request]: record({ ranges: REQUESTED_RANGES }),
  [REPAIR_TAGS.publications]: record({ publications: list(BYTES, 256) }),
  [RENDEZVOUS_TAGS.lookup]: record({ interest: HASH, isInterested: FLAG }),
  [RENDEZVOUS_TAGS.peers]: record({ interest: HASH, peers: list(PEER, 64) }),
  [BULK_TAGS.request]: record({ id: HASH }),
  [BULK_TAGS.manifest]: record({ bytes: BYTES }),
  [BULK_TAGS.have]: record({ id: HASH, first: UINT, bits: BYTES, wantsReply: FLAG }),
  [BULK_TAGS.received]: record({ id: HASH, parts: list(UINT, 256) }),
  [BULK_TAGS.want]: record({ id: HASH, parts: list(UINT, 64) }),
  [BULK_TAGS.part]: record({ id: HASH, part: UINT, bytes: BYTES }),
  [BULK_TAGS.end]: record({ id: HASH }),
  [TRACE_TAGS.request]: record({ number: UINT, origin: UINT, sequence: UINT }),
  [TRACE_TAGS.response]: record({ number: UINT, arrival: optional(ARRIVAL) }),
  [FLOW_TAGS.pause]: record({ topic: TEXT, forMs: UINT }),
  [VALUES_TAGS.digest]: record({ name: TEXT, hash: UINT, isReply: FLAG }),
  [VALUES_TAGS.part]: record({ id: UINT, size: UINT, at: UINT, bytes: BYTES }),
  [VALUES_TAGS.more]: record({ id: UINT, at: UINT }),
}

const BY_TAG: Readonly<Record<number, Field<object> | undefined>> = BODIES

/** Returns whether a message is specific to hearsay. */
export function isNative(message: Message): boolean {
  return BY_TAG[message.tag] !== undefined
}

/** Writes the tag and fields of a message for which {@link isNative} is true. */
export function writeNative(sink: Sink, message: Message, addresses: Addresses): void {
  UINT.write(sink, message.tag, addresses)
  BY_TAG[message.tag]?.write(sink, message, addresses)
}

/**
 * Reads a native message that occupies exactly `bytes[start, end)`.
 * @throws WireError ERR_UNKNOWN_MESSAGE, ERR_TRUNCATED, ERR_TOO_LARGE, ERR_BAD_VALUE
 */
export function readNative(bytes: Uint8Array, addresses: Addresses, start = 0, end: number = bytes.length): Message {
  const reader = new VarintReader(bytes, start, end)
  const tag = UINT.read(reader, addresses)
  const field = BY_TAG[tag]
  if (field === undefined) throw new WireError('ERR_UNKNOWN_MESSAGE', `unknown hearsay message type ${tag}`)
  const body = field.read(reader, addresses)
  if (!reader.isAtEnd) throw new WireError('ERR_BAD_PACKET', 'unexpected bytes after the message')
  return 'tag' in body ? (body as Message) : { ...body, tag }
}
