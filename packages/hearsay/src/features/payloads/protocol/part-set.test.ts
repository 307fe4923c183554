import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { PartSet } from './part-set.ts'

describe('PartSet', () => {
  it('stores parts, round-trips through bitfield slices, and finds missing parts', () => {
    const cases = fc
      .integer({ min: 1, max: 200 })
      .chain((parts) =>
        fc.tuple(fc.constant(parts), fc.array(fc.integer({ min: -2, max: parts + 9 })), fc.nat(parts - 1)),
      )
    fc.assert(
      fc.property(cases, ([parts, added, start]) => {
        const set = new PartSet(parts)
        const expected = new Set<number>()
        for (const part of added) {
          const isNew = part >= 0 && part < parts && !expected.has(part)
          expect(set.add(part)).toBe(isNew)
          if (isNew) expected.add(part)
        }
        expect([set.count, set.isComplete]).toEqual([expected.size, expected.size === parts])
        const copy = new PartSet(parts)
        for (const { first, bits } of set.slices(3)) copy.addBits(first, bits)
        const all = Array.from({ length: parts }, (_, part) => part)
        expect(all.filter((part) => copy.has(part))).toEqual(all.filter((part) => expected.has(part)))
        const other = new PartSet(parts)
        for (const part of all) if (part % 3 !== 0) other.add(part)
        const lacking = all.filter((part) => part >= start && part % 3 !== 0 && !expected.has(part))
        expect(set.firstMissing(other, start, parts)).toBe(lacking[0])
        expect(set.firstMissing(other, start, lacking[0] ?? 0)).toBeUndefined()
        for (const part of all.filter((i) => i % 2 === 0)) set.delete(part)
        expect(all.filter((part) => set.has(part))).toEqual(all.filter((part) => part % 2 === 1 && expected.has(part)))
        expect(set.count).toBe([...expected].filter((part) => part % 2 === 1).length)
        set.clear()
        expect([set.count, set.has(1)]).toEqual([0, false])
      }),
    )
  })

  it('does not contain a part whose number only matches in its low 32 bits', () => {
    const set = new PartSet(5)
    set.add(3)
    expect([set.has(3), set.has(2 ** 32 + 3)]).toEqual([true, false])
  })

  it('ignores bits beyond the last part', () => {
    const set = new PartSet(5)
    set.addBits(0, new Uint8Array(9).fill(255))
    set.addBits(80, Uint8Array.of(255))
    expect([set.count, set.isComplete]).toEqual([5, true])
  })
})
