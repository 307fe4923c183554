import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { type Message, packet } from '../../../hearsay/src/core/message.ts'
import { PLUMTREE_TAGS, REPAIR_TAGS, STAR_TAGS } from '../../../hearsay/src/core/tags.ts'
import { readPeerMessage, writePeerMessage } from './peer-wire.ts'

const uint = fc.nat({ max: Number.MAX_SAFE_INTEGER })
const bytes = fc.uint8Array({ maxLength: 200 })
const topic = fc.string({ maxLength: 40 })
const announcement = { id: uint, hops: fc.nat(50) }
const single: fc.Arbitrary<Message> = fc.oneof(
  fc.record({ tag: fc.constant(PLUMTREE_TAGS.gossip), ...announcement, payload: bytes }),
  fc.record({ tag: fc.constant(PLUMTREE_TAGS.ihave), messages: fc.array(fc.record(announcement), { maxLength: 64 }) }),
  fc.record({ tag: fc.constant(PLUMTREE_TAGS.graft), id: uint }, { requiredKeys: ['tag'] }),
  fc.constant({ tag: PLUMTREE_TAGS.prune }),
  fc.record({
    tag: fc.constant(REPAIR_TAGS.digest),
    logs: fc.array(fc.record({ topic, origin: uint, through: uint, highest: uint, floor: uint }), {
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
  fc.record({ tag: fc.constant(STAR_TAGS.request), isHub: fc.boolean() }),
  fc.constant({ tag: STAR_TAGS.response }),
  fc.constant({ tag: STAR_TAGS.detach }),
)
const message = fc.oneof(
  single,
  fc.array(single, { minLength: 2, maxLength: 9 }).map((parts) => packet(parts)),
)

describe('messages between nodes', () => {
  it('survive a JSON round trip', () => {
    fc.assert(
      fc.property(message, (sent) => {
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
    ['a missing field', { tag: PLUMTREE_TAGS.gossip, id: 1, payload: '' }],
    ['a string in place of a number', { tag: PLUMTREE_TAGS.gossip, id: '1', hops: 0, payload: '' }],
    ['a negative number', { tag: PLUMTREE_TAGS.graft, id: -1 }],
    ['bytes that are not base64', { tag: REPAIR_TAGS.publications, publications: ['%'] }],
    [
      'more items than a layer sends',
      { tag: REPAIR_TAGS.publications, publications: Array.from({ length: 257 }, () => '') },
    ],
    ['a nested packet', packet([packet([{ tag: STAR_TAGS.response }])])],
    ['an unknown tag', { tag: 1 }],
  ])('are rejected with %s', (_name, json) => {
    expect(readPeerMessage(json)).toBeUndefined()
  })

  it('can be serialized again after parsing', () => {
    const read = readPeerMessage({ tag: PLUMTREE_TAGS.gossip, id: 1, hops: 2, payload: 'AQID' }) as Message
    expect(writePeerMessage(read)).toBe('{"tag":44,"id":1,"hops":2,"payload":"AQID"}')
  })
})
