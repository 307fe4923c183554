import { expect, it } from 'vitest'
import { listNames } from './text.ts'

it('lists names up to the limit, and counts the rest', () => {
  expect(listNames([])).toBe('')
  expect(listNames(['a', 'b'], 2)).toBe('a, b')
  expect(listNames('abcdefg'.split(''))).toBe('a, b, c, d, e and 2 more')
})

it('escapes the control characters in a name', () => {
  expect(listNames(['a\nb'])).toBe('a\\u000ab')
})
