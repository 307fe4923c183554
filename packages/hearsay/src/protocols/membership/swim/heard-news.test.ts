import { describe, expect, it } from 'vitest'
import { HeardNews } from './heard-news.ts'

describe('HeardNews', () => {
  it('a piece of news is new once', () => {
    const heard = new HeardNews()
    expect(heard.has(7)).toBe(false)
    heard.add(7)
    expect([heard.has(7), heard.has(8)]).toEqual([true, false])
  })

  it('much later news makes room for itself: what came up before it is never taken for heard', () => {
    const heard = new HeardNews()
    heard.add(1)
    expect(heard.has(1_000_000)).toBe(false)
    heard.add(1_000_000)
    heard.add(1)
    expect([heard.has(1_000_000), heard.has(1_000_001), heard.has(1)]).toEqual([true, false, false])
  })

  it('what is forgotten is new again', () => {
    const heard = new HeardNews()
    heard.add(3)
    heard.clear()
    expect(heard.has(3)).toBe(false)
  })
})
