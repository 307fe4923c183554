import { describe, expect, it } from 'vitest'
import { Pace } from './pace.ts'

/** When attempts are made by who always wants to, s. */
function attempts(pace: Pace, from: number, until: number): number[] {
  const times: number[] = []
  for (let now = from; now < until; now += 1000) {
    if (pace.waitMs(now) > 0) continue
    pace.tried(now)
    times.push(now / 1000)
  }
  return times
}

describe('the pace of attempts', () => {
  it('slows down while links go on changing, to one in five minutes', () => {
    expect(attempts(new Pace(), 0, 1_500_000)).toEqual([0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 812, 1112, 1412])
  })

  it('begins anew when they have been at rest', () => {
    const pace = new Pace()
    attempts(pace, 0, 10_000)
    expect(attempts(pace, 60_000, 70_000)).toEqual([60, 61, 62, 64, 68])
  })
})
