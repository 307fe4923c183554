import fc from 'fast-check'
import { MsgpackWriter } from 'hearsay-common/msgpack'
import type { Message, Protocol } from 'hearsay/core'
import {
  ANNOUNCE_PROTOCOL,
  BATCH_PROTOCOL,
  ENDPOINT_PROTOCOL,
  PUBSUB_PROTOCOL,
  RUMOR_PROTOCOL,
  STEM_PROTOCOL,
} from 'hearsay-extras/unstable'
import { CLOCK_PROTOCOL, CLOCK_TAGS } from '../../packages/extras/src/clock/protocol.ts'
import { Addresses } from '../../packages/hearsay/src/codec/memberlist/addresses.ts'
import { type Envelope, envelope, readEnvelope, writeEnvelope } from '../../packages/hearsay/src/core/protocol.ts'
import { AGGREGATION_TAGS } from '../../packages/hearsay/src/features/aggregate/protocol/messages.ts'
import { AGGREGATION_PROTOCOL } from '../../packages/hearsay/src/features/aggregate/protocol/protocol.ts'
import {
  INVALIDATION_PROTOCOL,
  INVALIDATION_TAGS,
} from '../../packages/hearsay/src/features/cache/protocol/messages.ts'
import { CATALOG_PROTOCOL, CATALOG_TAGS } from '../../packages/hearsay/src/features/catalog/protocol/protocol.ts'
import { CRDT_TAGS } from '../../packages/hearsay/src/features/crdt/protocol/messages.ts'
import { CRDT_PROTOCOL } from '../../packages/hearsay/src/features/crdt/protocol/protocol.ts'
import {
  CONFIRM_PROTOCOL,
  CONFIRM_TAGS,
  digestOf,
} from '../../packages/hearsay/src/features/cross-validation/protocol.ts'
import { AUDIT_PROTOCOL, EVIDENCE_PROTOCOL } from '../../packages/hearsay/src/features/evidence/protocol/protocol.ts'
import { PARTITION_TAGS } from '../../packages/hearsay/src/features/partition/protocol/messages.ts'
import { PARTITION_PROTOCOL } from '../../packages/hearsay/src/features/partition/protocol/protocol.ts'
import { PAYLOADS_TAGS } from '../../packages/hearsay/src/features/payloads/protocol/messages.ts'
import { PAYLOADS_PROTOCOL } from '../../packages/hearsay/src/features/payloads/protocol/protocol.ts'
import { QUORUM_PROTOCOL, QUORUM_TAGS } from '../../packages/hearsay/src/features/quorum/protocol/messages.ts'
import { QUARANTINE_PROTOCOL } from '../../packages/hearsay/src/features/reputation/protocol/protocol.ts'
import { MAP_PROTOCOL, MAP_TAGS } from '../../packages/hearsay/src/features/sharded-map/protocol/requests.ts'
import {
  REPLICATION_PROTOCOL,
  REPLICATION_TAGS,
} from '../../packages/hearsay/src/features/sharded-map/protocol/protocol.ts'
import { RING_PROTOCOL, RING_TAGS } from '../../packages/hearsay/src/features/ring/protocol/protocol.ts'
import { RPC_PROTOCOL } from '../../packages/hearsay/src/features/rpc/protocol.ts'
import { STORES_TAGS } from '../../packages/hearsay/src/features/store/protocol/messages.ts'
import { STORE_PROTOCOL } from '../../packages/hearsay/src/features/store/protocol/protocol.ts'
import { STORE_TAGS } from '../../packages/hearsay/src/features/store/protocol/replica/messages.ts'
import { FLOW_PROTOCOL, FLOW_TAGS } from '../../packages/hearsay/src/features/topics/protocol/flow-control/protocol.ts'
import { TOPIC_TAGS } from '../../packages/hearsay/src/features/topics/protocol/messages.ts'
import { TOPIC_PROTOCOL } from '../../packages/hearsay/src/features/topics/protocol/protocol.ts'
import { TRACE_PROTOCOL, TRACE_TAGS } from '../../packages/hearsay/src/features/topics/protocol/tracing/protocol.ts'
import {
  HEARTBEAT_PROTOCOL,
  HEARTBEAT_TAGS,
} from '../../packages/hearsay/src/membership/detection/phi/heartbeats/protocol.ts'
import { COPIES_PROTOCOL, COPIES_TAGS } from '../../packages/hearsay/src/plugin-api/stored-copies/protocol.ts'
import { HYPARVIEW_TAGS } from '../../packages/hearsay/src/replication/overlay/protocol/hyparview/messages.ts'
import { HYPARVIEW_PROTOCOL } from '../../packages/hearsay/src/replication/overlay/protocol/hyparview/protocol.ts'
import { PLUMTREE_TAGS } from '../../packages/hearsay/src/replication/overlay/protocol/plumtree/messages.ts'
import { PLUMTREE_PROTOCOL } from '../../packages/hearsay/src/replication/overlay/protocol/plumtree/protocol.ts'
import { RENDEZVOUS_TAGS } from '../../packages/hearsay/src/replication/rendezvous/protocol/messages.ts'
import { RENDEZVOUS_PROTOCOL } from '../../packages/hearsay/src/replication/rendezvous/protocol/protocol.ts'
import { TUNNEL_PROTOCOL, TUNNEL_TAGS } from '../../packages/hearsay/src/transport/tunnel-protocol.ts'
import { CYCLON_TAGS } from '../../packages/lab/src/protocols/cyclon/messages.ts'
import { CYCLON_PROTOCOL } from '../../packages/lab/src/protocols/cyclon/protocol.ts'
import { EAGER_PUSH_PROTOCOL, EAGER_PUSH_TAGS } from '../../packages/lab/src/protocols/eager-push/protocol.ts'
import { REPAIR_TAGS } from '../../packages/lab/src/protocols/repair/messages.ts'
import { REPAIR_PROTOCOL } from '../../packages/lab/src/protocols/repair/protocol.ts'
import { SCUTTLEBUTT_TAGS } from '../../packages/lab/src/protocols/scuttlebutt/messages.ts'
import { SCUTTLEBUTT_PROTOCOL } from '../../packages/lab/src/protocols/scuttlebutt/protocol.ts'
import { STAR_PROTOCOL, STAR_TAGS } from '../../packages/lab/src/protocols/star/protocol.ts'
import { ARBITRARY_BOOK, ARBITRARY_PEERS } from './arbitrary-messages.ts'

