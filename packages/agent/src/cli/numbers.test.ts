import { InvalidArgumentError } from 'commander'
import { describe, expect, it } from 'vitest'
import { countUpTo, durationIn, seedNumber, shareAboveZero, timerMs, timerSeconds } from './numbers.ts'

/** Parses each text. Rejected texts yield undefined. */
function results(read: (text: string) => number, ...texts: string[]): (number | undefined)[] {
  return texts.map((text) => {
    try {
      return read(text)
    } catch (error) {
      expect(error).toBeInstanceOf(InvalidArgumentError)
      return undefined
    }
  })
}

describe('numeric option parsers', () => {
  it('timerSeconds accepts delays that fit in a timer, and timerMs rounds them', () => {
    expect(results(timerSeconds, '0.0005', '20', '2147483').map((value) => value && timerMs(value))).toEqual([
      1, 20_000, 2_147_483_000,
    ])
    expect(results(timerSeconds, '', '0', '-1', '2147484', '1e300', 'NaN')).toEqual(new Array(6).fill(undefined))
    expect(results(timerSeconds, '596h', '597h')).toEqual([2_145_600, undefined])
    expect(timerMs(timerSeconds('1100ms'))).toBe(1100)
  })

  it('durationIn converts a duration to the unit of the flag, which also applies to a bare number', () => {
    expect(results(durationIn('s'), '500ms', '2s', '5m', '1h', '1.5s', '7')).toEqual([0.5, 2, 300, 3600, 1.5, 7])
    expect(results(durationIn('ms'), '500ms', '2s', '5m', '1h', '7')).toEqual([500, 2000, 300_000, 3_600_000, 7])
  })

  it('durationIn rejects malformed and negative durations, and zero unless it is allowed', () => {
    const invalid = ['', 's', 'ms', ' s', '2d', '2sec', '1h30', '-1s', '0s', '0', 'Infinitys']
    expect(results(durationIn('s'), ...invalid)).toEqual(invalid.map(() => undefined))
    expect(results(durationIn('ms', { allowZero: true }), '0', '0s', '-1')).toEqual([0, 0, undefined])
  })

  it('countUpTo accepts integers from 1 to the maximum', () => {
    expect(results(countUpTo(50), '1', '50')).toEqual([1, 50])
    expect(results(countUpTo(50), '', '0', '51', '-1', '1.5', 'many')).toEqual(new Array(6).fill(undefined))
    expect(() => countUpTo(50)('51')).toThrow('It must be a whole number from 1 to 50.')
  })

  it('seedNumber accepts non-negative safe integers', () => {
    expect(results(seedNumber, '0', '7', '9007199254740991')).toEqual([0, 7, Number.MAX_SAFE_INTEGER])
    expect(results(seedNumber, '', '-1', '1.5', '0x10', '1e3', '9007199254740993')).toEqual(
      new Array(6).fill(undefined),
    )
  })

  it('shareAboveZero accepts fractions above 0 and up to 1', () => {
    expect(results(shareAboveZero, '1', '0.01')).toEqual([1, 0.01])
    expect(results(shareAboveZero, '', '0', '-0.1', '1.01', 'half')).toEqual(new Array(5).fill(undefined))
  })
})
