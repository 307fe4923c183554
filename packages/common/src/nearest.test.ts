import { describe, expect, it } from 'vitest'
import { nearest } from './nearest.ts'

describe('nearest', () => {
  it('returns the known name with the smallest edit distance', () => {
    expect(nearest('tydi', ['interop', 'tidy', 'loss'])).toBe('tidy')
    expect(nearest('inter', ['tidy', 'interop', 'loss'])).toBe('interop')
    expect(nearest('x', [])).toBeUndefined()
  })

  it('accepts swapped letters, another case and an abbreviation', () => {
    expect(nearest('tpc', ['udp', 'tcp'])).toBe('tcp')
    expect(nearest('LAN', ['wan', 'lan'])).toBe('lan')
    expect(nearest('swim', ['sim-run', 'swim-at-scale'])).toBe('swim-at-scale')
  })

  it.each(['whatsapp', 'loud', 'color', 'x', ''])('returns no unrelated name for "%s"', (name) => {
    expect(nearest(name, ['cassandra', 'consul', 'info', 'loss', 'k'])).toBeUndefined()
  })
})
