import { describe, expect, it } from 'vitest'
import { BARE_VERSIONS } from '../../../../hearsay/src/membership/swim/versions.ts'
import { evaluateClaims } from '../evaluate-claims.ts'
import { corruptedState } from './corrupted-state.ts'
import { BitFlipCluster } from './bit-flip-cluster.ts'

describe('BitFlipCluster', () => {
  const flipped = { seed: 1, nodes: 12, carrier: 'gossip', bit: 'name' } as const

  it('adds a nonexistent member without checksums, and later removes it', () => {
    const cluster = new BitFlipCluster({ ...flipped, versions: [1, 4, 2, 0, 0, 0] })
    expect(cluster.publishUpdate()).toBe(1)
    expect(cluster.recovers()).toBe(true)
  })

  it('stays correct when gossip and piggybacked updates have checksums', () => {
    expect(new BitFlipCluster({ ...flipped, versions: BARE_VERSIONS }).publishUpdate()).toBe(0)
    expect(new BitFlipCluster({ ...flipped, carrier: 'probe', versions: BARE_VERSIONS }).publishUpdate()).toBe(0)
  })
})

describe('corrupted-state experiment', () => {
  it('runs at a small scale, where every deciding claim already passes', { timeout: 120_000 }, async () => {
    const context = { seed: 5, scale: 0.01, signal: new AbortController().signal, progress: () => {} }
    const evaluated = evaluateClaims(corruptedState, await corruptedState.run(context))
    expect(evaluated.filter(({ measured: { value } }) => !Number.isFinite(value))).toEqual([])
    expect(evaluated.filter(({ verdict }) => verdict === 'passes').length).toBe(4)
    expect(evaluated.filter(({ verdict }) => verdict === 'fails')).toEqual([])
  })
})
