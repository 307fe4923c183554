import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { OptionError } from '../../../base/option-error.ts'
import { ByteReader } from '../encoding/byte-reader.ts'
import { ByteWriter } from '../encoding/byte-writer.ts'
import { ClockAheadError, compareStamps, HybridClock, readStamp, type Stamp, writeStamp } from './index.ts'
import { MAX_LOGICAL } from './stamp.ts'

const stamps: fc.Arbitrary<Stamp> = fc.record({
  wallMs: fc.integer({ min: 0, max: 2 ** 48 - 1 }),
  logical: fc.nat(MAX_LOGICAL),
  node: fc.nat(0xffffffff),
})

function bytesOf(stamp: Stamp): Uint8Array {
  const writer = new ByteWriter()
  writeStamp(stamp, writer)
  return writer.written()
}

describe('a hybrid clock', () => {
  it('only goes forward, whatever the wall clock does and others say', () => {
    fc.assert(
      fc.property(fc.array(fc.tuple(fc.nat(100), fc.option(fc.nat(100)))), (steps) => {
        let wallMs = 0
        let last: Stamp | undefined
        const clock = new HybridClock(() => wallMs, { node: 1 })
        for (const [now, heard] of steps) {
          wallMs = now
          const other = { wallMs: heard ?? 0, logical: 3, node: 2 }
          clock.observe(other)
          const stamp = clock.next()
          expect(compareStamps(stamp, other)).toBeGreaterThan(0)
          if (last !== undefined) expect(compareStamps(stamp, last)).toBeGreaterThan(0)
          last = stamp
        }
      }),
    )
  })

  it('refuses a stamp from too far ahead, names its node, and keeps its own time', () => {
    const clock = new HybridClock(() => 1000, { node: 1, maxAheadMs: 500 })
    clock.observe({ wallMs: 1500, logical: 0, node: 2 })
    const refused = { wallMs: 1501, logical: 0, node: 7 }
    expect(() => clock.observe(refused)).toThrow(ClockAheadError)
    expect(() => clock.observe(refused)).toThrow('the clock of node 7 is 501 ms ahead of ours')
    expect(clock.next()).toEqual({ wallMs: 1500, logical: 1, node: 1 })
    expect(clock.latestMs).toBe(1500)
  })

  it('borrows from the next millisecond when one is full', () => {
    const clock = new HybridClock(() => 5, { node: 1 })
    clock.observe({ wallMs: 5, logical: MAX_LOGICAL, node: 2 })
    expect(clock.next()).toEqual({ wallMs: 6, logical: 0, node: 1 })
  })

  it('gives a stamp later than what is already stored, though the wall clock was set back since', () => {
    const clock = new HybridClock(() => 5, { node: 1 })
    expect(clock.next({ wallMs: 9_000_000, logical: 4, node: 3 })).toEqual({ wallMs: 9_000_000, logical: 5, node: 1 })
  })

  it('has a node that fits into its stamps', () => {
    for (const node of [-1, 0.5, 2 ** 32]) expect(() => new HybridClock(() => 0, { node })).toThrow(OptionError)
  })
})

describe('a stamp', () => {
  it('is the same after it has been bytes, and they sort as stamps do', () => {
    fc.assert(
      fc.property(stamps, stamps, (a, b) => {
        expect(readStamp(new ByteReader(bytesOf(a)))).toEqual(a)
        expect(Math.sign(Buffer.compare(bytesOf(a), bytesOf(b)))).toBe(Math.sign(compareStamps(a, b)))
      }),
    )
  })

  it('is refused if it is later than the reader takes', () => {
    const bytes = bytesOf({ wallMs: 1001, logical: 0, node: 4 })
    expect(() => readStamp(new ByteReader(bytes, 1000))).toThrow(
      'a stamp of node 4 is 1 ms later than any that is taken',
    )
  })
})
