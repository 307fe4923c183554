import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { KeptPosts } from './kept-posts.ts'
import { SenderLog } from './sender-log.ts'

const KEEP_MS = 1000
const logs = [1, 2].map((id) => new SenderLog(id, 'orders', id, 0, 0))

function post(sequence: number, length: number): Uint8Array {
  return new Uint8Array(length).fill(sequence)
}

describe('posts that are kept', () => {
  it('are those of the last while, byte for byte, and at most as many bytes as there is room for', () => {
    const lengths = fc.array(fc.oneof(fc.integer({ min: 0, max: 300 }), fc.integer({ min: 2000, max: 5000 })), {
      minLength: 1,
      maxLength: 40,
    })
    fc.assert(
      fc.property(lengths, fc.integer({ min: 1000, max: 20_000 }), fc.nat(200), (all, room, stepMs) => {
        const kept = new KeptPosts(KEEP_MS, room)
        const [log] = logs.map(({ id }) => new SenderLog(id, 'orders', id, 0, 0)) as [SenderLog]
        for (const [i, length] of all.entries()) {
          kept.add(log, i + 1, post(i + 1, length), i * stepMs)
          kept.expire(i * stepMs)
        }
        let [first, bytes] = [all.length, 0]
        const isYoung = (i: number): boolean => (all.length - 1 - i) * stepMs < KEEP_MS
        while (first > 0 && isYoung(first - 1) && bytes + (all[first - 1] as number) <= room)
          bytes += all[--first] as number
        const expected = all.slice(first).map((length, i) => post(first + i + 1, length))
        const found = [...kept.between(log, 1, all.length)]
        expect(Buffer.concat(found).equals(Buffer.concat(expected))).toBe(true)
        expect(found).toHaveLength(expected.length)
        expect([kept.bytes, log.keptBytes]).toEqual([bytes, bytes])
      }),
      { numRuns: 50 },
    )
  })

  it('take no room once their log is forgotten, and those of others stay', () => {
    const kept = new KeptPosts(KEEP_MS, 10_000)
    const [a, b] = logs as [SenderLog, SenderLog]
    kept.add(a, 1, post(1, 100), 0)
    kept.add(b, 1, post(2, 50), 0)
    kept.forget(a)
    kept.add(a, 1, post(3, 7), 500)
    expect([kept.bytes, a.keptBytes]).toEqual([57, 7])
    kept.expire(KEEP_MS)
    expect([kept.bytes, [...kept.between(a, 1, 9)], [...kept.between(b, 1, 9)]]).toEqual([7, [post(3, 7)], []])
  })
})
