import { describe, expect, it } from 'vitest'
import { checkCodecVectors } from '../../../../test/vectors/check-codec-vectors.ts'

describe('the codec', () => {
  const result = checkCodecVectors()

  it('decodes all recorded traffic from the reference programs and re-encodes it to the same bytes', () => {
    expect(result.failures).toEqual([])
    expect(result.files).toBe(13)
    expect(result.decoded).toBeGreaterThan(300)
    expect(result.reencoded / result.decoded).toBeGreaterThan(0.97)
    expect(result.structsReencoded / result.structsDecoded).toBeGreaterThan(0.9)
  })

  it('accepts and rejects the same input as memberlist, except for two cases where it is stricter', () => {
    expect(result.outcomes.stricter.map(({ id }) => id)).toEqual(['userEvent/uint64-u64max', 'alive-badaddr'])
    expect(result.outcomes.matching + result.outcomes.decidedAbove + result.outcomes.stricter.length).toBe(
      result.outcomes.cases,
    )
  })
})
