import { describe, expect, it } from 'vitest'
import { randomInt, Rng } from '../../packages/hearsay/src/base/rng.ts'
import type { RecordStorage, StorageWrite } from '../../packages/hearsay/src/protocols/state/index.ts'

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text))

/** Sorted by `<`, which differs from UTF-8 byte order: the emoji is a surrogate pair starting at U+D83D. */
const KEYS = ['', 'a', 'a/1', 'a/2', 'a0', 'b', 'é'.repeat(256), '世', '😀', '\uffee']

/**
 * Defines the tests for the `RecordStorage` contract.
 *
 * @param withStorage - Runs a test with an empty storage.
 */
export function describeStorage(
  name: string,
  withStorage: (test: (storage: RecordStorage) => Promise<void>) => Promise<void>,
): void {
  describe(`${name} (storage contract)`, () => {
    it('makes writes visible before they are durable', () =>
      withStorage(async (storage) => {
        const isDurable = written(storage, [
          ['a', bytes('1')],
          ['b', bytes('2')],
        ])
        expect([storage.get('a'), storage.get('b'), storage.get('c')].map(textOf)).toEqual(['1', '2', undefined])
        const isDeleted = written(storage, [['a', undefined]])
        expect([storage.get('a'), [...storage.keys('')]]).toEqual([undefined, ['b']])
        await Promise.all([isDurable, isDeleted])
        expect([storage.get('a'), textOf(storage.get('b')), [...storage.keys('')]]).toEqual([undefined, '2', ['b']])
      }))

    it('lists keys in UTF-16 order', () =>
      withStorage(async (storage) => {
        expect(KEYS.toSorted()).toEqual(KEYS)
        await written(
          storage,
          KEYS.toReversed().map((key) => [key, bytes(key)]),
        )
        expect([...storage.keys('')]).toEqual(KEYS)
        expect([...storage.keys('a/')]).toEqual(['a/1', 'a/2'])
        expect([...storage.keys('c')]).toEqual([])
        expect(KEYS.map((key) => textOf(storage.get(key)))).toEqual(KEYS)
      }))

    it('acknowledges each write once, in order', () =>
      withStorage(async (storage) => {
        const acknowledged: number[] = []
        const numbers = Array.from({ length: 100 }, (_, i) => i)
        for (const i of numbers) {
          storage.write([['a', bytes(`${i}`)]], () => acknowledged.push(i))
          if (i % 7 === 0) await new Promise((resolve) => setImmediate(resolve))
        }
        await written(storage, [])
        expect(acknowledged).toEqual(numbers)
      }))

    it('copies written buffers and returns values that later writes do not change', () =>
      withStorage(async (storage) => {
        for (const length of [6, 100_000, 1 << 20]) {
          const packet = Buffer.alloc(length + 10, 'record')
          const isDurable = written(storage, [['a', packet.subarray(0, length)]])
          packet.fill(0)
          await isDurable
          const before = storage.get('a')
          await written(storage, [['a', new Uint8Array(length)]])
          await written(storage, [['b', new Uint8Array(length)]])
          expect(before && Buffer.alloc(length, 'record').equals(before)).toBe(true)
        }
      }))

    it('behaves like a Map under random writes', () =>
      withStorage(async (storage) => {
        const rng = new Rng(1)
        const random = (bound: number): number => randomInt(() => rng.next(), bound)
        const map = new Map<string, string>()
        for (let round = 0; round < 300; round++) {
          const batch = Array.from(
            { length: random(5) },
            () => [`${random(50)}`, random(3) === 0 ? undefined : 'x'.repeat(random(9000))] as const,
          )
          for (const [key, text] of batch) {
            if (text === undefined) map.delete(key)
            else map.set(key, text)
          }
          const isDurable = written(
            storage,
            batch.map(([key, text]) => [key, text === undefined ? undefined : bytes(text)]),
          )
          if (random(4) === 0) await isDurable
          expect([...storage.keys('')]).toEqual([...map.keys()].toSorted())
          const key = `${random(50)}`
          expect(textOf(storage.get(key))).toBe(map.get(key))
        }
      }))
  })
}

/** Writes a batch and resolves when it is acknowledged. */
export function written(storage: RecordStorage, batch: readonly StorageWrite[]): Promise<void> {
  return new Promise((resolve) => storage.write(batch, resolve))
}

function textOf(record: Uint8Array | undefined): string | undefined {
  return record && Buffer.from(record).toString()
}
