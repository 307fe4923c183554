import { describe, expect, it } from 'vitest'
import { flapping } from './flapping.ts'

describe('flapping experiment', () => {
  it('measures every claim at a small scale', async () => {
    const context = { seed: 1, scale: 0.1, signal: new AbortController().signal, progress: () => {} }
    const measured = await flapping.run(context)
    expect(flapping.claims.filter((claim) => measured[claim.measure] === undefined)).toEqual([])
    expect(measured['false deaths at healthy members, SWIM']?.value).toBeGreaterThan(0)
  })
})
