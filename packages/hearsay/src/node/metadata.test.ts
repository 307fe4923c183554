import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { Protocol } from '../core/protocol.ts'
import { readLocation, readProtocols, readTrailer, supportOf, withoutTrailer, writeTrailer } from './metadata.ts'

function protocol(id: number, version: number, minVersion = version): Protocol {
  return { name: `p${id}`, id, version, minVersion, tags: {}, codecs: {} }
}

describe('the metadata trailer', () => {
  it('has the documented layout', () => {
    const trailer = writeTrailer(0x0102_0304_0506, [protocol(3, 1), protocol(4, 7, 5)])
    expect([...trailer]).toEqual([1, 2, 3, 4, 5, 6, 6, 1, 9, 7, 5, 11, 0x68, 0xc1])
  })

  it('has the location between the instance id and the protocols', () => {
    const bytes = writeTrailer(1, [protocol(3, 1)], { region: 'eu', zone: 'a' })
    expect([...bytes]).toEqual([0, 0, 0, 0, 0, 1, 0, 2, 0x65, 0x75, 1, 0x61, 6, 1, 14, 0x68, 0xc1])
    expect(readTrailer(bytes)?.protocols).toEqual(Uint8Array.of(6, 1))
  })

  it('yields only valid names from a malformed location', () => {
    const byte = fc.oneof(fc.nat(4), fc.constantFrom(0x1b, 0x61, 0xff))
    fc.assert(
      fc.property(fc.array(byte, { maxLength: 8 }), (bytes) => {
        const trailer = readTrailer(Uint8Array.of(0, 0, 0, 0, 0, 1, 0, ...bytes, 7 + bytes.length, 0x68, 0xc1))
        const { region, zone } = readLocation(trailer?.location as Uint8Array)
        expect(region + zone).toMatch(/^a*$/)
      }),
      { numRuns: 2000 },
    )
  })

  it('is read back after any tags', () => {
    const protocols = [protocol(3, 1), protocol(1000, 255, 1), protocol(65_535, 2)]
    fc.assert(
      fc.property(fc.uint8Array(), fc.integer({ min: 1, max: 2 ** 48 - 1 }), (tags, instance) => {
        const meta = Uint8Array.of(...tags, ...writeTrailer(instance, protocols))
        const trailer = readTrailer(meta)
        expect([withoutTrailer(meta), trailer?.instance]).toEqual([tags, instance])
        expect([...readProtocols(trailer?.protocols as Uint8Array)]).toEqual(protocols.map((p) => [p.id, supportOf(p)]))
      }),
    )
  })

  it('can be malformed without causing an exception', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), fc.nat(50), (bytes, length) => {
        const trailer = readTrailer(Uint8Array.of(...bytes, length, 0x68, 0xc1))
        if (length < 6 || length > bytes.length) expect(trailer).toBeUndefined()
        else expect(readProtocols(trailer?.protocols ?? bytes).size).toBeLessThanOrEqual(bytes.length / 2)
      }),
    )
  })

  it('rejects more protocols than fit', () => {
    const protocols = Array.from({ length: 60 }, (_, i) => protocol(1000 + i, 1))
    expect(() => writeTrailer(1, protocols)).toThrow(/too many/)
  })
})
