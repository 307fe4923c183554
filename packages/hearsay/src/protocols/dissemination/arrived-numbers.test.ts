import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ArrivedNumbers, MAX_APART } from './arrived-numbers.ts'

describe('numbers of a source', () => {
  it('are new once, in whatever order they come', () => {
    fc.assert(
      fc.property(fc.integer({ min: 0, max: 2 ** 17 }), fc.array(fc.nat(MAX_APART - 1)), (base, steps) => {
        const arrived = new ArrivedNumbers()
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

  it('that are missing are waited for, but not for ever', () => {
    const arrived = new ArrivedNumbers()
    arrived.add(0)
    for (let number = 2; number <= MAX_APART; number++) arrived.add(number)
    expect([arrived.has(1), arrived.has(MAX_APART + 1)]).toEqual([false, false])
    arrived.add(MAX_APART + 2)
    expect(arrived.has(1)).toBe(true)
  })

  it('may leap', () => {
    const arrived = new ArrivedNumbers()
    arrived.add(0)
    expect([arrived.add(1_000_000), arrived.add(0), arrived.has(999_999)]).toEqual([true, false, false])
  })
})
