import fc from 'fast-check'
import { ByteReader, ByteWriter } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { HybridClock } from './hybrid-clock.ts'
import { compareTimestamps, type HybridTimestamp, MAX_LOGICAL, readTimestamp, writeTimestamp } from './timestamp.ts'

const stamps: fc.Arbitrary<HybridTimestamp> = fc.record({
  wallMs: fc.integer({ min: 0, max: 2 ** 48 - 1 }),
  logical: fc.nat(MAX_LOGICAL),
  node: fc.nat(0xffffffff),
})

function bytesOf(stamp: HybridTimestamp): Uint8Array {
  const writer = new ByteWriter()
  writeTimestamp(stamp, writer)
  return writer.toBytes()
}

describe('HybridClock', () => {
  it('is monotonic regardless of the wall clock and remote timestamps', () => {
    fc.assert(
      fc.property(fc.array(fc.tuple(fc.nat(100), fc.option(fc.nat(100)))), (steps) => {
        let wallMs = 0
        let last: HybridTimestamp | undefined
        const clock = new HybridClock(() => wallMs, { node: 1 })
        for (const [now, remoteMs] of steps) {
          wallMs = now
          const other = { wallMs: remoteMs ?? 0, logical: 3, node: 2 }
          clock.next(other)
          const stamp = clock.next()
          expect(compareTimestamps(stamp, other)).toBeGreaterThan(0)
          if (last !== undefined) expect(compareTimestamps(stamp, last)).toBeGreaterThan(0)
          last = stamp
        }
      }),
    )
  })

  it('follows a timestamp only up to its limit', () => {
    const clock = new HybridClock(() => 1000, { node: 1, maxAheadMs: 500 })
    clock.next({ wallMs: 1500, logical: 0, node: 2 })
    expect(clock.next({ wallMs: 1501, logical: 0, node: 7 })).toEqual({ wallMs: 1501, logical: 1, node: 1 })
    expect(clock.next()).toEqual({ wallMs: 1500, logical: 2, node: 1 })
    expect(clock.maxTimestampMs).toBe(1500)
  })

  it('carries into the next millisecond when the logical counter overflows', () => {
    const clock = new HybridClock(() => 5, { node: 1 })
    expect(clock.next({ wallMs: 5, logical: MAX_LOGICAL, node: 2 })).toEqual({ wallMs: 6, logical: 0, node: 1 })
  })

  it('issues a timestamp later than a stored one after the wall clock was set back', () => {
    const clock = new HybridClock(() => 5, { node: 1 })
    expect(clock.next({ wallMs: 9_000_000, logical: 4, node: 3 })).toEqual({ wallMs: 9_000_000, logical: 5, node: 1 })
  })

  it('follows the wall clock again after it was far ahead, or after a timestamp that was', () => {
    let wallMs = 86_400_000
    const clock = new HybridClock(() => wallMs, { node: 1 })
    const ahead = clock.next()
    wallMs = 1000
    expect(clock.next()).toEqual({ wallMs: 1000, logical: 0, node: 1 })
    expect(clock.next(ahead)).toEqual({ ...ahead, logical: 1 })
    expect(clock.next()).toEqual({ wallMs: 1000, logical: 1, node: 1 })
  })

  it('requires a uint32 node id', () => {
    for (const node of [-1, 0.5, 2 ** 32])
      expect(() => new HybridClock(() => 0, { node })).toThrow(expect.objectContaining({ code: 'ERR_BAD_OPTION' }))
  })
})

describe('a hybrid timestamp', () => {
  it('round-trips through an order-preserving encoding', () => {
    fc.assert(
      fc.property(stamps, stamps, (a, b) => {
        expect(readTimestamp(new ByteReader(bytesOf(a)))).toEqual(a)
        expect(Math.sign(Buffer.compare(bytesOf(a), bytesOf(b)))).toBe(Math.sign(compareTimestamps(a, b)))
      }),
    )
  })

  it('is rejected if it is later than the reader allows', () => {
    const bytes = bytesOf({ wallMs: 1001, logical: 0, node: 4 })
    expect(() => readTimestamp(new ByteReader(bytes, 1000))).toThrow(
      'a timestamp of node 4 is 1 ms later than the allowed clock skew permits',
    )
  })
})
