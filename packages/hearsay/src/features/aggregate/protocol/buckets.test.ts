import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { bucketIndex, bucketMidpoint, MAX_INDEX, quantileOf } from './buckets.ts'

const WITHIN = 0.0434

describe('a bucket', () => {
  it('has a midpoint within 4.4% of each of its values', () => {
    const size = fc.double({ min: 1e-9, max: 1e15, noNaN: true })
    fc.assert(
      fc.property(size, fc.constantFrom(1, -1), (magnitude, sign) => {
        const value = sign * magnitude
        expect(Math.abs(bucketMidpoint(bucketIndex(value)) / value - 1)).toBeLessThan(WITHIN)
      }),
    )
  })

  it('has index 0 for values near zero and the highest index for oversized values', () => {
    expect([0, 1e-10, -1e-300].map((value) => Math.abs(bucketIndex(value)))).toEqual([0, 0, 0])
    expect([1e200, -Number.MAX_VALUE].map(bucketIndex)).toEqual([MAX_INDEX, -MAX_INDEX])
  })
})

describe('a quantile', () => {
  it('is the midpoint of its bucket, regardless of bucket order', () => {
    const buckets = [5, -20, 100, 0].map((value, i) => ({
      index: bucketIndex(value),
      weight: [4, 1, 1, 2][i] as number,
    }))
    const expected = [-20, -20, 0, 0, 5, 5, 100]
    for (const [i, share] of [0, 0.12, 0.13, 0.37, 0.38, 0.87, 0.88].entries()) {
      const value = expected[i] as number
      expect(Math.abs(quantileOf(buckets, share) - value)).toBeLessThanOrEqual(WITHIN * Math.abs(value))
    }
  })
})
