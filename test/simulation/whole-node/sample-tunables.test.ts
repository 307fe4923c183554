import { describe, expect, it } from 'vitest'
import type { Tunables } from '../../../packages/lab/src/sim/shrink.ts'
import { sampleTunables, type TunableChoices } from './sample-tunables.ts'

const CHOICES: TunableChoices = { buffer: [1, 8], lag: [20], order: [{ probability: 1 }], isEager: [false] }

function sampled(choices: TunableChoices, seeds = 2000): Tunables[] {
  return Array.from({ length: seeds }, (_, seed) => sampleTunables(seed, choices))
}

describe('tunables', () => {
  it('are each overridden in a quarter of the runs, with every listed value', () => {
    const runs = sampled(CHOICES)
    for (const name of Object.keys(CHOICES)) {
      expect(runs.filter((tunables) => name in tunables).length / runs.length).toBeCloseTo(0.25, 1)
    }
    expect(new Set(runs.map(({ buffer }) => buffer))).toEqual(new Set([undefined, 1, 8]))
    expect(Object.keys(sampleTunables(1, CHOICES, 1))).toEqual(Object.keys(CHOICES))
    expect(sampleTunables(1, CHOICES, 0)).toEqual({})
  })

  it('depend only on the seed and their own name', () => {
    const { lag: _, ...fewer } = CHOICES
    const without = sampled(CHOICES).map(({ lag: __, ...tunables }) => tunables)
    expect(sampled(fewer)).toEqual(without)
    expect(new Set(sampled(CHOICES).map((tunables) => JSON.stringify(tunables))).size).toBeGreaterThan(20)
  })
})
