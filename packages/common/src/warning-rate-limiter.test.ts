import { describe, expect, it } from 'vitest'
import { WarningRateLimiter } from './rate-limiter.ts'

describe('WarningRateLimiter', () => {
  it('allows one warning a minute per peer and code', () => {
    let now = 0
    const limiter = new WarningRateLimiter(() => now)
    const allows = (code: string, peer?: string): boolean => limiter.allows({ code, message: `at ${now}`, peer })
    expect([allows('a', 'x'), allows('a', 'x'), allows('b', 'x'), allows('a', 'y'), allows('a')]).toEqual([
      true,
      false,
      true,
      true,
      true,
    ])
    now = 59_999
    expect(allows('a', 'x')).toBe(false)
    now = 60_000
    expect([allows('a', 'x'), allows('a', 'x')]).toEqual([true, false])
  })

  it('bounds the warnings of a flood from many addresses, and still allows other codes', () => {
    const limiter = new WarningRateLimiter(() => 0)
    const flood = Array.from({ length: 5000 }, (_, i) => ({ code: 'a', message: '', peer: `host-${i}` }))
    expect(flood.filter((warning) => limiter.allows(warning))).toHaveLength(64)
    expect(limiter.allows({ code: 'b', message: '' })).toBe(true)
  })
})
