import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { RetransmitBuffer } from './retransmit-buffer.ts'
import { PublisherLog } from './publisher-log.ts'

const RETENTION_MS = 1000
const logs = [1, 2].map((id) => new PublisherLog(id, 'orders', id, 0, 0))

function publication(sequence: number, length: number): Uint8Array {
  return new Uint8Array(length).fill(sequence)
}

describe('RetransmitBuffer', () => {
  it('returns recent publications unchanged, within the time and byte limits', () => {
    const lengths = fc.array(fc.oneof(fc.integer({ min: 0, max: 300 }), fc.integer({ min: 2000, max: 5000 })), {
      minLength: 1,
      maxLength: 40,
    })
    fc.assert(
      fc.property(lengths, fc.integer({ min: 1000, max: 20_000 }), fc.nat(200), (all, maxBytes, stepMs) => {
        const buffer = new RetransmitBuffer(RETENTION_MS, maxBytes)
        const [log] = logs.map(({ id }) => new PublisherLog(id, 'orders', id, 0, 0)) as [PublisherLog]
        for (const [i, length] of all.entries()) {
          buffer.add(log, i + 1, publication(i + 1, length), i * stepMs)
          buffer.expire(i * stepMs)
        }
        let [first, bytes] = [all.length, 0]
        const isRecent = (i: number): boolean => (all.length - 1 - i) * stepMs < RETENTION_MS
        while (first > 0 && isRecent(first - 1) && bytes + (all[first - 1] as number) <= maxBytes)
          bytes += all[--first] as number
        const expected = all.slice(first).map((length, i) => publication(first + i + 1, length))
        const found = [...buffer.between(log, 1, all.length)]
        expect(Buffer.concat(found).equals(Buffer.concat(expected))).toBe(true)
        expect(found).toHaveLength(expected.length)
        expect([buffer.bytes, log.retainedBytes]).toEqual([bytes, bytes])
      }),
      { numRuns: 50 },
    )
  })

  it('frees the bytes of a removed log and keeps other logs', () => {
    const buffer = new RetransmitBuffer(RETENTION_MS, 10_000)
    const [a, b] = logs as [PublisherLog, PublisherLog]
    buffer.add(a, 1, publication(1, 100), 0)
    buffer.add(b, 1, publication(2, 50), 0)
    buffer.forget(a)
    buffer.add(a, 1, publication(3, 7), 500)
    expect([buffer.bytes, a.retainedBytes]).toEqual([57, 7])
    buffer.expire(RETENTION_MS)
    expect([buffer.bytes, [...buffer.between(a, 1, 9)], [...buffer.between(b, 1, 9)]]).toEqual([
      7,
      [publication(3, 7)],
      [],
    ])
  })
})
