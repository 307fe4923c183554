import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { fromHex } from '../../../../../test/vectors/vector-files.ts'
import { WireError } from '../wire-error.ts'
import { decodeUnit, encodeUnit, type TransportUnit, UNIT_HEADER_BYTES } from './transport-unit.ts'

const anyUnit: fc.Arbitrary<TransportUnit> = fc.record({
  kind: fc.constantFrom('stream', 'packet'),
  from: fc.string({ maxLength: 40 }),
  message: fc.uint8Array({ maxLength: 2000 }),
})

describe('a unit of the TLS transport', () => {
  it('comes back as it was, behind its length', () => {
    fc.assert(
      fc.property(anyUnit, (unit) => {
        const bytes = encodeUnit(unit)
        expect(new DataView(bytes.buffer).getUint32(0, true)).toBe(bytes.length - UNIT_HEADER_BYTES)
        expect(decodeUnit(bytes.subarray(UNIT_HEADER_BYTES))).toEqual(unit)
      }),
    )
  })

  it('is laid out as Alertmanager has it: the kind "stream" is 0, and left out', () => {
    const unit = { kind: 'stream', from: 'a:1', message: new Uint8Array(0) } as const
    expect(encodeUnit(unit)).toEqual(fromHex('0d0000000a0676302e312e301a03613a31'))
  })

  it('of any bytes is read or refused with a WireError', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        try {
          expect(decodeUnit(bytes).kind).toMatch(/stream|packet/)
        } catch (error) {
          expect(error).toBeInstanceOf(WireError)
        }
      }),
    )
    expect(() => decodeUnit(fromHex('0a0676302e322e30'))).toThrow('version "v0.2.0"')
  })
})
