import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  decodePublication,
  encodePublication,
  hashTopic,
  hashTopicOf,
  MAX_DEPENDENCIES,
  MAX_TOPIC_BYTES,
  type Publication,
} from './publication.ts'

const number = fc.maxSafeNat()
const text = fc.string({ unit: 'grapheme', maxLength: 20 })
const publications: fc.Arbitrary<Publication> = fc
  .record({
    topic: text,
    publisher: text,
    origin: number,
    sequence: fc.integer({ min: 1, max: 2 ** 40 }),
    kept: fc.nat(100),
    after: fc.array(fc.record({ origin: number, sequence: number }), { maxLength: 9 }),
    body: fc.uint8Array({ maxLength: 200 }),
  })
  .map(({ kept, ...publication }) => ({ ...publication, floor: Math.max(0, publication.sequence - kept) }))

const PLAIN: Publication = {
  topic: 'orders',
  publisher: 'a',
  origin: 5,
  sequence: 300,
  floor: 298,
  after: [],
  body: Uint8Array.of(9),
}

describe('publication codec', () => {
  it('round-trips a publication', () => {
    fc.assert(
      fc.property(publications, (publication) => {
        expect(decodePublication(encodePublication(publication))).toEqual(publication)
      }),
    )
  })

  it('hashes the topic of an encoded publication like its name', () => {
    fc.assert(
      fc.property(publications, (publication) => {
        expect(hashTopicOf(encodePublication(publication))).toBe(hashTopic(publication.topic))
      }),
    )
    expect(hashTopic('orders')).not.toBe(hashTopic('prices'))
    expect(hashTopicOf(new Uint8Array(0))).toBe(0)
  })

  it('adds only a few bytes of overhead', () => {
    expect([...encodePublication(PLAIN)]).toEqual([1, 5, 0xac, 2, 2, 0, 6, ...Buffer.from('orders'), 1, 97, 9])
  })

  it('returns undefined for malformed input and never throws', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 64 }), (bytes) => {
        expect(() => decodePublication(bytes)).not.toThrow()
      }),
    )
    const bytes = encodePublication({ ...PLAIN, body: new Uint8Array(0) })
    for (let length = 0; length < bytes.length; length++)
      expect(decodePublication(bytes.subarray(0, length))).toBeUndefined()
    expect(decodePublication(Uint8Array.of(2, ...bytes.subarray(1)))).toBeUndefined()
  })

  it('enforces a limit on every count and length', () => {
    const after = (count: number) => Array.from({ length: count }, (_, i) => ({ origin: i, sequence: 1 }))
    expect(decodePublication(encodePublication({ ...PLAIN, after: after(MAX_DEPENDENCIES) }))?.after).toHaveLength(
      MAX_DEPENDENCIES,
    )
    expect(decodePublication(encodePublication({ ...PLAIN, after: after(MAX_DEPENDENCIES + 1) }))).toBeUndefined()
    expect(decodePublication(encodePublication({ ...PLAIN, topic: 'x'.repeat(MAX_TOPIC_BYTES + 1) }))).toBeUndefined()
    expect(decodePublication(encodePublication({ ...PLAIN, publisher: 'x'.repeat(129) }))).toBeUndefined()
    const bytes = Uint8Array.of(1, 5, 3, 4, 0, 0, 0) // the floor would be negative
    expect([decodePublication(bytes), decodePublication(bytes.with(3, 3))?.floor]).toEqual([undefined, 0])
  })
})
