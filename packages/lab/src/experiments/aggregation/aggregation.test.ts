import { describe, expect, it } from 'vitest'
import { Rng } from '../../../../hearsay/src/base/rng.ts'
import { judge } from '../judge.ts'
import { aggregation } from './aggregation.ts'
import { averagingCycle, type Meeting, PushSumRounds, varianceOf } from './rounds.ts'

function source(seed: number): () => number {
  const rng = new Rng(seed)
  return () => rng.next()
}

describe('the rounds', () => {
  it('of push-sum keep what was put in, and bring everybody to the mean', () => {
    const nodes = new PushSumRounds(Float64Array.of(0, 0, 0, 8), source(1))
    expect([nodes.error, nodes.kept]).toEqual([3, [1, 1]])
    for (let round = 0; round < 200; round++) nodes.step()
    expect(nodes.error).toBeLessThan(1e-9)
    expect(nodes.kept).toEqual([expect.closeTo(1, 12), expect.closeTo(1, 12)])
  })

  it.each(['matching', 'random', 'sequential'] satisfies Meeting[])(
    'of averaging, %s, keep the sum and even it out',
    (how) => {
      const values = Float64Array.of(1, 2, 3, 4, 5, 6)
      expect(varianceOf(values)).toBeCloseTo(35 / 12, 12)
      const random = source(2)
      for (let cycle = 0; cycle < 60; cycle++) averagingCycle(values, how, random)
      expect([...values]).toEqual(Array.from({ length: 6 }, () => expect.closeTo(3.5, 6)))
    },
  )
})

describe('the experiment', () => {
  it('runs in its small form, and most of what it claims shows there already', { timeout: 120_000 }, async () => {
    const context = { seed: 5, scale: 0.02, signal: new AbortController().signal, progress: () => {} }
    const judged = judge(aggregation, await aggregation.run(context))
    expect(judged.filter(({ measured: { value } }) => !Number.isFinite(value))).toEqual([])
    const holds = judged.filter(({ isInBand }) => isInBand).map(({ claim }) => claim.id)
    expect(holds).toEqual(expect.arrayContaining(['mass-is-kept', 'count', 'layer-push-pull']))
  })
})
