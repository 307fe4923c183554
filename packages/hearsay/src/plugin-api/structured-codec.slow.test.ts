import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import { DecodeError } from 'hearsay-common'
import { describe, expect, expectTypeOf, it } from 'vitest'
import { decodeBounded, decodeStructured, encodeStructured } from './structured-codec.ts'
import { dataNetwork } from '../../../../test/support/data-node.ts'

const roundTrip = (value: unknown): unknown => decodeStructured(encodeStructured(value))
const nested = (depth: number): unknown => (depth === 0 ? 0 : [nested(depth - 1)])

const halves = fc.string({
  unit: fc.constantFrom('\ud83d', '\ude00', '\udcc3', '\udca9', '\ufffd', '\ud7ff', 'é', 'a'),
})
const text = fc.oneof(
  halves,
  fc.string({ unit: 'binary' }),
  fc.string({ unit: 'binary', minLength: 60, maxLength: 200 }),
)
const { value: values } = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    fc.oneof(
      fc.constantFrom(undefined, null, true, false, -0, 2 ** 53 - 1, 2 ** 53),
      fc.double(),
      fc.maxSafeInteger(),
      fc.bigInt(),
      fc.date(),
      fc.uint8Array(),
      text,
    ),
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(text, tie('value'), { maxKeys: 4, noNullPrototype: true }),
    fc.array(tie('value'), { maxLength: 4 }).map((items) => new Set(items)),
    fc.array(fc.tuple(tie('value'), tie('value')), { maxLength: 4 }).map((entries) => new Map(entries)),
  ),
}))

