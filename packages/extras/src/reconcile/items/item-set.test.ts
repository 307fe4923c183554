import fc from 'fast-check'
import { toHex } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { eachId, ItemSet } from './item-set.ts'
import type { Item } from './item.ts'

/** A small id space, so that operations collide often. Ids differ in the first or last byte. */
const item = fc.tuple(fc.nat(3), fc.nat(20), fc.nat(2)).map(([time, first, last]): Item => {
  const id = new Uint8Array(32).fill(0xf0)
  id[0] = first
  id[31] = last
  return { time, id }
})

function textOf({ time, id }: Item): string {
  return `${time} ${toHex(id)}`
}

function sumOf(items: readonly Item[]): bigint {
  return items.reduce((sum, { id }) => sum + valueOf(id), 0n) % (1n << 256n)
}

function valueOf(littleEndian: Uint8Array): bigint {
  return BigInt(`0x${toHex(littleEndian.slice().reverse())}`)
}

describe('ItemSet', () => {
  it('behaves like a sorted list under random additions and deletions', () => {
    fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.boolean(), item), { maxLength: 250, size: 'max' }),
        fc.nat(200),
        (steps, from) => {
          const set = new ItemSet()
          const model = new Map<string, Item>()
          for (const [isAdded, one] of steps) {
            expect(isAdded ? set.add(one) : set.delete(one)).toBe(isAdded !== model.has(textOf(one)))
            if (isAdded) model.set(textOf(one), one)
            else model.delete(textOf(one))
          }
          const sorted = [...model.keys()].sort().map((text) => model.get(text) as Item)
          const start = Math.min(from, sorted.length)
          expect(set.size).toBe(sorted.length)
          expect(sorted.map((_, i) => textOf(set.at(i)))).toEqual(sorted.map(textOf))
          expect(sorted.map((one) => set.indexOf(one))).toEqual(sorted.map((_, i) => i))
          expect(eachId(set.ids(start)).map(toHex)).toEqual(sorted.slice(start).map(({ id }) => toHex(id)))
          expect(valueOf(new Uint8Array(set.sum(start, set.size).buffer))).toBe(sumOf(sorted.slice(start)))
        },
      ),
      { numRuns: 30 },
    )
  })

  it('keeps order and sums after thousands of sorted inserts and scattered deletes', () => {
    const set = new ItemSet()
    const items = Array.from({ length: 10_000 }, (_, time): Item => ({ time, id: new Uint8Array(32).fill(time) }))
    for (const one of items) set.add(one)
    const left = items.filter(({ time }) => time % 97 === 5)
    const gone = items.filter(({ time }) => time % 97 !== 5).sort((a, b) => (a.time % 89) - (b.time % 89))
    for (const one of gone) expect(set.delete(one)).toBe(true)
    expect(left.map((_, i) => set.at(i).time)).toEqual(left.map(({ time }) => time))
    expect(valueOf(new Uint8Array(set.sum(3, 90).buffer))).toBe(sumOf(left.slice(3, 90)))
  })

  it('orders ids bytewise and sorts a prefix before longer ids', () => {
    const set = new ItemSet()
    for (const first of [1, 2, 2, 3]) set.add({ time: 5, id: new Uint8Array(32).fill(set.size, 1).fill(first, 0, 1) })
    expect(set.indexOf({ time: 5, id: Uint8Array.of(2) })).toBe(1)
    expect(set.indexOf({ time: 5, id: Uint8Array.of(2, 2) })).toBe(2)
    expect(set.indexOf({ time: 5, id: Uint8Array.of(3, 0) })).toBe(3)
    expect(set.indexOf({ time: 6, id: new Uint8Array(0) })).toBe(4)
  })

  it('rejects invalid items and indexes', () => {
    const set = new ItemSet()
    expect(() => set.add({ time: -1, id: new Uint8Array(32) })).toThrow('time is -1')
    expect(() => set.add({ time: 0, id: new Uint8Array(31) })).toThrow('32 bytes, not 31')
    expect(() => set.at(0)).toThrow(RangeError)
  })

  it('notifies watchers of each change until they unregister', () => {
    const set = new ItemSet()
    const events: string[] = []
    const leave = set.watch({ added: (id) => events.push(`+${id[0]}`), removed: (id) => events.push(`-${id[0]}`) })
    const [first, second] = [1, 2].map((byte) => ({ time: 0, id: new Uint8Array(32).fill(byte) })) as [Item, Item]
    set.add(first)
    set.add(first)
    set.replace(first, second)
    leave()
    set.delete(second)
    expect(events).toEqual(['+1', '-1', '+2'])
  })
})
