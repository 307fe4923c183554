import { Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { countConflicts } from './conflicts.ts'
import { exactConflicts } from './exact-conflicts.ts'
import { rapidConflicts } from './rapid-conflicts.ts'

function conflicts(failures: number, high: number, low: number, orders = 2000): number {
  const rng = new Rng(7)
  const setup = { failures, observers: 10, watermarks: [{ high, low }] }
  return countConflicts(setup, orders, () => rng.next())[0] as number
}

describe('cut detection', () => {
  it('never proposes an incomplete cut for a single failure', () => {
    expect(conflicts(1, 9, 3)).toBe(0)
  })

  it('always proposes an incomplete cut without a margin between the watermarks, and never with a wide margin', () => {
    expect(conflicts(16, 1, 1)).toBe(2000)
    expect(conflicts(16, 9, 1)).toBe(0)
  })

  it('counts the orders in which one of two subjects becomes stable before the other becomes unstable', () => {
    // With K = H = L = 2, one subject always gets both alerts before the other gets its second, which is a conflict.
    const rng = new Rng(3)
    const setup = {
      failures: 2,
      observers: 2,
      watermarks: [
        { high: 2, low: 2 },
        { high: 2, low: 1 },
      ],
    }
    const [always, third] = countConflicts(setup, 30_000, () => rng.next()) as [number, number]
    expect(always).toBe(30_000)
    expect(third / 30_000).toBeCloseTo(1 / 3, 1) // aabb and bbaa, out of six orders
  })
})

describe('exactConflicts', () => {
  it('matches the six orders of two alerts about each of two subjects', () => {
    expect(exactConflicts(2, 2, { high: 2, low: 2 })).toBeCloseTo(1, 12)
    expect(exactConflicts(2, 2, { high: 2, low: 1 })).toBeCloseTo(1 / 3, 12)
    expect(exactConflicts(1, 10, { high: 9, low: 3 })).toBe(0)
  })
})

describe('rapid-conflicts experiment', () => {
  it('measures every claim at a small scale', async () => {
    const done: number[] = []
    const context = {
      seed: 1,
      scale: 0.05,
      signal: new AbortController().signal,
      progress: (d: number) => done.push(d),
    }
    const measured = await rapidConflicts.run(context)
    expect(rapidConflicts.claims.filter((claim) => measured[claim.measure] === undefined)).toEqual([])
    expect(done.at(-1)).toBe(1)
  })
})
