import fc from 'fast-check'
import { decodeLatin1 } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import { asciiValueOf, encodeValue, resolveCodec } from './codec.ts'

describe('asciiValueOf()', () => {
  const shortcutOf = (name: 'structured' | 'text' | 'json', value: unknown) =>
    asciiValueOf(resolveCodec(name), decodeLatin1(encodeValue(resolveCodec(name), value)))

  it.each([0, 1, 127, 128, 2000, 16_383])('returns an ASCII text of %i characters', (length) => {
    const text = 'a'.repeat(length)
    expect([shortcutOf('structured', text), shortcutOf('text', text)]).toEqual([text, text])
  })

  it('returns nothing but the value', () => {
    fc.assert(
      fc.property(fc.oneof(fc.jsonValue(), fc.string({ unit: 'binary' })), (value) => {
        for (const name of ['structured', 'json'] as const) expect(shortcutOf(name, value) ?? value).toEqual(value)
      }),
    )
  })

  it.each(['\u0006', '\u0006\u0002a', '\u0006\u0001ab', '\u0006\u0081'])(
    'leaves the damaged payload %j alone',
    (payload) => {
      expect(asciiValueOf(resolveCodec('structured'), payload)).toBeUndefined()
    },
  )
})
