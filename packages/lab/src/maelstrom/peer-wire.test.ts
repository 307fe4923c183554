import fc from 'fast-check'
import type { Protocol } from 'hearsay/core'
import { describe, expect, it } from 'vitest'
import { type Message, packet } from '../../../hearsay/src/core/message.ts'
import { envelope } from '../../../hearsay/src/core/protocol.ts'
import { PLUMTREE_TAGS } from '../../../hearsay/src/replication/overlay/protocol/plumtree/messages.ts'
import { PLUMTREE_PROTOCOL } from '../../../hearsay/src/replication/overlay/protocol/plumtree/protocol.ts'
import { REPAIR_TAGS } from '../protocols/repair/messages.ts'
import { REPAIR_PROTOCOL } from '../protocols/repair/protocol.ts'
import { STAR_PROTOCOL, STAR_TAGS } from '../protocols/star/protocol.ts'
import { readPeerMessage, writePeerMessage } from './peer-wire.ts'

const uint = fc.nat({ max: Number.MAX_SAFE_INTEGER })
const bytes = fc.uint8Array({ maxLength: 200 })
const announcement = { id: uint, hops: fc.nat(50) }
const plumtree = fc.oneof(
  fc.record({ tag: fc.constant(PLUMTREE_TAGS.gossip), ...announcement, payload: bytes }),
  fc.record({ tag: fc.constant(PLUMTREE_TAGS.ihave), messages: fc.array(fc.record(announcement), { maxLength: 64 }) }),
  fc.record({ tag: fc.constant(PLUMTREE_TAGS.graft), id: uint }, { requiredKeys: ['tag'] }),
  fc.constant({ tag: PLUMTREE_TAGS.prune }),
)
const repair = fc.oneof(
  fc.record({
    tag: fc.constant(REPAIR_TAGS.digest),
    logs: fc.array(fc.record({ origin: uint, through: uint, highest: uint, floor: uint }), {
      maxLength: 9,
    }),
    isAnswer: fc.boolean(),
    hasMore: fc.boolean(),
  }),
  fc.record({
    tag: fc.constant(REPAIR_TAGS.request),
    ranges: fc.array(fc.record({ origin: uint, first: uint, last: uint }), { maxLength: 9 }),
  }),
  fc.record({ tag: fc.constant(REPAIR_TAGS.publications), publications: fc.array(bytes, { maxLength: 9 }) }),
)
const star = fc.oneof(
  fc.record({ tag: fc.constant(STAR_TAGS.request), isHub: fc.boolean() }),
  fc.constant({ tag: STAR_TAGS.response }),
  fc.constant({ tag: STAR_TAGS.detach }),
)
const single = fc.oneof(
  plumtree.map((message) => envelope<Message>(PLUMTREE_PROTOCOL as Protocol, message)),
  repair.map((message) => envelope<Message>(REPAIR_PROTOCOL as Protocol, message)),
  star.map((message) => envelope<Message>(STAR_PROTOCOL as Protocol, message)),
)
const anyMessage = fc.oneof(
  single,
  fc.array(single, { minLength: 2, maxLength: 9 }).map((parts) => packet(parts)),
)

describe('messages between nodes', () => {
  it('survive a JSON round trip', () => {
    fc.assert(
      fc.property(anyMessage, (sent) => {
        expect(readPeerMessage(JSON.parse(writePeerMessage(sent)))).toEqual(sent)
      }),
    )
  })

  it('are not parsed from arbitrary JSON, and parsing never throws', () => {
    fc.assert(
      fc.property(fc.jsonValue(), (json) => {
        expect(readPeerMessage(json)).toBeUndefined()
      }),
    )
  })

  it.each([
    ['a missing field', { protocol: 'tree', message: { tag: PLUMTREE_TAGS.gossip, id: 1, payload: '' } }],
    [
      'a string in place of a number',
      { protocol: 'tree', message: { tag: PLUMTREE_TAGS.gossip, id: '1', hops: 0, payload: '' } },
    ],
    ['a negative number', { protocol: 'tree', message: { tag: PLUMTREE_TAGS.graft, id: -1 } }],
    [
      'bytes that are not base64',
      { protocol: 'repair', message: { tag: REPAIR_TAGS.publications, publications: ['%'] } },
    ],
    [
      'more items than a layer sends',
      {
        protocol: 'repair',
        message: { tag: REPAIR_TAGS.publications, publications: Array.from({ length: 257 }, () => '') },
      },
    ],
    [
      'a nested packet',
      {
        ...packet([]),
        parts: [{ ...packet([]), parts: [{ protocol: 'star', message: { tag: STAR_TAGS.response } }] }],
      },
    ],
    ['an unknown tag', { protocol: 'star', message: { tag: 9 } }],
    ['an unknown protocol', { protocol: 'rumor', message: { tag: 0 } }],
  ])('are rejected with %s', (_name, json) => {
    expect(readPeerMessage(json)).toBeUndefined()
  })

  it('can be serialized again after parsing', () => {
    const read = readPeerMessage({
      protocol: 'tree',
      message: { tag: PLUMTREE_TAGS.gossip, id: 1, hops: 2, payload: 'AQID' },
    }) as Message
    expect(writePeerMessage(read)).toBe('{"protocol":"tree","message":{"tag":0,"id":1,"hops":2,"payload":"AQID"}}')
  })
})
