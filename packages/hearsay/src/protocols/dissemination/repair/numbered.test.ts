import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { Numbered } from './numbered.ts'

describe('a row of numbered things', () => {
  it('holds what a map holds, whatever comes and goes', () => {
    const step = fc.record({ number: fc.integer({ min: 1000, max: 1300 }), isAdded: fc.boolean() })
    fc.assert(
      fc.property(fc.array(step, { maxLength: 400 }), (steps) => {
        const [row, map] = [new Numbered<string>(), new Map<number, string>()]
        for (const { number, isAdded } of steps) {
          if (!isAdded) {
            row.delete(number)
            map.delete(number)
          } else if (row.add(number, `${number}`)) map.set(number, `${number}`)
        }
        for (let number = 990; number < 1310; number++) expect(row.get(number)).toBe(map.get(number))
        const inOrder = [...map.keys()].toSorted((a, b) => a - b).filter((number) => number >= 1100 && number <= 1200)
        expect([...row.between(1100, 1200)]).toEqual(inOrder.map(String))
      }),
    )
  })

  it('lets go of its places, and begins anew when it is empty', () => {
    const row = new Numbered<number>()
    for (let number = 1; number <= 100_000; number++) {
      expect(row.add(number, number)).toBe(true)
      row.delete(number - 10)
    }
    expect([...row.between(0, Number.MAX_SAFE_INTEGER)]).toHaveLength(10)
    for (let number = 99_991; number <= 100_000; number++) row.delete(number)
    expect([row.add(2 ** 50, 1), row.get(2 ** 50), row.add(2 ** 50 + 10_000, 1)]).toEqual([true, 1, false])
  })
})
