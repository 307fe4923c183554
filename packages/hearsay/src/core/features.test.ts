import { describe, expect, it } from 'vitest'
import { FEATURES, type Feature, hasFeature, withFeatures } from './features.ts'

const VERSIONS = [1, 5, 2, 2, 5, 4]
const all = Object.keys(FEATURES) as Feature[]

describe('features', () => {
  it('are encoded as a maximum version far above memberlist’s', () => {
    expect(withFeatures(VERSIONS, ['heartbeats'])).toEqual([1, 0x69, 2, 2, 5, 4])
    expect(withFeatures(VERSIONS, ['broadcasts', 'heartbeats'])).toEqual([1, 0x6b, 2, 2, 5, 4])
    expect(withFeatures(VERSIONS, [])).toEqual(VERSIONS)
  })

  it('are decoded independently of each other', () => {
    for (const feature of all) {
      const versions = withFeatures(VERSIONS, [feature])
      expect(all.filter((other) => hasFeature({ versions }, other))).toEqual([feature])
    }
  })

  it('are absent for memberlist’s current and future versions, and for an empty version list', () => {
    for (let maxVersion = 0; maxVersion < 256; maxVersion++) {
      if (maxVersion >= 0x68 && maxVersion < 0x70) continue
      for (const feature of all) expect(hasFeature({ versions: [1, maxVersion, 2] }, feature)).toBe(false)
    }
    expect(hasFeature({ versions: [] }, 'heartbeats')).toBe(false)
  })
})
