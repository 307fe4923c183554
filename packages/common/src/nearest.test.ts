import { describe, expect, it } from 'vitest'
import { nearest } from './text.ts'

describe('nearest', () => {
  it('returns the known name with the smallest edit distance', () => {
    expect(nearest('tydi', ['interop', 'tidy', 'loss'])).toBe('tidy')
    expect(nearest('inter', ['tidy', 'interop', 'loss'])).toBe('interop')
    expect(nearest('x', [])).toBeUndefined()
  })
})
