import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { varintLength, VarintReader, writeVarint } from './varint.ts'

function written(...values: number[]): Uint8Array {
  const bytes = new Uint8Array(values.reduce((sum, value) => sum + varintLength(value), 0))
  expect(values.reduce((at, value) => writeVarint(value, bytes, at), 0)).toBe(bytes.length)
  return bytes
}

describe('varints', () => {
  it('round-trip at any size', () => {
    const values = fc.array(fc.oneof(fc.maxSafeNat(), fc.nat(300)))
    fc.assert(
      fc.property(values, (all) => {
        const reader = new VarintReader(written(...all))
        expect(all.map(() => reader.next())).toEqual(all)
        expect(reader.next()).toBeNaN()
      }),
    )
  })

  it('use the same encoding as protobuf', () => {
    expect([...written(1), ...written(300)]).toEqual([1, 0xac, 0x02])
    expect(varintLength(Number.MAX_SAFE_INTEGER)).toBe(8)
  })

  it('read as NaN when truncated or at least 2^53, as does everything after them', () => {
    for (const bytes of [[], [0x80], [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f, 1], new Array(20).fill(0x80)]) {
      const reader = new VarintReader(Uint8Array.from(bytes))
      expect([reader.next(), reader.next()]).toEqual([Number.NaN, Number.NaN])
      expect([reader.take(0), reader.take(1)]).toEqual([undefined, undefined])
    }
  })

  it('cannot encode negative, fractional or unsafe numbers', () => {
    for (const value of [-1, 0.5, 2 ** 53, Number.NaN]) {
      expect(() => writeVarint(value, new Uint8Array(16), 0)).toThrow(RangeError)
    }
  })

  it('can be used as a length prefix', () => {
    const reader = new VarintReader(Uint8Array.of(2, 7, 8, 9))
    expect(reader.take(reader.next())).toEqual(Uint8Array.of(7, 8))
    expect(reader.isAtEnd).toBe(false)
    expect(reader.rest()).toEqual(Uint8Array.of(9))
    expect(reader.isAtEnd).toBe(true)
    expect(reader.take(2)).toBeUndefined()
  })
})
