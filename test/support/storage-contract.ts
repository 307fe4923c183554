import { randomInt, Rng } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import type { RecordStorage, StorageWrite } from '../../packages/hearsay/src/core/record-storage.ts'

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text))

/** Sorted by `<`, which differs from UTF-8 byte order: the emoji is a surrogate pair starting at U+D83D. */
const KEYS = [
  '',
  '\0',
  '\0\0',
  '\0a',
  'a',
  'a\0',
  'a/1',
  'b'.repeat(520),
  'é'.repeat(260),
  '世',
  '😀',
  '😀'.repeat(130),
  '\ufeff',
  '\uffee',
]

/** Not valid as keys, but valid as the start of an iteration. */
const BOUNDS = ['\ud83d', '\ud83d\uffff', '\ude00', 'b'.repeat(5000), `${'😀'.repeat(130)}\0`, '\uffff'.repeat(5000)]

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
        expect([storage.get('a'), keysOf(storage)]).toEqual([undefined, ['b']])
        await Promise.all([isDurable, isDeleted])
        expect([storage.get('a'), textOf(storage.get('b')), keysOf(storage)]).toEqual([undefined, '2', ['b']])
      }))

    it('lists keys in UTF-16 order', () =>
      withStorage(async (storage) => {
        expect(KEYS.toSorted()).toEqual(KEYS)
        const isDurable = written(
          storage,
          KEYS.toReversed().map((key) => [key, bytes(key)]),
        )
        const check = (): void => {
          for (const from of [...KEYS, ...BOUNDS])
            expect(keysOf(storage, from)).toEqual(KEYS.filter((key) => key >= from))
          for (const to of [...KEYS, ...BOUNDS])
            for (const from of ['', 'a\0', '\uffee'])
              expect(keysOf(storage, from, to)).toEqual(KEYS.filter((key) => key >= from && key < to))
          expect(KEYS.map((key) => textOf(storage.get(key)))).toEqual(KEYS)
        }
        check()
        await isDurable
        check()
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
          const views = [storage.get('a'), [...storage.entries('a')][0]?.[1]]
          await written(storage, [['a', new Uint8Array(length)]])
          await written(storage, [['b', new Uint8Array(length)]])
          expect([storage.get('b')?.length, keysOf(storage)]).toEqual([length, ['a', 'b']])
          for (const view of views) expect(view && Buffer.alloc(length, 'record').equals(view)).toBe(true)
        }
      }))

    it('allows reads during an iteration, and iterations that are never finished', () =>
      withStorage(async (storage) => {
        const keys = Array.from({ length: 200 }, (_, i) => `${1000 + i}`)
        for (const text of ['first', 'second', 'third']) {
          await written(
            storage,
            keys.map((key) => [key, bytes(text + key)]),
          )
          storage.entries('')[Symbol.iterator]().next()
          const seen = Array.from(storage.entries(''), ([key, record]) => {
            const [inner] = storage.entries(key)
            return [inner?.[1], storage.get(key), record].map(textOf)
          })
          expect(seen).toEqual(keys.map((key) => Array(3).fill(text + key)))
        }
      }))

    it('behaves like a sorted Map while it grows and shrinks', () =>
      withStorage(async (storage) => {
        const rng = new Rng(1)
        const random = (bound: number): number => randomInt(() => rng.next(), bound)
        const map = new Map<string, string>()
        const views: [view: Uint8Array | undefined, text: string | undefined][] = []
        for (let round = 0; round < 240; round++) {
          const deletedPercent = round % 120 < 50 ? 20 : 98
          const batch = Array.from({ length: random(120) }, () => {
            const text = `${random(1e6)}`.repeat(random(random(10) === 0 ? 1500 : 30))
            return [`${random(1000)}`, random(100) < deletedPercent ? undefined : text] as const
          })
          for (const [key, text] of batch) {
            if (text === undefined) map.delete(key)
            else map.set(key, text)
          }
          const isDurable = written(
            storage,
            batch.map(([key, text]) => [key, text === undefined ? undefined : bytes(text)]),
          )
          if (random(8) === 0) await isDurable
          else if (random(2) === 0) await new Promise((resolve) => setImmediate(resolve))
          const from = `${random(1000)}`.slice(random(4))
          const expected = [...map.keys()].filter((key) => key >= from).sort()
          const to = `${(round * 37) % 1000}`
          expect(keysOf(storage, from, to).join()).toBe(expected.filter((key) => key < to).join())
          expect(Array.from(storage.entries(from), ([key, record]) => `${key}=${textOf(record)}`).join()).toBe(
            expected.map((key) => `${key}=${map.get(key)}`).join(),
          )
          for (const [key] of batch.slice(0, 3)) views.push([storage.get(key), map.get(key)])
        }
        expect(views.map(([view]) => textOf(view))).toEqual(views.map(([, text]) => text))
      }))
  })
}

/** Writes a batch and resolves when it is acknowledged. */
export function written(storage: RecordStorage, batch: readonly StorageWrite[]): Promise<void> {
  return new Promise((resolve) => storage.write(batch, resolve))
}

/** Returns the keys that are not less than `from`, and less than `to`. */
export function keysOf(storage: RecordStorage, from = '', to?: string): string[] {
  return Array.from(storage.entries(from, to), ([key]) => key).filter((key) => to === undefined || key < to)
}

function textOf(record: Uint8Array | undefined): string | undefined {
  return record && Buffer.from(record).toString()
}
