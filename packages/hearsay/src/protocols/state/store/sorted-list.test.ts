import { describe, expect, it } from 'vitest'
import { Rng } from '../../../base/rng.ts'
import { SortedList } from './sorted-list.ts'

describe('SortedList', () => {
  it('behaves like a sorted set and iterates from any item', () => {
    const random = new Rng(1)
    const list = new SortedList<number>((a, b) => a - b)
    const set = new Set<number>()
    for (let i = 0; i < 8000; i++) {
      const item = random.next() % 4000
      if (i < 6000 ? random.next() % 4 > 0 : random.next() % 4 === 0)
        expect(list.add(item)).toBe(!set.has(item) && !!set.add(item))
      else expect(list.delete(item)).toBe(set.delete(item))
    }
    const sorted = [...set].sort((a, b) => a - b)
    expect(list.first).toBe(sorted[0])
    for (const from of [-1, 0, 1000, 2001, 3999, 5000]) {
      expect([...list.from(from)]).toEqual(sorted.filter((item) => item >= from))
    }
    for (const item of sorted) list.delete(item)
    expect([list.first, ...list.from(0)]).toEqual([undefined])
  })
})
