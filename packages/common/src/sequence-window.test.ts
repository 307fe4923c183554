import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { SequenceWindow, MAX_WINDOW } from './sequence-window.ts'

describe('SequenceWindow', () => {
  it('reports each number as new exactly once, in any arrival order', () => {
    fc.assert(
      fc.property(fc.integer({ min: 0, max: 2 ** 17 }), fc.array(fc.nat(MAX_WINDOW - 1)), (base, steps) => {
        const arrived = new SequenceWindow()
        const known = new Set<number>()
        for (const number of steps.map((step) => base + step)) {
          expect(arrived.has(number)).toBe(known.has(number))
          expect(arrived.add(number)).toBe(!known.has(number))
          known.add(number)
        }
        for (const number of known) expect(arrived.has(number)).toBe(true)
      }),
    )
  })

  it('keeps track of a missing number until it falls out of the window', () => {
    const arrived = new SequenceWindow()
    arrived.add(0)
    for (let number = 2; number <= MAX_WINDOW; number++) arrived.add(number)
    expect([arrived.has(1), arrived.has(MAX_WINDOW + 1)]).toEqual([false, false])
    arrived.add(MAX_WINDOW + 2)
    expect(arrived.has(1)).toBe(true)
  })

  it('handles a large jump in sequence numbers', () => {
    const arrived = new SequenceWindow()
    arrived.add(0)
    expect([arrived.add(1_000_000), arrived.add(0), arrived.has(999_999)]).toEqual([true, false, false])
  })
})
