import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { Protocol } from '../core/protocol.ts'
import { readProtocols, readTrailer, supportOf, withoutTrailer, writeTrailer } from './metadata.ts'

function protocol(id: number, version: number, minVersion = version): Protocol {
  return { name: `p${id}`, id, version, minVersion, tags: {}, codecs: {} }
}

describe('the metadata trailer', () => {
  it('has the documented layout', () => {
    const trailer = writeTrailer(0x0102_0304_0506, [protocol(3, 1), protocol(4, 7, 5)])
    expect([...trailer]).toEqual([1, 2, 3, 4, 5, 6, 6, 1, 9, 7, 5, 11, 0x68, 0xc1])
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
