import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ReplayFilter } from './datagrams.ts'

function accepts(filter: ReplayFilter, sender: number, counter: number): boolean {
  const isFresh = filter.isFresh(sender, counter)
  if (isFresh) filter.add(sender, counter)
  return isFresh
}

describe('ReplayFilter', () => {
  it('accepts exactly the new counters that are within the window', () => {
    const steps = fc.array(fc.oneof(fc.integer({ min: -5, max: 5 }), fc.integer({ min: -1100, max: 1100 })))
    fc.assert(
      fc.property(steps, fc.constantFrom(10 ** 6, 2 ** 40), (deltas, start) => {
        const filter = new ReplayFilter()
        const seen = new Set<number>()
        // the window moves this far only after many datagrams
        for (let n = start - 300; n < start - 200; n++) if (accepts(filter, 1, n)) seen.add(n)
        let counter: number = start
        for (const delta of deltas) {
          counter += delta
          const isExpected = !seen.has(counter) && Math.max(0, ...seen) - counter < 1024
          expect(accepts(filter, 1, counter)).toBe(isExpected)
          if (isExpected) seen.add(counter)
        }
      }),
    )
  })

  it('accepts absurd counters once, and the real ones after them', () => {
    const filter = new ReplayFilter()
    const counters = [2 ** 48 - 1, 1, 2 ** 16, 2 ** 32, 2 ** 32 + 1, 2, 3]
    expect(counters.filter((counter) => accepts(filter, 1, counter))).toEqual(counters)
    expect(counters.filter((counter) => accepts(filter, 1, counter))).toEqual([])
  })

  it('never accepts a counter twice, however far the counters of many senders leap', () => {
    const filter = new ReplayFilter()
    const sent = Array.from({ length: 6000 }, (_, i) => [i % 2 === 0 ? 0 : i, 100_000 * i] as const)
    expect(sent.filter(([sender, counter]) => !accepts(filter, sender, counter))).toEqual([])
    expect(sent.filter(([sender, counter]) => accepts(filter, sender, counter))).toEqual([])
  })

  it('still rejects replays after a sender has lost its bitmap to other senders', () => {
    const filter = new ReplayFilter()
    for (const counter of [1, 2, 3]) accepts(filter, 1, counter)
    for (let sender = 2; sender < 1000; sender++) accepts(filter, sender, 1)
    expect([3, 6, 2, 3, 5, 5].map((counter) => accepts(filter, 1, counter))).toEqual([
      false,
      true,
      false,
      false,
      true,
      false,
    ])
  })
})
