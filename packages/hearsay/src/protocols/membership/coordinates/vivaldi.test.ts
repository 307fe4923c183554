import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { checkCoordinates } from '../../../../../../test/vectors/check-coordinate-vectors.ts'
import { Rng } from '../../../base/rng.ts'
import { type Coordinate, distance, isSound, origin } from './coordinate.ts'
import { LatencyFilter } from './latency-filter.ts'
import { Vivaldi } from './vivaldi.ts'

function node(seed: number): Vivaldi {
  const rng = new Rng(seed)
  return new Vivaldi(() => rng.next())
}

/** Anything that is let in. */
const seconds = fc.double({ min: -1000, max: 1000, noNaN: true })
const coordinate: fc.Arbitrary<Coordinate> = fc.record({
  vec: fc.array(seconds, { minLength: 8, maxLength: 8 }),
  height: seconds,
  adjustment: seconds,
  error: fc.double({ min: 0, max: 1000, noNaN: true }),
})

describe('the update rule', () => {
  it('gives what Serf gives, number by number', () => {
    const { checked, failures } = checkCoordinates()
    expect(failures).toEqual([])
    expect(checked).toBe(60)
  })

  it('brings nodes that begin at one place as far from each other as they are', () => {
    const [a, b] = [node(1), node(2)]
    for (let i = 0; i < 200; i++) {
      a.update(b.coordinate, 0.08)
      b.update(a.coordinate, 0.08)
    }
    expect(distance(a.coordinate, b.coordinate)).toBeCloseTo(0.08, 3)
    expect(a.coordinate.error).toBeLessThan(0.05)
  })

  it('never ends where others could not use it, whatever they say of themselves', () => {
    const measured = fc.tuple(coordinate, fc.double({ min: 0, max: 10, noNaN: true }))
    const property = fc.property(fc.array(measured, { maxLength: 40 }), (measurements) => {
      const vivaldi = node(3)
      for (const [other, rtt] of measurements) vivaldi.update(other, rtt)
      expect(isSound(vivaldi.coordinate)).toBe(true)
    })
    fc.assert(property, { numRuns: 300 })
  })

  it('begins anew when it was flung too far', () => {
    const vivaldi = node(4)
    const lifted = { ...origin(), vec: [2e-6, 0, 0, 0, 0, 0, 0, 0], height: 1000, adjustment: -1000, error: 0 }
    vivaldi.update(lifted, 10)
    expect(vivaldi.coordinate).toEqual(origin())
  })
})

describe('a coordinate', () => {
  it('is unsound with another number of dimensions, with what is no number, and too far off', () => {
    const good = origin()
    expect(isSound(good)).toBe(true)
    expect(isSound(origin(7))).toBe(false)
    const vec = [0, 0, 0, Number.NaN, 0, 0, 0, 0]
    for (const bad of [{ vec }, { height: Number.POSITIVE_INFINITY }, { adjustment: 1001 }, { error: -0.1 }]) {
      expect(isSound({ ...good, ...bad })).toBe(false)
    }
  })
})

describe('the filter of round trips', () => {
  it('gives the median of the last three to the same member, of two the greater', () => {
    const filter = new LatencyFilter()
    expect([5, 1, 9, 2, 2].map((rtt) => filter.filter('a', rtt))).toEqual([5, 5, 5, 2, 2])
    expect(filter.filter('b', 7)).toBe(7)
    filter.forget('a')
    expect(filter.filter('a', 30)).toBe(30)
  })
})
