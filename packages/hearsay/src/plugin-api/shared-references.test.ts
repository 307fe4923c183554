import { describe, expect, it } from 'vitest'
import { encodeValue, resolveCodec } from './codec.ts'
import { copyValue, type PlainValue } from '../codec/plain-value.ts'

const ENCODERS = {
  json: (value: unknown): unknown => encodeValue(resolveCodec('json'), value),
  structured: (value: unknown): unknown => encodeValue(resolveCodec('structured'), value),
  crdt: (value: unknown): unknown => copyValue(value as PlainValue),
}
const TOO_LARGE = expect.objectContaining({ code: 'ERR_TOO_LARGE' }) as Error

function shared(levels: number, wrap: (inner: unknown) => unknown, leaf: unknown = 1): unknown {
  return levels === 0 ? leaf : wrap(shared(levels - 1, wrap, leaf))
}

describe.each(Object.entries(ENCODERS))('the %s codec', (_, encode) => {
  it('rejects 40 levels of shared references, long before it has written the limit', () => {
    let reads = 0
    const leaf = {
      get id(): number {
        return ++reads
      },
    }
    for (const wrap of [(part: unknown) => [part, part], (part: unknown) => ({ left: part, right: part })])
      expect(() => encode(shared(40, wrap, leaf))).toThrow(TOO_LARGE)
    expect(reads).toBeLessThan(100_000)
  })

  it('rejects many references to a long string', () => {
    expect(() => encode(Array.from({ length: 100_000 }).fill('x'.repeat(100_000)))).toThrow(TOO_LARGE)
  })
})

describe.each(['json', 'structured'] as const)('the %s codec', (name) => {
  const codec = resolveCodec(name)

  it('rejects shared references that toJSON() returns', () => {
    const value = shared(30, (part) => ({ toJSON: () => [part, part] }), 'x'.repeat(100_000))
    expect(() => encodeValue(codec, [value])).toThrow(TOO_LARGE)
  })

  it('encodes shared references within the limit', () => {
    const value = shared(10, (part) => ({ left: part, right: part }), 'x'.repeat(1000))
    expect(codec.decode(encodeValue(codec, value))).toEqual(value)
  })

  it('reports a circular value as such', () => {
    const value: unknown[] = ['x'.repeat(300_000)]
    value.push(value, value)
    expect(() => encodeValue(codec, value)).toThrow(/circular/)
  })
})

it('measures Maps and Sets only for a codec that writes their items', () => {
  const value = shared(
    30,
    (part) =>
      new Map<number, unknown>([
        [1, part],
        [2, new Set([part])],
      ]),
  )
  expect(() => ENCODERS.structured(value)).toThrow(TOO_LARGE)
  expect(resolveCodec('json').encode({ value, at: new Date(0) })).toBe('{"value":{},"at":"1970-01-01T00:00:00.000Z"}')
})
