import fc from 'fast-check'
import { WireError } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { checkCoordinateBytes } from '../../../../../test/vectors/check-coordinate-vectors.ts'
import { origin } from '../../membership/coordinates/coordinate.ts'
import { coordinateCodec, decodeCoordinate, encodeCoordinate } from './coordinates.ts'

describe('a coordinate on the wire', () => {
  it('matches the bytes that Serf agents send', () => {
    const { checked, failures } = checkCoordinateBytes()
    expect(failures).toEqual([])
    expect(checked).toBeGreaterThan(1)
    expect(encodeCoordinate(origin())).toHaveLength(130)
  })

  it('is rejected for another version or truncated input, and survives arbitrary bytes', () => {
    const bytes = encodeCoordinate(origin())
    for (const bad of [bytes.with(0, 2), bytes.slice(0, 129), new Uint8Array(0)]) {
      expect(() => decodeCoordinate(bad)).toThrow(WireError)
      expect(coordinateCodec.decode(bad)).toBeUndefined()
    }
    const property = fc.property(fc.uint8Array({ maxLength: 200 }), (noise) => {
      coordinateCodec.decode(Uint8Array.of(1, ...noise))
    })
    fc.assert(property)
  })
})
