import { describe, expect, it } from 'vitest'
import { BARE_VERSIONS } from '../../../../hearsay/src/protocols/membership/swim/versions.ts'
import { judge } from '../judge.ts'
import { corruptedState } from './corrupted-state.ts'
import { ToldCluster } from './told-cluster.ts'

describe('a cluster in which one bit is flipped', () => {
  const flipped = { seed: 1, nodes: 12, carrier: 'gossip', bit: 'name' } as const

  it('believes in a member that does not exist, and forgets it', () => {
    const cluster = new ToldCluster({ ...flipped, versions: [1, 4, 2, 0, 0, 0] })
    expect(cluster.tell()).toBe(1)
    expect(cluster.recovers()).toBe(true)
  })

  it('does not if gossip, and news beside probes, have checksums', () => {
    expect(new ToldCluster({ ...flipped, versions: BARE_VERSIONS }).tell()).toBe(0)
    expect(new ToldCluster({ ...flipped, carrier: 'probe', versions: BARE_VERSIONS }).tell()).toBe(0)
  })
})

describe('the experiment', () => {
  it('runs in its small form, and every claim that decides holds there already', { timeout: 120_000 }, async () => {
    const context = { seed: 5, scale: 0.01, signal: new AbortController().signal, progress: () => {} }
    const judged = judge(corruptedState, await corruptedState.run(context))
    expect(judged.filter(({ measured: { value } }) => !Number.isFinite(value))).toEqual([])
    expect(judged.filter(({ verdict }) => verdict === 'holds').length).toBe(4)
    expect(judged.filter(({ verdict }) => verdict === 'fails')).toEqual([])
  })
})
