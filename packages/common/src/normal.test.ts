import { describe, expect, it } from 'vitest'
import { normal } from './statistics.ts'
import { Rng } from './rng.ts'

describe('normal', () => {
  it('has the mean, variance and tails of a standard normal distribution', () => {
    const rng = new Rng(1)
    const samples = Array.from({ length: 200_000 }, () => normal(() => rng.next()))
    const mean = samples.reduce((sum, z) => sum + z, 0) / samples.length
    const variance = samples.reduce((sum, z) => sum + z * z, 0) / samples.length
    const beyondTwo = samples.filter((z) => Math.abs(z) > 2).length / samples.length
    expect(Math.abs(mean)).toBeLessThan(5 / Math.sqrt(samples.length))
    expect(Math.abs(variance - 1)).toBeLessThan(5 * Math.sqrt(2 / samples.length))
    expect(Math.abs(beyondTwo - 0.0455)).toBeLessThan(0.0025)
  })
})
