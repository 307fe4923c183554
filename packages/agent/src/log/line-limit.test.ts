import { describe, expect, it } from 'vitest'
import { LineLimit } from './line-limit.ts'

describe('the limit of lines', () => {
  it('lets twenty of a kind through in ten seconds, and says then how many it left out', () => {
    let now = 0
    const limit = new LineLimit(() => now)
    const taken = Array.from({ length: 25 }, () => limit.take('member web-1 updated'))
    expect(taken.filter((missed) => missed === 0)).toHaveLength(20)
    expect(taken.slice(20)).toEqual(Array.from({ length: 5 }, () => undefined))
    expect(limit.take('member web-2 updated')).toBe(0)
    now = 10_000
    expect([limit.take('member web-1 updated'), limit.take('member web-1 updated')]).toEqual([5, 0])
  })
})
