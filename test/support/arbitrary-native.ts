import fc from 'fast-check'
import type { PeerId } from '../../packages/hearsay/src/core/env.ts'
import type { Message } from '../../packages/hearsay/src/core/message.ts'
import {
  AGGREGATION_TAGS,
  BULK_TAGS,
  FLOW_TAGS,
  HYPARVIEW_TAGS,
  PARTITION_TAGS,
  PLUMTREE_TAGS,
  RENDEZVOUS_TAGS,
  REPAIR_TAGS,
  STORE_TAGS,
  STORES_TAGS,
  TRACE_TAGS,
  VALUES_TAGS,
} from '../../packages/hearsay/src/core/tags.ts'
import type {
  BulkMessage,
  Pause,
  PlumtreeMessage,
  RepairMessage,
  TraceMessage,
} from '../../packages/hearsay/src/protocols/dissemination/index.ts'
import type { PartitionMessage } from '../../packages/hearsay/src/protocols/guard/index.ts'
import type { HyParViewMessage, RendezvousMessage } from '../../packages/hearsay/src/protocols/sampling/index.ts'
import type {
  AggregationMessage,
  StoreMultiplexerMessage,
  CrdtReplicatorMessage,
} from '../../packages/hearsay/src/protocols/state/index.ts'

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
type Row = Kind<typeof PARTITION_TAGS.request>['sightings'][number]['record']
type Kind<T extends Native['tag'], M = Native> = M extends { readonly tag: infer U } ? (T extends U ? M : never) : never

/** The decoder rejects larger values, which would leave no room to increment. */
const uint = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER - 0x100000 })
const flag = fc.boolean()
const topic = fc.string({ unit: 'binary', maxLength: 20 })
const bytes = fc.uint8Array({ maxLength: 60 })
const hash = fc.uint8Array({ minLength: 32, maxLength: 32 })
const parts = fc.array(uint, { maxLength: 9 })

