import { describe, expect, it } from 'vitest'
import { Rng } from '../../../../hearsay/src/base/rng.ts'
import { judge } from '../judge.ts'
import { codedOverhead } from './coded-overhead.ts'
import { isDecodable } from './fixed-table.ts'
import { reconcileExperiments } from './index.ts'
import { repairByLeaves } from './leaf-repair.ts'
import { Replicas } from './replicas.ts'
import { trieBytes } from './trie-bytes.ts'

describe('what the experiments are made of', () => {
  it('one item that differs takes one coded symbol', () => {
    expect(codedOverhead(1, 5)).toBe(1)
    expect(codedOverhead(300, 5)).toBeGreaterThan(1.1)
  })

  it('a table of fixed size gives up one symbol, and never two that share all cells', () => {
    const random = new Rng(1)
    const decodes = (symbols: number, part: number): boolean =>
      isDecodable({ symbols, hashes: 3, part }, () => random.next())
    expect([decodes(0, 1), decodes(1, 1), decodes(2, 1), decodes(50, 100)]).toEqual([true, true, false, true])
  })

  it('a repair by leaves streams all of a leaf in which anything differs, and nothing else', () => {
    const replicas = new Replicas(3, 1000)
    const repair = (depth: number): ReturnType<typeof repairByLeaves> =>
      repairByLeaves(replicas.ours, replicas.theirs, depth)
    expect(repair(5)).toEqual({ leaves: 0, streamed: 0 })
    expect(replicas.whileDiffering(1, () => repair(0))).toEqual({ leaves: 1, streamed: 1000 })
    expect(replicas.whileDiffering(1, () => repair(30))).toEqual({ leaves: 1, streamed: 1 })
    expect(replicas.whileDiffering(1000, () => repair(5))).toEqual({ leaves: 32, streamed: 1000 })
    expect(repair(5).leaves).toBe(0)
  })

  it('a trie of one item is its hash and the item', () => {
    const replicas = new Replicas(3, 1)
    expect(replicas.whileDiffering(1, () => trieBytes(replicas.ours, replicas.theirs))).toBe(64)
  })
})

describe('the experiments', () => {
  it('run in their small form, and most of what they claim shows there already', { timeout: 120_000 }, async () => {
    const context = { seed: 5, scale: 0.01, signal: new AbortController().signal, progress: () => {} }
    const holds: string[] = []
    for (const experiment of reconcileExperiments) {
      const judged = judge(experiment, await experiment.run(context))
      expect(judged.filter(({ measured: { value } }) => !Number.isFinite(value))).toEqual([])
      holds.push(...judged.filter(({ isInBand }) => isInBand).map(({ claim }) => claim.id))
    }
    const expected = ['overhead-1', 'bytes-to-trie', 'below-3', 'messages', 'found', 'exact', 'exact-bytes']
    expect(holds).toEqual(expect.arrayContaining(expected))
  })
})
