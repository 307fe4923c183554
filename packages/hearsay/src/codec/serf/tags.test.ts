import { decode as decodeMsgpack } from '@msgpack/msgpack'
import fc from 'fast-check'
import { encodeUtf8, WireError } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { decodeTags, encodeTags } from './tags.ts'

describe('tags in member metadata', () => {
  const dictionaries = fc.dictionary(
    fc.string({ unit: 'binary', maxLength: 20 }),
    fc.string({ unit: 'binary', maxLength: 40 }),
  )

  it('round-trip with any tag names', () => {
    fc.assert(
      fc.property(dictionaries, (tags) => {
        expect({ ...decodeTags(encodeTags(tags)) }).toEqual({ ...tags })
      }),
    )
    const odd = JSON.parse('{"__proto__": "a", "constructor": "b"}') as Record<string, string>
    expect(Object.entries(decodeTags(encodeTags(odd)))).toEqual(Object.entries(odd))
  })

  it('are encoded as ff and a standard msgpack map', () => {
    const meta = encodeTags({ role: 'web', dc: 'é' })
    expect(meta[0]).toBe(0xff)
    expect(decodeMsgpack(meta.subarray(1))).toEqual({ dc: 'é', role: 'web' })
    expect([...encodeTags({})]).toEqual([0xff, 0x80])
  })

  it('encode to the same bytes regardless of insertion order', () => {
    expect(encodeTags({ b: '1', a: '2', ab: '3' })).toEqual(encodeTags({ ab: '3', a: '2', b: '1' }))
    const order = Object.keys(decodeMsgpack(encodeTags({ '\u{1f600}': '', '\uffff': '', z: '' }).subarray(1)) as object)
    expect(order).toEqual(['z', '\uffff', '\u{1f600}']) // sorted by UTF-8 bytes, not UTF-16 code units
  })

  it('are never truncated, so the caller can detect more than 512 bytes', () => {
    const lengths = [506, 507, 508].map((length) => encodeTags({ a: 'x'.repeat(length - 1) }).length)
    expect(lengths).toEqual([512, 513, 514])
    const tags = { a: 'x'.repeat(5000) }
    expect({ ...decodeTags(encodeTags(tags)) }).toEqual(tags)
  })

  it('decode an old node’s metadata as its role', () => {
    expect({ ...decodeTags(encodeUtf8('web')) }).toEqual({ role: 'web' })
    expect({ ...decodeTags(new Uint8Array(0)) }).toEqual({}) // a plain memberlist member has no metadata
  })

  it('are rejected if the map is malformed', () => {
    for (const rest of [
      [],
      [0x81],
      [0x81, 0xa1, 0x61],
      [0x07],
      [0x81, 0xa1, 0x61, 0x07],
      [0xdf, 0xff, 0xff, 0xff, 0xff],
    ])
      expect(() => decodeTags(Uint8Array.of(0xff, ...rest))).toThrow(WireError)
  })
})
