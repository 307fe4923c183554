import fc from 'fast-check'
import type { WireOptions } from '../../packages/hearsay/src/codec/index.ts'
import { AddressBook } from '../../packages/hearsay/src/core/address-book.ts'
import type { Message, PeerId } from '../../packages/hearsay/src/core/index.ts'
import { type QueryFilter, SERF_TAGS } from '../../packages/hearsay/src/membership/serf/messages.ts'
import { MEMBER_STATES, type MemberRecord, SWIM_TAGS } from '../../packages/hearsay/src/membership/swim/messages.ts'

/** The address book of all generated messages: 40 peers, half of them IPv6. */
export const ARBITRARY_BOOK: AddressBook = new AddressBook()

/** Returns codec options that use this address book. */
export function optionsWith(more: Partial<WireOptions> = {}): WireOptions {
  return { book: ARBITRARY_BOOK, bindPort: () => 7946, ...more }
}

/** The peers in the address book. */
export const ARBITRARY_PEERS: readonly PeerId[] = Array.from({ length: 40 }, (_, i) => {
  const ip = i % 2 === 0 ? Uint8Array.of(10, 0, 0, i) : Uint8Array.of(0xfd, ...new Array<number>(14).fill(0), i)
  const peer = ARBITRARY_BOOK.intern(ip, 1 + i * 1600)
  ARBITRARY_BOOK.pin(peer)
  return peer
})

const u32 = fc.nat(0xffffffff)
const peer = fc.constantFrom(...ARBITRARY_PEERS)
const name = fc.string({ unit: 'binary', maxLength: 40 })
const bytes = fc.uint8Array({ maxLength: 80 })
const ltime = fc.maxSafeNat()
const versions = fc.oneof(fc.constant([]), fc.array(fc.nat(255), { minLength: 6, maxLength: 6 }))
const sourceNode = fc.option(fc.string({ minLength: 1, maxLength: 10 }), { nil: undefined })
const source = fc.option(peer, { nil: undefined })
const ping = { sequence: u32, node: name, source, sourceNode }
const accusation = { incarnation: u32, node: name, from: name }

function message<T extends object>(tag: number, fields: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<Message> {
  return fc.record({ ...fields, tag: fc.constant(tag) })
}

/** Generates SWIM datagram messages. */
export const swimDatagrams: fc.Arbitrary<Message> = fc.oneof(
  message(SWIM_TAGS.ping, ping),
  message(SWIM_TAGS.indirectPing, { ...ping, target: peer, nack: fc.boolean() }),
  message(SWIM_TAGS.ack, { sequence: u32, payload: bytes }),
  message(SWIM_TAGS.nack, { sequence: u32 }),
  message(SWIM_TAGS.suspect, accusation),
  message(SWIM_TAGS.dead, accusation),
  message(SWIM_TAGS.alive, { incarnation: u32, node: name, peer, meta: bytes, versions }),
)

const filter: fc.Arbitrary<QueryFilter> = fc.oneof(
  fc.record({ kind: fc.constant('nodes' as const), nodes: fc.array(name, { maxLength: 4 }) }),
  fc.record({ kind: fc.constant('tag' as const), tag: name, expression: name }),
)

/** Generates query responses. */
export const queryResponses: fc.Arbitrary<Message> = message(SERF_TAGS.queryResponse, {
  ltime,
  id: u32,
  from: name,
  flags: u32,
  payload: bytes,
})

/** Generates Serf messages as their sender creates them, without cached wire bytes. */
export const serfDatagrams: fc.Arbitrary<Message> = fc.oneof(
  message(SERF_TAGS.joinIntent, { ltime, node: name }),
  message(SERF_TAGS.leaveIntent, { ltime, node: name, prune: fc.boolean() }),
  message(SERF_TAGS.userEvent, { ltime, name, payload: bytes, coalesce: fc.boolean() }),
  message(SERF_TAGS.query, {
    ltime,
    id: u32,
    source,
    sourceNode: name,
    filters: fc.array(filter, { maxLength: 4 }),
    flags: u32,
    relayFactor: fc.nat(255),
    timeoutMs: fc.nat(0xffffffff),
    name,
    payload: bytes,
  }),
  queryResponses,
)

/** Generates user data from an application other than Serf. */
export const foreignDatagrams: fc.Arbitrary<Message> = message(SWIM_TAGS.userData, {
  payload: bytes.map((payload) => Uint8Array.of(200, ...payload)),
})

const member: fc.Arbitrary<MemberRecord> = fc.record({
  node: name,
  peer,
  meta: bytes,
  incarnation: u32,
  state: fc.constantFrom(...MEMBER_STATES),
  versions,
})

const slot = fc.record({ ltime, events: fc.array(fc.record({ name, payload: bytes }), { maxLength: 4 }) })

/** Generates Serf's push-pull state. */
export const serfStates: fc.Arbitrary<Message> = message(SERF_TAGS.state, {
  ltime,
  statusLtimes: fc.dictionary(name, ltime).map((times) => new Map(Object.entries(times))),
  leftMembers: fc.array(name, { maxLength: 20 }),
  eventLtime: ltime,
  events: fc.array(fc.option(slot, { nil: undefined }), { maxLength: 20 }),
  queryLtime: ltime,
})

const foreignStates = message(SWIM_TAGS.foreignState, { payload: bytes.map((payload) => Uint8Array.of(9, ...payload)) })
const table = {
  join: fc.boolean(),
  members: fc.array(member, { maxLength: 20 }),
  state: fc.option(fc.oneof(serfStates, foreignStates), { nil: undefined }),
}

/** Generates stream requests. */
export const streamRequests: fc.Arbitrary<Message> = fc.oneof(
  message(SWIM_TAGS.pushPull, table),
  message(SWIM_TAGS.streamPing, ping),
  foreignDatagrams,
)

/** Generates stream responses. */
export const streamResponses: fc.Arbitrary<Message> = fc.oneof(
  message(SWIM_TAGS.pushPullReply, table),
  message(SWIM_TAGS.streamAck, { sequence: u32 }),
  message(SWIM_TAGS.refusal, { reason: name }),
)
