import { describe, expect, it } from 'vitest'
import { judge } from '../judge.ts'
import { endpointGossip } from './endpoint-gossip.ts'

describe('endpoint-gossip experiment', () => {
  it('runs at a small scale, where its main claims already pass', { timeout: 120_000 }, async () => {
    const context = { seed: 5, scale: 0.02, signal: new AbortController().signal, progress: () => {} }
    const judged = judge(endpointGossip, await endpointGossip.run(context))
    expect(judged.filter(({ measured: { value } }) => !Number.isFinite(value))).toEqual([])
    const passing = judged.filter(({ isInBand }) => isInBand).map(({ claim }) => claim.id)
    expect(passing).toEqual(expect.arrayContaining(['messages', 'one-cluster', 'no-false-conviction']))
  })
})
