import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { SequenceMap } from './sequence-map.ts'

describe('SequenceMap', () => {
  it('behaves like a Map under any sequence of additions and deletions', () => {
    const step = fc.record({ number: fc.integer({ min: 1000, max: 1300 }), isAdded: fc.boolean() })
    fc.assert(
      fc.property(fc.array(step, { maxLength: 400 }), (steps) => {
        const [sequenceMap, map] = [new SequenceMap<string>(), new Map<number, string>()]
        for (const { number, isAdded } of steps) {
          if (!isAdded) {
            sequenceMap.delete(number)
            map.delete(number)
          } else if (sequenceMap.add(number, `${number}`)) map.set(number, `${number}`)
        }
        for (let number = 990; number < 1310; number++) expect(sequenceMap.get(number)).toBe(map.get(number))
        const inOrder = [...map.keys()].toSorted((a, b) => a - b).filter((number) => number >= 1100 && number <= 1200)
        expect([...sequenceMap.between(1100, 1200)]).toEqual(inOrder.map(String))
      }),
    )
  })

  it('frees unused slots, and accepts any number once it is empty', () => {
    const sequenceMap = new SequenceMap<number>()
    for (let number = 1; number <= 100_000; number++) {
      expect(sequenceMap.add(number, number)).toBe(true)
      sequenceMap.delete(number - 10)
    }
    expect([...sequenceMap.between(0, Number.MAX_SAFE_INTEGER)]).toHaveLength(10)
    for (let number = 99_991; number <= 100_000; number++) sequenceMap.delete(number)
    expect([sequenceMap.add(2 ** 50, 1), sequenceMap.get(2 ** 50), sequenceMap.add(2 ** 50 + 10_000, 1)]).toEqual([
      true,
      1,
      false,
    ])
  })
})
