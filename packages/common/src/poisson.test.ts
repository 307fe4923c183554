import { describe, expect, it } from 'vitest'
import { exp } from './exponential.ts'
import { poisson } from './statistics.ts'
import { Rng } from './rng.ts'

const SAMPLES = 20_000

function sample(mean: number): number[] {
  const rng = new Rng(7)
  return Array.from({ length: SAMPLES }, () => poisson(() => rng.next(), mean))
}

describe('poisson', () => {
  it.each([0.3, 2, 7, 40])('has mean and variance %d', (mean) => {
    const numbers = sample(mean)
    const average = numbers.reduce((sum, number) => sum + number, 0) / SAMPLES
    const variance = numbers.reduce((sum, number) => sum + (number - average) * (number - average), 0) / SAMPLES
    expect(Math.abs(average - mean)).toBeLessThan(4 * Math.sqrt(mean / SAMPLES))
    expect(Math.abs(variance / mean - 1)).toBeLessThan(0.06)
  })

  it('is zero with probability e^-mean', () => {
    const zeros = sample(2).filter((number) => number === 0).length / SAMPLES
    expect(Math.abs(zeros - exp(-2))).toBeLessThan(0.01)
    expect(sample(0).every((number) => number === 0)).toBe(true)
  })

  it('rejects a mean that is out of range', () => {
    for (const mean of [-1, 501, Number.NaN]) expect(() => poisson(() => 1, mean)).toThrow(RangeError)
  })
})