/** The protocols of the library, the extras and the lab. */
export const BUILT_IN_PROTOCOLS: readonly Protocol[] = [
  AGGREGATION_PROTOCOL,
  ANNOUNCE_PROTOCOL,
  BATCH_PROTOCOL,
  COPIES_PROTOCOL,
  CRDT_PROTOCOL,
  ENDPOINT_PROTOCOL,
  FLOW_PROTOCOL,
  HEARTBEAT_PROTOCOL,
  HYPARVIEW_PROTOCOL,
  MAP_PROTOCOL,
  REPLICATION_PROTOCOL,
  PARTITION_PROTOCOL,
  PAYLOADS_PROTOCOL,
  PLUMTREE_PROTOCOL,
  PUBSUB_PROTOCOL,
  RENDEZVOUS_PROTOCOL,
  QUORUM_PROTOCOL,
  RING_PROTOCOL,
  RUMOR_PROTOCOL,
  STEM_PROTOCOL,
  STORE_PROTOCOL,
  TOPIC_PROTOCOL,
  TRACE_PROTOCOL,
  RPC_PROTOCOL,
  QUARANTINE_PROTOCOL,
  CONFIRM_PROTOCOL,
  CLOCK_PROTOCOL,
  TUNNEL_PROTOCOL,
  EVIDENCE_PROTOCOL,
  AUDIT_PROTOCOL,
  CATALOG_PROTOCOL,
  INVALIDATION_PROTOCOL,
  CYCLON_PROTOCOL,
  STAR_PROTOCOL,
  EAGER_PUSH_PROTOCOL,
  SCUTTLEBUTT_PROTOCOL,
  REPAIR_PROTOCOL,
]

