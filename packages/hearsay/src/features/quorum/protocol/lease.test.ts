import { expect, it } from 'vitest'
import { Lease } from './lease.ts'

it('ends a lease of which only a rounding error is left, because no timer can wait for that', () => {
  const sentAt = 15_027.653
  const leftAt = (now: number): number =>
    new Lease({ leaseMs: 5000, elapsed: () => now, wallClock: () => 0 }).remainingOf({ sentAt, wallSentAt: 0 })
  expect(5000 - (20_027.653 - 4e-12 - sentAt)).toBeGreaterThan(0)
  expect(leftAt(20_027.653 - 4e-12)).toBe(0)
  expect([leftAt(20_026.653), leftAt(20_028.653)]).toEqual([expect.closeTo(1), expect.closeTo(-1)])
})
