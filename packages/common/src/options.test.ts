import { describe, expect, it } from 'vitest'
import { checkOptions, choices, integers, numbers, resolveOptions, SIGNAL, STRINGS } from './options.ts'

interface Box {
  readonly size: number
  readonly pauseMs: number
  readonly mode: 'push' | 'pull'
}

function box(overrides: unknown): Box {
  return resolveOptions<Box>('Box', overrides as Partial<Box>, {
    size: [3, integers(1, 9)],
    pauseMs: [0, numbers(0)],
    mode: ['push', choices('push', 'pull')],
  })
}

describe('options', () => {
  it('override the defaults unless they are undefined', () => {
    expect(box({ size: 4, pauseMs: undefined })).toEqual({ size: 4, pauseMs: 0, mode: 'push' })
    expect(box({ pauseMs: Infinity, mode: 'pull' })).toEqual({ size: 3, pauseMs: Infinity, mode: 'pull' })
  })

  it.each([
    [{ size: 0 }, 'Box.size is 0, but must be an integer from 1 to 9'],
    [{ size: 2.5 }, 'Box.size is 2.5, but must be an integer from 1 to 9'],
    [{ size: '4' }, 'Box.size is "4", but must be an integer from 1 to 9'],
    [{ size: Object.create(null) as object }, 'Box.size is an object, but must be an integer from 1 to 9'],
    [{ pauseMs: Number.NaN }, 'Box.pauseMs is NaN, but must be a number of at least 0'],
    [{ mode: 'shout' }, 'Box.mode is "shout", but must be one of push, pull'],
    [{ sise: 4 }, 'unknown Box option "sise"; did you mean "size"? Valid names: size, pauseMs, mode'],
    [{ constructor: 1 }, 'unknown Box option "constructor"'],
  ])('are named in the error when invalid: %o', (overrides, message) => {
    expect(() => box(overrides)).toThrow(message)
    expect(() => box(overrides)).toThrow(
      expect.objectContaining({ code: 'ERR_BAD_OPTION', option: `Box.${Object.keys(overrides).join()}` }),
    )
  })

  it('accept any of several rules, and list them all in the error', () => {
    const check = (join: unknown): unknown => checkOptions({ join }, { join: ['string', STRINGS] })
    expect([check('a'), check(['a'])]).toEqual([{ join: 'a' }, { join: ['a'] }])
    expect(() => check([7])).toThrow('join is an array, but must be a string or an array of strings')
  })

  it('do not quote a string of the wrong type, which may be a secret', () => {
    expect(() => checkOptions({ strict: 'secret' }, { strict: 'object' })).toThrow(
      'strict is a string, but must be an object',
    )
  })

  it('reject a controller in the place of its signal', () => {
    expect(() => checkOptions({ signal: new AbortController() }, { signal: SIGNAL })).toThrow('controller.signal')
  })
})
