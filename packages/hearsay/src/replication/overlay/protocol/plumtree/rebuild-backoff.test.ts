import { describe, expect, it } from 'vitest'
import { RebuildBackoff } from './plumtree.ts'

/** Returns the times, in seconds, at which a caller that always wants to rebuild is allowed to. */
function attempts(backoff: RebuildBackoff, from: number, until: number): number[] {
  const times: number[] = []
  for (let now = from; now < until; now += 1000) {
    if (backoff.waitMs(now) > 0) continue
    backoff.recordAttempt(now)
    times.push(now / 1000)
  }
  return times
}

describe('RebuildBackoff', () => {
  it('backs off to one attempt in five minutes while links keep changing', () => {
    expect(attempts(new RebuildBackoff(), 0, 1_500_000)).toEqual([
      0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 812, 1112, 1412,
    ])
  })

  it('resets after a quiet period', () => {
    const backoff = new RebuildBackoff()
    attempts(backoff, 0, 10_000)
    expect(attempts(backoff, 60_000, 70_000)).toEqual([60, 61, 62, 64, 68])
  })
})
