import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { decodePublication, encodePublication, type Publication } from './publication.ts'

const publications: fc.Arbitrary<Publication> = fc
  .record({
    origin: fc.maxSafeNat(),
    sequence: fc.integer({ min: 1, max: 2 ** 40 }),
    kept: fc.nat(100),
    body: fc.uint8Array({ maxLength: 200 }),
  })
  .map(({ kept, ...publication }) => ({ ...publication, floor: Math.max(1, publication.sequence - kept) }))

const PLAIN: Publication = { origin: 5, sequence: 300, floor: 298, body: Uint8Array.of(9) }

describe('publication codec', () => {
  it('round-trips a publication', () => {
    fc.assert(
      fc.property(publications, (publication) => {
        expect(decodePublication(encodePublication(publication))).toEqual(publication)
      }),
    )
  })

  it('adds only a few bytes of overhead', () => {
    expect([...encodePublication(PLAIN)]).toEqual([5, 0xac, 2, 2, 9])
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
  })

  it('rejects a floor below 1', () => {
    expect(decodePublication(Uint8Array.of(5, 3, 3))).toBeUndefined()
    expect(decodePublication(Uint8Array.of(5, 3, 2))?.floor).toBe(1)
  })
})
