import { expect, it } from 'vitest'
import { flatString } from './flat-string.ts'

it('flatString converts any number of code units', () => {
  for (const length of [0, 1, 4096, 4097, 300_000]) {
    const units = Uint16Array.from({ length }, (_, i) => (i * 7) % 65_536)
    const text = flatString(units)
    expect(text.length).toBe(length)
    expect(units.every((unit, i) => text.charCodeAt(i) === unit)).toBe(true)
  }
})