const BY_ID = new Map(BUILT_IN_PROTOCOLS.map((protocol) => [protocol.id, protocol]))
const addresses = new Addresses(ARBITRARY_BOOK, () => 7946)

/** Encodes an envelope whose peers are in the address book of the generated messages. */
export function encodeEnvelope(message: Envelope): Uint8Array {
  const writer = new MsgpackWriter()
  writeEnvelope(writer, message, addresses)
  return writer.copy()
}

/** Decodes an envelope of a built-in protocol. @throws WireError */
export function decodeEnvelope(bytes: Uint8Array): Envelope {
  return readEnvelope(bytes, BY_ID, addresses)
}

type Tagged<M, T> = M extends { readonly tag: infer U } ? (T extends U ? M : never) : never

function of<M extends Message, T extends M['tag']>(
  protocol: Protocol<M>,
  tag: T,
  fields: { [K in keyof Tagged<M, T>]?: fc.Arbitrary<Tagged<M, T>[K]> },
): fc.Arbitrary<Envelope> {
  const messages = fc.record({ ...fields, tag: fc.constant(tag) }) as fc.Arbitrary<Message>
  return messages.map((message) => envelope(protocol, message as M))
}

/** The decoder rejects larger values, which would leave no room to increment. */
const uint = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER - 0x100000 })
const flag = fc.boolean()
const topic = fc.string({ unit: 'binary', maxLength: 20 })
const bytes = fc.uint8Array({ maxLength: 60 })
const hash = fc.uint8Array({ minLength: 32, maxLength: 32 })
const parts = fc.array(uint, { maxLength: 9 })
const peer = fc.constantFrom(...ARBITRARY_PEERS)
const float = fc.double()
const route = fc.array(peer, { maxLength: 5 })
const valueHeader = {
  name: topic,
  kind: topic,
  replica: topic,
  isSynced: flag,
  canTakeOver: flag,
  isDurable: flag,
  hasDraft: flag,
  request: uint,
}
const sender = { store: uint, status: uint }
const exchange = { ...sender, requestId: uint }
const keyRange = { from: topic, to: topic }
const few = <T>(item: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(item, { maxLength: 8 })
const bucket = fc.record({ index: fc.integer({ min: -(2 ** 51), max: 2 ** 51 }), weight: float })
const group = fc.record({ by: fc.constantFrom('zone', 'tag:role'), name: fc.constantFrom('', 'web') })
const share = fc.record({
  weight: float,
  tokens: few(fc.record({ rank: uint, weight: float })),
  quantities: few(fc.record({ name: topic, sum: float, min: float, max: float, buckets: few(bucket) })),
})
const logState = fc.record({ origin: uint, through: uint, highest: uint, floor: uint })
const range = fc.record({ origin: uint, first: uint, last: uint })
const peers = few(peer)
const row = {
  instanceId: uint,
  peer,
  beat: uint,
  isFormed: flag,
  hasMajority: flag,
  links: few(fc.record({ instanceId: uint, isReachable: flag })),
}
const data = fc.record({ round: uint, isConnected: flag, replicas: uint, unrepaired: uint, unverified: uint })
const rows = fc.record({ ...row, data })
const sightings = { from: uint, sightings: few(fc.record({ record: rows, ageMs: float })) }
const ballot = fc.record({ number: uint, digest: uint })
const viewMembers = few(fc.record({ name: topic, machine: uint, hasDisk: flag, hasExited: flag }))
const views = few(fc.record({ ring: topic, promised: ballot, accepted: ballot, members: viewMembers }))
const machine = {
  id: uint,
  name: topic,
  host: topic,
  address: topic,
  storage: uint,
  createdAt: uint,
  isWitness: flag,
}
const roster = fc.record({
  id: uint,
  number: uint,
  voters: fc.array(fc.record({ ...machine, since: uint }), { maxLength: 5 }),
  floor: uint,
  forcedFrom: uint,
  takeover: fc.record({ below: uint, survivors: few(uint), groups: few(topic) }),
  lostBelow: uint,
})
const holder = fc.record({
  instance: uint,
  machine: uint,
  round: uint,
  lengthMs: uint,
  remainingMs: float,
  hasLock: flag,
  hasExited: flag,
  isExitInTime: flag,
})
const ledger = fc.record({
  roster,
  promised: ballot,
  accepted: fc.record({ ballot, roster }),
  views,
  machines: few(fc.record({ id: uint, version: uint, presence: uint, storage: uint, isListed: flag, witness: topic })),
  holders: few(holder),
  silences: few(fc.record({ machine: uint, silentMs: uint })),
})
const quorumExchange = {
  status: fc.record({
    version: uint,
    machine: fc.record(machine),
    group: topic,
    cluster: uint,
    branch: uint,
    usedSeconds: uint,
    isOpen: flag,
    role: uint,
    unfitness: uint,
    isLeaseOnly: flag,
    hasHadLease: flag,
    isStranded: flag,
    isCopy: flag,
    awaitsSeeds: flag,
  }),
  round: uint,
  digest: uint,
}
const agedPeers = few(fc.record({ peer, age: uint }))
const digest = {
  lines: few(fc.record({ peer, instance: uint, version: uint, checksum: uint })),
  rates: fc.record({ rate: float, desiredRate: float }),
}
const deltaGroup = fc.record({
  peer,
  instance: uint,
  base: uint,
  updates: few(fc.record({ key: topic, value: bytes, version: uint })),
})
const invalidations = few(
  fc.record({ cache: topic, scope: fc.constantFrom('key', 'prefix', 'tag', 'all'), target: topic, isInRedis: flag }),
)
const catalogCursor = { owner: uint, version: uint, floor: uint, latest: uint }
const catalogEntry = fc.record({ key: topic, version: uint, value: bytes }, { requiredKeys: ['key', 'version'] })
const catalogDeltas = few(
  fc.oneof(
    fc.record({ ...catalogCursor, since: uint, entries: few(catalogEntry) }),
    fc.record({ ...catalogCursor, since: uint, entries: few(catalogEntry), signature: bytes }),
  ),
)
const invalidationBatch = { publisher: uint, sequence: uint, items: invalidations }
const detour = fc.record({ peer, isSecondHop: flag })

/** Generates every kind of message of the default plugins' protocols and of the lab's. */
export const envelopes: fc.Arbitrary<Envelope> = fc.oneof(
  of(AGGREGATION_PROTOCOL, AGGREGATION_TAGS.push, { epoch: uint, ageMs: float, id: uint, share, wantsResponse: flag }),
  of(AGGREGATION_PROTOCOL, AGGREGATION_TAGS.response, { epoch: uint, ageMs: float, id: uint, share }),
  of(AGGREGATION_PROTOCOL, AGGREGATION_TAGS.response, { epoch: uint, ageMs: float, id: uint }),
  of(AGGREGATION_PROTOCOL, AGGREGATION_TAGS.handover, { epoch: uint, ageMs: float, id: uint, share }),
  of(AGGREGATION_PROTOCOL, AGGREGATION_TAGS.handover, { epoch: uint, ageMs: float, id: uint, group, share }),
  of(PARTITION_PROTOCOL, PARTITION_TAGS.request, sightings),
  of(PARTITION_PROTOCOL, PARTITION_TAGS.response, sightings),
  of(PARTITION_PROTOCOL, PARTITION_TAGS.more, sightings),
  of(QUORUM_PROTOCOL, QUORUM_TAGS.request, quorumExchange),
  of(QUORUM_PROTOCOL, QUORUM_TAGS.request, { ...quorumExchange, state: ledger, lease: holder }),
  of(QUORUM_PROTOCOL, QUORUM_TAGS.request, { round: uint, digest: uint, lease: holder }),
  of(QUORUM_PROTOCOL, QUORUM_TAGS.answer, { ...quorumExchange, seen: uint }),
  of(QUORUM_PROTOCOL, QUORUM_TAGS.answer, {
    ...quorumExchange,
    state: ledger,
    seen: uint,
    vote: fc.record({ isDurable: flag, siblings: few(uint) }),
  }),
  of(HYPARVIEW_PROTOCOL, HYPARVIEW_TAGS.join, {}),
  of(HYPARVIEW_PROTOCOL, HYPARVIEW_TAGS.forwardJoin, { newcomer: peer, hops: uint }),
  of(HYPARVIEW_PROTOCOL, HYPARVIEW_TAGS.neighbor, { isUrgent: flag }),
  of(HYPARVIEW_PROTOCOL, HYPARVIEW_TAGS.neighborReply, { isAccepted: flag }),
  of(HYPARVIEW_PROTOCOL, HYPARVIEW_TAGS.disconnect, { isLeaving: flag }),
  of(HYPARVIEW_PROTOCOL, HYPARVIEW_TAGS.shuffle, { origin: peer, hops: uint, peers }),
  of(HYPARVIEW_PROTOCOL, HYPARVIEW_TAGS.shuffleReply, { peers }),
  of(PLUMTREE_PROTOCOL, PLUMTREE_TAGS.gossip, { id: uint, hops: fc.nat(0xffff), payload: bytes }),
  of(PLUMTREE_PROTOCOL, PLUMTREE_TAGS.ihave, {
    messages: fc.array(fc.record({ id: uint, hops: uint }), { maxLength: 9 }),
  }),
  of(PLUMTREE_PROTOCOL, PLUMTREE_TAGS.graft, { id: uint }),
  of(PLUMTREE_PROTOCOL, PLUMTREE_TAGS.graft, {}),
  of(PLUMTREE_PROTOCOL, PLUMTREE_TAGS.prune, {}),
  of(REPAIR_PROTOCOL, REPAIR_TAGS.digest, {
    isAnswer: flag,
    hasMore: flag,
    logs: fc.array(logState, { maxLength: 5 }),
  }),
  of(REPAIR_PROTOCOL, REPAIR_TAGS.request, { ranges: fc.array(range, { maxLength: 5 }) }),
  of(REPAIR_PROTOCOL, REPAIR_TAGS.publications, { publications: fc.array(bytes, { maxLength: 5 }) }),
  of(RENDEZVOUS_PROTOCOL, RENDEZVOUS_TAGS.lookup, { interest: hash, isInterested: flag }),
  of(RENDEZVOUS_PROTOCOL, RENDEZVOUS_TAGS.peers, { interest: hash, peers }),
  of(RENDEZVOUS_PROTOCOL, RENDEZVOUS_TAGS.query, { interest: hash, search: uint, round: uint, isDatagram: flag }),
  of(RENDEZVOUS_PROTOCOL, RENDEZVOUS_TAGS.answer, {
    interest: hash,
    search: uint,
    round: uint,
    isInterested: flag,
    hasState: flag,
    names: fc.array(fc.string(), { maxLength: 8 }),
  }),
  of(COPIES_PROTOCOL, COPIES_TAGS.list, { id: uint, folder: topic, isDatagram: flag }),
  of(COPIES_PROTOCOL, COPIES_TAGS.listing, {
    id: uint,
    directory: topic,
    copies: few(topic),
    open: fc.record({ copy: topic, opening: uint }),
  }),
  of(COPIES_PROTOCOL, COPIES_TAGS.read, {
    id: uint,
    folder: topic,
    copy: topic,
    from: topic,
    known: fc.record({ to: topic, hash }),
  }),
  of(COPIES_PROTOCOL, COPIES_TAGS.page, {
    id: uint,
    revision: hash,
    rows: few(fc.record({ key: topic, value: bytes })),
    next: topic,
    unsaved: few(bytes),
    hasGap: flag,
  }),
  of(COPIES_PROTOCOL, COPIES_TAGS.refusal, { id: uint, reason: uint, problem: topic }),
  of(PAYLOADS_PROTOCOL, PAYLOADS_TAGS.request, { id: hash }),
  of(PAYLOADS_PROTOCOL, PAYLOADS_TAGS.manifest, { bytes }),
  of(PAYLOADS_PROTOCOL, PAYLOADS_TAGS.have, { id: hash, first: uint, bits: bytes, wantsReply: flag }),
  of(PAYLOADS_PROTOCOL, PAYLOADS_TAGS.received, { id: hash, parts }),
  of(PAYLOADS_PROTOCOL, PAYLOADS_TAGS.want, { id: hash, parts }),
  of(PAYLOADS_PROTOCOL, PAYLOADS_TAGS.part, { id: hash, part: uint, bytes }),
  of(PAYLOADS_PROTOCOL, PAYLOADS_TAGS.end, { id: hash }),
  of(TRACE_PROTOCOL, TRACE_TAGS.request, { number: uint, origin: uint, sequence: uint }),
  of(TRACE_PROTOCOL, TRACE_TAGS.response, {
    number: uint,
    arrival: fc.record({ agoUs: uint, from: peer, duplicates: uint, hops: uint }),
  }),
  of(TRACE_PROTOCOL, TRACE_TAGS.response, {
    number: uint,
    arrival: fc.record({ agoUs: uint, from: peer, duplicates: uint }),
  }),
  of(TRACE_PROTOCOL, TRACE_TAGS.response, { number: uint }),
  of(TOPIC_PROTOCOL, TOPIC_TAGS.hello, {
    publisher: uint,
    version: uint,
    topics: parts,
    known: uint,
    isResponse: flag,
    clock: uint,
  }),
  of(TOPIC_PROTOCOL, TOPIC_TAGS.subscriptions, {
    publisher: uint,
    hello: uint,
    base: uint,
    version: uint,
    isSnapshot: flag,
    added: few(topic),
    removed: few(topic),
  }),
  of(TOPIC_PROTOCOL, TOPIC_TAGS.data, {
    publisher: uint,
    topic,
    isBestEffort: flag,
    hops: uint,
    ageMs: uint,
    forward: few(peer),
    first: uint,
    count: uint,
    after: few(fc.record({ publisher: uint, sequence: uint, receivedAt: uint })),
    payloads: bytes,
  }),
  of(TOPIC_PROTOCOL, TOPIC_TAGS.data, {
    publisher: uint,
    topic,
    isBestEffort: flag,
    hops: uint,
    ageMs: uint,
    forward: few(peer),
    first: uint,
    count: uint,
    after: fc.constant([]),
    payloads: bytes,
    sentAt: uint,
    signature: bytes,
  }),
  of(TOPIC_PROTOCOL, TOPIC_TAGS.tracedData, {
    publisher: uint,
    topic,
    isBestEffort: flag,
    hops: uint,
    ageMs: uint,
    forward: few(peer),
    first: uint,
    count: uint,
    after: fc.constant([]),
    payloads: bytes,
    traces: few(fc.record({ sequence: uint, context: topic })),
  }),
  of(TOPIC_PROTOCOL, TOPIC_TAGS.ack, {
    publisher: uint,
    streams: few(fc.record({ topic, sequence: uint, received: uint })),
  }),
  of(TOPIC_PROTOCOL, TOPIC_TAGS.status, {
    publisher: uint,
    name: topic,
    topic,
    head: uint,
    first: uint,
    clock: uint,
    isResponse: flag,
    start: uint,
    isStartLost: flag,
    isPartial: flag,
  }),
  of(TOPIC_PROTOCOL, TOPIC_TAGS.request, { publisher: uint, topic, range: fc.record({ first: uint, last: uint }) }),
  of(TOPIC_PROTOCOL, TOPIC_TAGS.departures, {
    kind: fc.constantFrom('rumor', 'pull', 'complete', 'truncated'),
    departures: few(
      fc.record({ publisher: uint, name: topic, idleMs: uint, observation: uint, isExact: flag, isFinal: flag }),
    ),
  }),
  of(CLOCK_PROTOCOL, CLOCK_TAGS.request, { sentAt: float }),
  of(CLOCK_PROTOCOL, CLOCK_TAGS.response, {
    sentAt: float,
    heldMs: float,
    timeMs: float,
    readings: few(fc.record({ key: uint, timeMs: float, errorMs: float, ageMs: float })),
  }),
  of(TUNNEL_PROTOCOL, TUNNEL_TAGS.probe, { route, nonce: uint, round: uint }),
  of(TUNNEL_PROTOCOL, TUNNEL_TAGS.reply, { route, nonce: uint, round: uint }),
  of(TUNNEL_PROTOCOL, TUNNEL_TAGS.segment, {
    route,
    token: uint,
    epoch: uint,
    offset: uint,
    ack: uint,
    isFirst: flag,
    isLast: flag,
    bytes,
  }),
  of(TUNNEL_PROTOCOL, TUNNEL_TAGS.reset, { route, token: uint }),
  of(QUARANTINE_PROTOCOL, 0, { isQuarantined: flag }),
  of(CONFIRM_PROTOCOL, CONFIRM_TAGS.ask, { topic, subjects: few(bytes.map(digestOf)) }),
  of(CONFIRM_PROTOCOL, CONFIRM_TAGS.answer, {
    answers: few(
      fc.record({ subject: bytes.map(digestOf), digest: bytes.map(digestOf) }, { requiredKeys: ['subject'] }),
    ),
  }),
  ...[EVIDENCE_PROTOCOL, AUDIT_PROTOCOL].flatMap((protocol) => [
    of(protocol, 0, { ids: few(topic) }),
    of(protocol, 1, { ids: few(topic) }),
    of(protocol, 2, { items: few(bytes) }),
  ]),
  of(FLOW_PROTOCOL, FLOW_TAGS.pause, { topic, forMs: uint }),
  of(CRDT_PROTOCOL, CRDT_TAGS.digest, { ...valueHeader, hash: uint, isQuery: flag, isReply: flag }),
  of(CRDT_PROTOCOL, CRDT_TAGS.status, { ...valueHeader, hasMerged: flag, isEqual: flag }),
  of(CRDT_PROTOCOL, CRDT_TAGS.summary, { ...valueHeader, hash: uint, isReply: flag, bytes }),
  of(CRDT_PROTOCOL, CRDT_TAGS.delta, { ...valueHeader, hash: uint, respondsTo: uint, isReply: flag, bytes }),
  of(CRDT_PROTOCOL, CRDT_TAGS.notOpen, { name: topic, request: uint }),
  of(STORE_PROTOCOL, STORE_TAGS.push, { ...exchange, forwarding: uint, records: few(bytes) }),
  of(STORE_PROTOCOL, STORE_TAGS.pushAck, { ...exchange, isStored: flag }),
  of(STORE_PROTOCOL, STORE_TAGS.summarize, { ...exchange, ranges: few(fc.record(keyRange)), wantsHistory: flag }),
  of(STORE_PROTOCOL, STORE_TAGS.summary, {
    ...exchange,
    fingerprints: few(fc.record({ count: uint, sum: uint })),
    history: fc.record({ settled: bytes, recent: bytes, wallMs: uint, partialUntilMs: uint }),
  }),
  of(STORE_PROTOCOL, STORE_TAGS.fetch, { ...exchange, ranges: few(fc.record({ ...keyRange, ids: few(uint) })) }),
  of(STORE_PROTOCOL, STORE_TAGS.page, { ...exchange, records: few(bytes), missingIds: few(uint), endKey: topic }),
  of(STORE_PROTOCOL, STORE_TAGS.pull, exchange),
  of(STORE_PROTOCOL, STORE_TAGS.pulled, { ...exchange, isStored: flag }),
  of(STORE_PROTOCOL, STORE_TAGS.obsolete, { ...sender, keys: few(fc.record({ key: topic, id: uint })) }),
  of(STORE_PROTOCOL, STORE_TAGS.unavailable, exchange),
  of(STORE_PROTOCOL, STORES_TAGS.hello, { ...sender, wantsReply: flag, settings: few(topic), peers }),
  of(STORE_PROTOCOL, STORES_TAGS.closed, { store: uint }),
  of(INVALIDATION_PROTOCOL, INVALIDATION_TAGS.push, { id: uint, batch: fc.record(invalidationBatch), forward: peers }),
  of(INVALIDATION_PROTOCOL, INVALIDATION_TAGS.push, {
    id: uint,
    batch: fc.record({ ...invalidationBatch, finalEpoch: uint, finalView: uint, stopped: uint }),
    forward: peers,
  }),
  of(INVALIDATION_PROTOCOL, INVALIDATION_TAGS.ack, { id: uint, reached: peers }),
  of(INVALIDATION_PROTOCOL, INVALIDATION_TAGS.report, { id: uint, epoch: uint, isEstablished: flag, detour }),
  of(INVALIDATION_PROTOCOL, INVALIDATION_TAGS.report, {
    id: uint,
    epoch: uint,
    isEstablished: flag,
    settled: fc.record({ coordinator: uint, view: uint, at: uint, isInDoubt: flag }),
  }),
  of(INVALIDATION_PROTOCOL, INVALIDATION_TAGS.reply, {
    id: uint,
    coordinator: uint,
    clock: uint,
    isEstablished: flag,
    detour,
  }),
  of(INVALIDATION_PROTOCOL, INVALIDATION_TAGS.reply, {
    id: uint,
    coordinator: uint,
    clock: uint,
    isEstablished: flag,
    watermark: fc.record({ epoch: uint, ageMs: uint }),
  }),
  of(RING_PROTOCOL, RING_TAGS.status, {
    ring: topic,
    isOpen: flag,
    version: uint,
    weight: float,
    seen: uint,
    held: few(uint),
    wantsReply: flag,
    isBusy: flag,
    cluster: uint,
    claims: few(fc.record({ shard: uint, generation: uint })),
    members: few(fc.record({ instance: uint, version: uint })),
    digest: uint,
    left: few(uint),
  }),
  of(CATALOG_PROTOCOL, CATALOG_TAGS.push, { deltas: catalogDeltas }),
  of(CATALOG_PROTOCOL, CATALOG_TAGS.checksums, { sums: few(uint), isReply: flag }),
  of(CATALOG_PROTOCOL, CATALOG_TAGS.pull, { cursors: few(fc.record(catalogCursor)), isFirstSync: flag }),
  of(CATALOG_PROTOCOL, CATALOG_TAGS.response, { deltas: catalogDeltas, remaining: few(uint), isFirstSync: flag }),
  of(RING_PROTOCOL, RING_TAGS.load, { ring: topic, load: float }),
  of(REPLICATION_PROTOCOL, REPLICATION_TAGS.batch, {
    ring: topic,
    header: fc.record({
      from: uint,
      to: uint,
      kind: uint,
      sequence: uint,
      received: uint,
      stored: uint,
      committed: uint,
    }),
    time: uint,
    isFull: flag,
    hasDiskFailed: flag,
    records: bytes,
  }),
  ...[RING_TAGS.ping, RING_TAGS.pong, RING_TAGS.unreachable].map((tag) => of(RING_PROTOCOL, tag, {})),
  of(MAP_PROTOCOL, MAP_TAGS.exchange, { map: topic, items: bytes }),
  of(HEARTBEAT_PROTOCOL, HEARTBEAT_TAGS.heartbeat, { instanceId: uint, sequence: uint }),
  of(CYCLON_PROTOCOL, CYCLON_TAGS.join, {}),
  of(CYCLON_PROTOCOL, CYCLON_TAGS.walk, { newcomer: peer, hops: uint }),
  of(CYCLON_PROTOCOL, CYCLON_TAGS.place, { peers: agedPeers }),
  of(CYCLON_PROTOCOL, CYCLON_TAGS.shuffle, { peers: agedPeers }),
  of(CYCLON_PROTOCOL, CYCLON_TAGS.shuffleReply, { peers: agedPeers }),
  of(STAR_PROTOCOL, STAR_TAGS.request, { isHub: flag }),
  of(STAR_PROTOCOL, STAR_TAGS.response, {}),
  of(STAR_PROTOCOL, STAR_TAGS.detach, {}),
  of(EAGER_PUSH_PROTOCOL, EAGER_PUSH_TAGS.gossip, { id: uint, hops: uint, payload: bytes }),
  of(SCUTTLEBUTT_PROTOCOL, SCUTTLEBUTT_TAGS.digest, digest),
  of(SCUTTLEBUTT_PROTOCOL, SCUTTLEBUTT_TAGS.digestReply, digest),
  of(SCUTTLEBUTT_PROTOCOL, SCUTTLEBUTT_TAGS.deltas, { groups: few(deltaGroup), gain: float }),
)
