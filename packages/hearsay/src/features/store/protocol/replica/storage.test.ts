import { randomInt, Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { describeStorage } from '../../../../../../../test/support/storage-contract.ts'
import { MemoryStorage } from './storage.ts'

describeStorage('memory', (test) => test(new MemoryStorage()))

const KEYS = 5000
const RECORD_BYTES = 135
const keyOf = (n: number): string => `${100_000 + n}`
const recordOf = (n: number): Uint8Array => new Uint8Array(RECORD_BYTES).fill(n)

/** Checks the contents, and returns the size of the buffers that hold the records relative to the records' size. */
function overheadOf(storage: MemoryStorage, numbers: readonly number[]): number {
  const entries = [...storage.entries('')]
  expect(entries.map(([key, record]) => `${key} ${record[0]} ${record.at(-1)}`)).toEqual(
    numbers.map((n) => `${keyOf(n)} ${n % 256} ${n % 256}`),
  )
  const buffers = [...new Set(entries.map(([, record]) => record.buffer))]
  return buffers.reduce((sum, { byteLength }) => sum + byteLength, 0) / (numbers.length * RECORD_BYTES)
}

describe('MemoryStorage', () => {
  const all = Array.from({ length: KEYS }, (_, n) => n)

  it.each([
    ['ascending', all, 1.15],
    ['descending', all.toReversed(), 1.4],
    ['scattered', all.map((n) => (n * 7919) % KEYS), 1.4],
  ])('stays compact when keys are written, overwritten and deleted in %s order', (_name, order, maxOverhead) => {
    const storage = new MemoryStorage()
    for (const n of order) storage.set(keyOf(n), recordOf(n))
    expect(overheadOf(storage, all)).toBeLessThan(maxOverhead)
    for (const n of [...order, ...order, ...order]) storage.set(keyOf(n), recordOf(n))
    expect(overheadOf(storage, all)).toBeLessThan(1.4)
    for (const n of order) if (n % 50 !== 0) storage.delete(keyOf(n))
    expect(
      overheadOf(
        storage,
        all.filter((n) => n % 50 === 0),
      ),
    ).toBeLessThan(2.5)
    for (const n of order) storage.delete(keyOf(n))
    expect([...storage.entries('')]).toEqual([])
  })

  it('finds and orders keys with long common prefixes and any characters, while its blocks split and merge', () => {
    const rng = new Rng(1)
    const random = (bound: number): number => randomInt(() => rng.next(), bound)
    const units = ['\0', 'a', 'b', '\x7f', '\x80', 'é', '\uffff', '😀']
    const prefixes = ['user/1234567/', 'user/1234567/the-same-head/', 'user/', 'é', '']
    const randomKey = (): string =>
      prefixes[random(prefixes.length)] + Array.from({ length: random(6) }, () => units[random(units.length)]).join('')
    const storage = new MemoryStorage()
    const expected = new Map<string, number>()
    for (const deletedShare of [0.1, 0.95, 0.1]) {
      for (let step = 0; step < 2000; step++) {
        const key = randomKey()
        expect(storage.get(key)?.length).toBe(expected.get(key))
        if (random(100) >= 100 * deletedShare) {
          const length = random(10) === 0 ? 990 + random(50) : random(20) // around the size that gets its own page
          expect(storage.set(key, new Uint8Array(length))).toBe(!expected.has(key))
          expected.set(key, length)
        } else {
          const deleted = [...expected.keys()][random(expected.size + 1)] ?? key
          storage.delete(deleted)
          expected.delete(deleted)
        }
      }
      for (const from of ['', randomKey(), '\ud83d']) {
        const keys = [...expected.keys()].filter((key) => key >= from).sort()
        const listed = Array.from(storage.entries(from), ([key, record]) => [key, record.length])
        expect(listed).toEqual(keys.map((key) => [key, expected.get(key)]))
      }
    }
  })
})
