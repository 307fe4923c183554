import { describe, expect, it } from 'vitest'
import { OptionError } from './error-classes.ts'
import { resolveNumericOptions } from './numeric-options.ts'

interface Options {
  readonly size: number
  readonly pauseMs: number
}

const DEFAULTS: Options = { size: 3, pauseMs: 0 }
const LIMITS = { size: { min: 1, max: 9, integer: true }, pauseMs: { min: 0, max: Number.POSITIVE_INFINITY } }

function check(overrides: unknown): Options {
  return resolveNumericOptions('Box', DEFAULTS, LIMITS, overrides as Partial<Options>)
}

describe('numeric options', () => {
  it('override the defaults unless they are undefined', () => {
    expect(check({ size: 4, pauseMs: undefined })).toEqual({ size: 4, pauseMs: 0 })
    expect(check({ pauseMs: Number.POSITIVE_INFINITY })).toEqual({ size: 3, pauseMs: Number.POSITIVE_INFINITY })
  })

  it.each([
    [{ size: 0 }, 'Box.size is 0, but must be an integer from 1 to 9'],
    [{ size: 2.5 }, 'Box.size is 2.5, but must be an integer from 1 to 9'],
    [{ size: '4' }, 'Box.size is 4, but must be an integer from 1 to 9'],
    [{ pauseMs: Number.NaN }, 'Box.pauseMs is NaN, but must be a number from 0 to Infinity'],
    [{ sise: 4 }, 'unknown Box option "sise"; did you mean "size"? Valid names: size, pauseMs'],
    [{ constructor: 1 }, 'unknown Box option "constructor"'],
  ])('are named in the error when invalid: %o', (overrides, message) => {
    expect(() => check(overrides)).toThrow(message)
    expect(() => check(overrides)).toThrow(OptionError)
  })
})
