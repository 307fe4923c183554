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
})