describe('the structured codec', () => {
  it('returns an equal value', () => {
    fc.assert(
      fc.property(values, (value) => {
        expect(roundTrip(value)).toStrictEqual(value)
      }),
      { numRuns: 1000 },
    )
  })

  it.each([
    ['a byte order mark', ['\ufeffa', '\ufeff'.repeat(100)]],
    ['arrays as the keys and values of a Map', new Map([[[1, [2]], [[3]]]])],
    ['64 levels of nesting', nested(64)],
    ['the longest bigint', 10n ** 1023n],
  ])('keeps %s', (_, value) => expect(roundTrip(value)).toStrictEqual(value))

  it('keeps "__proto__" as an ordinary key', () => {
    const decoded = roundTrip(JSON.parse('{ "__proto__": { "isAdmin": true } }')) as object
    expect(Object.getPrototypeOf(decoded)).toBe(Object.prototype)
    expect(Object.keys(decoded)).toEqual(['__proto__'])
  })

  it('accepts the values of another realm, Buffers and objects without a prototype', () => {
    const source = '({ a: [new Date(1), new Map([[1, 2]]), new Set([3]), new Uint8Array([4])] })'
    const expected = { a: [new Date(1), new Map([[1, 2]]), new Set([3]), Uint8Array.of(4)] }
    expect(roundTrip(runInNewContext(source))).toStrictEqual(expected)
    expect(roundTrip([Buffer.of(1), Object.create(null)])).toStrictEqual([Buffer.of(1), {}])
  })

  it('returns bytes that are a plain copy, even if the input is a Buffer', () => {
    const input = Buffer.from(encodeStructured(Uint8Array.of(1, 2)))
    const decoded = decodeStructured(input)
    input.fill(0)
    expect(decoded).toStrictEqual(Uint8Array.of(1, 2))
  })

  it.each([
    '() => {}',
    'Symbol()',
    '({ [Symbol()]: 1 })',
    'new (class Order {})()',
    'Object.create({ inherited: 1 })',
    '/a/',
    'Promise.resolve()',
    'new (class Index extends Map { name = "a" })()',
    'new (class List extends Array { total = 7 })()',
    'new (class Price { unit = "INR"; #paise = 5; get paise() { return this.#paise } })()',
    'new (class extends (class { #id = 5; id() { return this.#id } }) { name = "a" })()',
    'new WeakMap()',
    '({ onDone() {} })',
    'new (class Loop { toJSON() { return new Loop() } })()',
    'new (class Map { *[Symbol.iterator]() {} })()',
    'new (class Date {})()',
    'Object.create(Map.prototype)',
    'new Array(1e7)',
    '10n ** 1024n',
    'const a = {}; a.left = a.right = a',
    'Array.from({ length: 65 }).reduce((inner) => [inner], 0)',
  ])('rejects %s', (source) => {
    const value: unknown = runInNewContext(source)
    expect(() => encodeStructured(value)).toThrow(expect.objectContaining({ code: 'ERR_NOT_PLAIN' }))
  })

  it.each([
    ['no bytes', []],
    ['an unknown type', [14]],
    ['trailing bytes', [1, 1]],
    ['a length beyond the input', [8, 0xff, 0xff, 0xff, 0xff, 0x0f]],
    ['a Map key without a value', [12, 1, 1]],
    ['invalid UTF-8', [6, 1, 0xff]],
    ['invalid UTF-8 in a long string', [6, 100, ...Array.from({ length: 100 }, () => 0xff)]],
    ['a bigint that is not a number', [11, 1, 0x78]],
    ['endless nesting', Array.from({ length: 100_000 }, (_, i) => (i % 2 === 0 ? 8 : 1))],
  ])('does not decode %s', (_, bytes) => {
    expect(() => decodeStructured(Uint8Array.from(bytes))).toThrow(DecodeError)
  })

  it('decodes damaged bytes to a value that it can encode, or throws a DecodeError', () => {
    const edits = fc.array(fc.tuple(fc.nat(), fc.oneof(fc.nat(14), fc.nat(255))), { minLength: 1, maxLength: 3 })
    const property = fc.property(values, edits, (value, changes) => {
      const bytes = encodeStructured(value)
      for (const [at, byte] of changes) bytes[at % bytes.length] = byte
      try {
        encodeStructured(decodeStructured(bytes))
      } catch (error) {
        expect(error).toBeInstanceOf(DecodeError)
      }
    })
    fc.assert(property, { numRuns: 1500 })
  })

  it.each([
    ['a long string', 'gossip '.repeat(150_000)],
    ['many records', Array.from({ length: 5000 }, (_, id) => ({ id, name: `user ${id}`, score: id / 7, tags: ['a'] }))],
  ])('needs at most 25 times the CPU time of JSON for %s', (_, value) => {
    const cost = (action: () => unknown): number => {
      const samples = Array.from({ length: 8 }, () => {
        const before = process.cpuUsage()
        for (let i = 0; i < 3; i++) action()
        const { user, system } = process.cpuUsage(before)
        return user + system
      })
      return Math.min(...samples)
    }
    const json = cost(() => JSON.parse(Buffer.from(JSON.stringify(value)).toString()))
    expect(cost(() => roundTrip(value)) / json).toBeLessThan(25)
  })

  it.each([
    ['values', [1, 2, 3, 4, 5], [1, 2, 3, 4, 5, 6]],
    ['objects', [new Map(), 1n], [new Map(), 1n, Uint8Array.of()]],
    ['property names', [{ a: 1, b: 1 }, { a: 1 }], [{ a: 1, b: 1 }, { c: 1 }]],
  ])('limits the number of %s', (what, atLimit, overLimit) => {
    const decode = (value: unknown) => decodeBounded(encodeStructured(value), { values: 6, objects: 3, names: 2 })
    expect(decode(atLimit)).toEqual(atLimit)
    expect(() => decode(overLimit)).toThrow(`too many ${what}`)
  })

  it('tells apart short strings with the same hash', () => {
    const texts = ['Aa', 'BB', 'Aa', '', '\0', '\0\0', '']
    expect(roundTrip(texts)).toEqual(texts)
  })

  it('is a codec of topics and stores', async () => {
    const net = dataNetwork()
    const a = await net.createNode({ name: 'a' })
    const b = await net.createNode({ name: 'b', join: 'a' })
    const options = { codec: 'structured' } as const
    const messages = b.topic<Date>('dates', options).messages()
    const writer = await a.store<Date>('dates', options)
    const reader = await b.store<Date>('dates', options)
    await net.settle(Promise.all([a.topic<Date>('dates', options).publish(new Date(1)), writer.set('k', new Date(2))]))
    await net.until(() => reader.get('k') !== undefined)
    expectTypeOf(reader.get('k')?.value).toEqualTypeOf<Date | undefined>()
    expect(reader.get('k')?.value).toStrictEqual(new Date(2))
    expect((await net.settle(messages.next())).value.value).toStrictEqual(new Date(1))
    await expect(a.topic('dates', options).publish(/a/)).rejects.toMatchObject({ code: 'ERR_NOT_PLAIN' })
    await expect(writer.set('k', /a/ as never)).rejects.toMatchObject({ code: 'ERR_NOT_PLAIN' })
  })
})
it('encodes a value whose getter encodes another one, although both share a buffer', () => {
  const mixed = 'é'.repeat(100) + 'x'.repeat(100)
  const outer = {
    first: mixed,
    get inner() {
      return encodeStructured('y'.repeat(300))
    },
  }
  const bytes = encodeStructured(outer)
  encodeStructured('z'.repeat(1000))
  expect(decodeStructured(bytes)).toEqual({ first: mixed, inner: outer.inner })
})
