import { describe, expect, it } from 'vitest'
import { trimFloatNoise } from './trim-float-noise.ts'

describe('trimFloatNoise', () => {
  it('rounds to twelve significant digits and leaves shorter numbers unchanged', () => {
    expect([0.1 + 0.2, 7 * 0.1, 1 / 3, -3e-7, 0, 1e21].map(trimFloatNoise)).toEqual([
      0.3, 0.7, 0.333333333333, -3e-7, 0, 1e21,
    ])
  })
})
