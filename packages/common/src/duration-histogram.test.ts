import { describe, expect, it } from 'vitest'
import { DurationHistogram } from './duration-histogram.ts'

describe('DurationHistogram', () => {
  it('counts a duration in every bucket at or above it', () => {
    const durations = new DurationHistogram()
    for (const ms of [0.5, 3, 3, 60_000]) durations.add(ms)
    const { count, sumMs, buckets } = durations.stats
    expect([count, sumMs]).toEqual([4, 60_006.5])
    const counts = new Map(buckets)
    expect([0.5, 2.5, 5, 10_000].map((limit) => counts.get(limit))).toEqual([1, 1, 3, 3])
  })

  it('starts empty', () => {
    const { stats } = new DurationHistogram()
    expect(stats).toMatchObject({ count: 0, sumMs: 0 })
    expect(new Set(stats.buckets.map(([, count]) => count))).toEqual(new Set([0]))
  })
})