/** Generates every kind of hearsay-native message, referring to the given peers. */
export function nativeMessages(peer: fc.Arbitrary<PeerId>): fc.Arbitrary<Message> {
  const peers = fc.array(peer, { maxLength: 8 })
  const of = <T extends Native['tag']>(tag: T, fields: { [K in keyof Kind<T>]?: fc.Arbitrary<Kind<T>[K]> }) =>
    fc.record({ ...fields, tag: fc.constant(tag) }) as fc.Arbitrary<Message>
  const row = {
    ...{ instanceId: uint, peer, beat: uint, ended: few(uint), agreed: uint, highest: uint, votes: few(uint) },
    links: few(fc.record({ instanceId: uint, isReachable: flag })),
  }
  const data = fc.record({ unrepaired: uint, digest: uint })
  const rows = fc.oneof(fc.record(row), fc.record({ ...row, data })) as fc.Arbitrary<Row>
  const sightings = { from: uint, sightings: few(fc.record({ record: rows, ageMs: float })) }
  return fc.oneof(
    of(AGGREGATION_TAGS.push, { epoch: uint, ageMs: float, id: uint, share, wantsResponse: flag }),
    of(AGGREGATION_TAGS.response, { epoch: uint, ageMs: float, id: uint, share }),
    of(AGGREGATION_TAGS.response, { epoch: uint, ageMs: float, id: uint }),
    of(PARTITION_TAGS.request, sightings),
    of(PARTITION_TAGS.response, sightings),
    of(PARTITION_TAGS.more, sightings),
    of(PARTITION_TAGS.configurations, { agreed: configuration, proposed: few(configuration) }),
    of(HYPARVIEW_TAGS.join, {}),
    of(HYPARVIEW_TAGS.forwardJoin, { newcomer: peer, hops: uint }),
    of(HYPARVIEW_TAGS.neighbor, { isUrgent: flag }),
    of(HYPARVIEW_TAGS.neighborReply, { isAccepted: flag }),
    of(HYPARVIEW_TAGS.disconnect, { isLeaving: flag }),
    of(HYPARVIEW_TAGS.shuffle, { origin: peer, hops: uint, peers }),
    of(HYPARVIEW_TAGS.shuffleReply, { peers }),
    of(PLUMTREE_TAGS.gossip, { id: uint, hops: uint, payload: bytes }),
    of(PLUMTREE_TAGS.ihave, { messages: fc.array(fc.record({ id: uint, hops: uint }), { maxLength: 9 }) }),
    of(PLUMTREE_TAGS.graft, { id: uint }),
    of(PLUMTREE_TAGS.graft, {}),
    of(PLUMTREE_TAGS.prune, {}),
    of(REPAIR_TAGS.digest, { isAnswer: flag, hasMore: flag, logs: fc.array(logState, { maxLength: 5 }) }),
    of(REPAIR_TAGS.request, { ranges: fc.array(range, { maxLength: 5 }) }),
    of(REPAIR_TAGS.publications, { publications: fc.array(bytes, { maxLength: 5 }) }),
    of(RENDEZVOUS_TAGS.lookup, { interest: hash, isInterested: flag }),
    of(RENDEZVOUS_TAGS.peers, { interest: hash, peers }),
    of(BULK_TAGS.request, { id: hash }),
    of(BULK_TAGS.manifest, { bytes }),
    of(BULK_TAGS.have, { id: hash, first: uint, bits: bytes, wantsReply: flag }),
    of(BULK_TAGS.received, { id: hash, parts }),
    of(BULK_TAGS.want, { id: hash, parts }),
    of(BULK_TAGS.part, { id: hash, part: uint, bytes }),
    of(BULK_TAGS.end, { id: hash }),
    of(TRACE_TAGS.request, { number: uint, origin: uint, sequence: uint }),
    of(TRACE_TAGS.response, {
      number: uint,
      arrival: fc.record({ agoUs: uint, from: peer, duplicates: uint, hops: uint }),
    }),
    of(TRACE_TAGS.response, { number: uint, arrival: fc.record({ agoUs: uint, from: peer, duplicates: uint }) }),
    of(TRACE_TAGS.response, { number: uint }),
    of(FLOW_TAGS.pause, { topic, forMs: uint }),
    of(VALUES_TAGS.digest, { name: topic, hash: uint, isReply: flag }),
    of(VALUES_TAGS.part, { id: uint, size: uint, at: uint, bytes }),
    of(VALUES_TAGS.more, { id: uint, at: uint }),
    of(STORE_TAGS.updates, { ...sender, requestId: uint, isDirect: flag, records: few(bytes) }),
    of(STORE_TAGS.writeAck, { ...sender, requestId: uint }),
    of(STORE_TAGS.request, { ...sender, requestId: uint, syncedUntilMs: uint, secret: uint, body: bytes }),
    of(STORE_TAGS.response, { ...sender, requestId: uint, syncedUntilMs: uint, body: bytes }),
    of(STORE_TAGS.want, { ...sender, requestId: uint, ids: few(hash) }),
    of(STORE_TAGS.batch, { ...sender, requestId: uint, records: few(bytes), number: uint, isLast: flag }),
    of(STORES_TAGS.closed, { store: uint }),
    of(STORES_TAGS.part, { id: uint, size: uint, at: uint, bytes }),
    of(STORES_TAGS.more, { id: uint, at: uint }),
  )
}

const float = fc.double()
const sender = { store: uint, isCatchingUp: flag }
const few = <T>(of: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(of, { maxLength: 8 })
const configuration = fc.record({ id: uint, number: uint, members: few(uint) })
const bucket = fc.record({ index: fc.integer({ min: -(2 ** 51), max: 2 ** 51 }), weight: float })
const share = fc.record({
  weight: float,
  tokens: few(fc.record({ rank: uint, weight: float })),
  quantities: few(fc.record({ name: topic, sum: float, min: float, max: float, buckets: few(bucket) })),
})
const logState = fc.record({ topic, origin: uint, through: uint, highest: uint, floor: uint })
const range = fc.record({ origin: uint, first: uint, last: uint })
