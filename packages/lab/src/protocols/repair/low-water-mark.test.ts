import { describe, expect, it } from 'vitest'
import { LowWaterMark } from './repair.ts'

describe('LowWaterMark', () => {
  it('is the first sequence number within the retention period, to the nearest second', () => {
    const floor = new LowWaterMark(10_000)
    const at = (now: number): number[] => Object.values(floor.next(now))
    expect([at(0), at(500), at(5000), at(10_000)]).toEqual([
      [1, 1],
      [2, 1],
      [3, 1],
      [4, 1],
    ])
    expect([at(10_001), at(16_000), at(100_000)]).toEqual([
      [5, 3],
      [6, 4],
      [7, 7],
    ])
  })
})
