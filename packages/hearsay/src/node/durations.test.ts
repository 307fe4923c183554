import { describe, expect, it } from 'vitest'
import { Durations, NO_DURATIONS } from './durations.ts'

describe('durations', () => {
  it('are counted below every limit that they keep', () => {
    const durations = new Durations()
    for (const ms of [0.5, 3, 3, 60_000]) durations.add(ms)
    const { count, sumMs, within } = durations.stats
    expect([count, sumMs]).toEqual([4, 60_006.5])
    const counts = new Map(within)
    expect([0.5, 2.5, 5, 10_000].map((limit) => counts.get(limit))).toEqual([1, 1, 3, 3])
  })

  it('are none before the first', () => {
    expect(NO_DURATIONS).toMatchObject({ count: 0, sumMs: 0 })
    expect(new Set(NO_DURATIONS.within.map(([, count]) => count))).toEqual(new Set([0]))
  })
})
