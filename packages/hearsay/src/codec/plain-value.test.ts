import { runInNewContext, runInThisContext } from 'node:vm'
import fc from 'fast-check'
import { ByteReader, DecodeError } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import {
  compareValues,
  copyValue,
  encodeValue,
  keyOfValue,
  type PlainValue,
  PlainValueError,
  readValue,
  sizeOfValue,
} from './plain-value.ts'

const values = fc.letrec<{ value: PlainValue }>((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    fc.constant(null),
    fc.boolean(),
    fc.maxSafeInteger(),
    fc.double({ noDefaultInfinity: true, noNaN: true }),
    fc.string({ unit: 'grapheme' }),
    fc.uint8Array({ maxLength: 5 }),
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(fc.string({ maxLength: 9 }), tie('value'), { maxKeys: 4, noNullPrototype: true }),
  ),
})).value

describe('a plain value', () => {
  it('round-trips through its encoding', () => {
    fc.assert(
      fc.property(values, (value) => {
        expect(encodeValue(copyValue(value))).toEqual(encodeValue(value))
      }),
    )
    const sample = { text: 'ü', list: [1, -1, 0.5, null], bytes: Uint8Array.of(1, 2), ['__proto__']: true }
    expect(copyValue(sample)).toEqual(sample)
  })

  it('has the same encoding regardless of key order', () => {
    expect(encodeValue({ a: 1, b: 2 })).toEqual(encodeValue({ b: 2, a: 1 }))
    expect(encodeValue(-0)).toEqual(encodeValue(0))
  })

  it('has the size of its encoding', () => {
    fc.assert(fc.property(values, (value) => sizeOfValue(value) === encodeValue(value).length))
  })

  it('has a key that no string shares', () => {
    fc.assert(fc.property(values, (value) => keyOfValue([value]) !== keyOfValue(keyOfValue([value]))))
  })

  it('is totally ordered', () => {
    fc.assert(
      fc.property(values, values, values, (a, b, c) => {
        expect(compareValues(a, b) + compareValues(b, a)).toBe(0)
        expect(compareValues(a, b) === 0).toBe(keyOfValue(a) === keyOfValue(b))
        if (compareValues(a, b) <= 0 && compareValues(b, c) <= 0) expect(compareValues(a, c)).toBeLessThanOrEqual(0)
      }),
    )
  })

  it('cannot contain unsupported types or excessive nesting', () => {
    const nested = Array.from({ length: 70 }).reduce<PlainValue>((inner) => [inner], 1)
    for (const value of [undefined, Number.NaN, () => 1, new Date(0), 1n, [undefined], nested]) {
      expect(() => encodeValue(value as PlainValue)).toThrow(PlainValueError)
    }
  })

  it('may be an object, array or Uint8Array from another realm', () => {
    const foreign = runInNewContext('({ on: true, list: [1, { bytes: Uint8Array.of(1, 2) }] })') as PlainValue
    expect(encodeValue(foreign)).toEqual(encodeValue({ on: true, list: [1, { bytes: Uint8Array.of(1, 2) }] }))
  })

  it.each([
    'new (class Point {})()',
    'new (class Object {})()',
    'Object.create(class extends null {}.prototype)',
    'Object.create(Object.create(null))',
    'Object.create({ inherited: true })',
    'new Date(0)',
    '({ [Symbol()]: 1 })',
    'new Map()',
    'new Uint16Array(1)',
    'new DataView(new ArrayBuffer(1))',
  ])('cannot be %s, from any realm', (source) => {
    for (const value of [runInThisContext(source), runInNewContext(source)] as PlainValue[]) {
      expect(() => encodeValue(value)).toThrow(PlainValueError)
    }
  })

  it('is decoded from arbitrary bytes or rejected with DecodeError', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
        try {
          const value = readValue(new ByteReader(bytes))
          expect(encodeValue(copyValue(value))).toEqual(encodeValue(value))
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError)
        }
      }),
      { numRuns: 500 },
    )
    expect(() => readValue(new ByteReader(new Uint8Array(100).fill(8)))).toThrow('the number of items')
    expect(() => readValue(new ByteReader(Uint8Array.of(9, 2, 1, 98, 0, 1, 97, 0)))).toThrow('a name is out of order')
  })
})
