/** The numbers in an encoded message, and how to replace one of them without breaking the rest of the message. */

/**
 * - `varint`, `double`: hearsay's encodings.
 * - `fixed`: a big-endian unsigned integer of the field's width.
 * - `msgpack`: any msgpack number.
 * - `raw-length`, `array-length`, `map-length`: the header of a msgpack value.
 */
export type Encoding = 'varint' | 'double' | 'fixed' | 'msgpack' | 'raw-length' | 'array-length' | 'map-length'

/** A number at `[start, end)` of a message. */
export interface NumericField {
  /** Identifies the field among those of all messages of its type. */
  readonly path: string
  readonly encoding: Encoding
  readonly start: number
  readonly end: number
  /** The lengths that cover this field, outermost first. */
  readonly within: readonly Length[]
}

/** A field that holds the size of a later part of the message. */
export interface Length {
  readonly field: NumericField
  readonly value: number
}

/** An integer of any size, or a double. */
export type Boundary = bigint | number

const POWERS = [7n, 8n, 16n, 31n, 32n, 48n, 53n, 63n, 64n].map((exponent) => 1n << exponent)
/** The largest integer that hearsay's field codec accepts, which is the most dangerous one behind it. */
const MAX_ACCEPTED = (1n << 53n) - 1n - (1n << 20n)
const INTEGERS = [0n, 1n, 2n, ...[...POWERS, MAX_ACCEPTED].flatMap((n) => [n - 1n, n, n + 1n])]
const NEGATIVES = [-1n, -(1n << 7n) - 1n, -(1n << 31n) - 1n, -(1n << 53n), -(1n << 63n)]
const DOUBLES = [Number.NaN, Infinity, -Infinity, -0, 0.5, Number.MIN_VALUE, Number.MAX_VALUE, -Number.MAX_VALUE]
const BOUNDARIES: readonly Boundary[] = [...INTEGERS, ...NEGATIVES, ...DOUBLES]

const byEncoding = new Map<string, readonly Boundary[]>()

/** Returns the boundary values that the field's encoding can express, without those that give the same bytes. */
export function boundariesOf(field: NumericField): readonly Boundary[] {
  const key = field.encoding === 'fixed' ? `fixed ${field.end - field.start}` : field.encoding
  let values = byEncoding.get(key)
  if (values === undefined) {
    const hasDoubles = field.encoding === 'double' || field.encoding === 'msgpack'
    const candidates = BOUNDARIES.filter((value) => hasDoubles || typeof value === 'bigint')
    values = [...new Map(candidates.toReversed().map((value) => [encode(field, value).join(), value])).values()]
    byEncoding.set(key, values)
  }
  return values
}

/** Returns a copy of a message in which one field has another value, and the lengths around it are correct. */
export function substitute(bytes: Uint8Array, field: NumericField, value: Boundary): Uint8Array {
  let result = splice(bytes, field, value)
  for (const length of field.within.toReversed())
    result = splice(result, length.field, BigInt(length.value + result.length - bytes.length))
  return result
}

/** Encodes a varint of any size. A negative value is sent as its 64-bit two's complement, as in protobuf. */
export function varint(value: bigint | number): number[] {
  const bytes: number[] = []
  let rest = value < 0 ? BigInt.asUintN(64, BigInt(value)) : BigInt(value)
  for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80)
  return [...bytes, Number(rest)]
}

/** Encodes the low bytes of an integer, big-endian. */
export function fixed(value: bigint | number, width: number): number[] {
  return Array.from({ length: width }, (_, i) => Number((BigInt(value) >> BigInt(8 * (width - 1 - i))) & 0xffn))
}

function splice(bytes: Uint8Array, field: NumericField, value: Boundary): Uint8Array {
  const encoded = encode(field, value)
  const result = new Uint8Array(bytes.length + encoded.length - (field.end - field.start))
  result.set(bytes.subarray(0, field.start))
  result.set(encoded, field.start)
  result.set(bytes.subarray(field.end), field.start + encoded.length)
  return result
}

function encode({ encoding, start, end }: NumericField, value: Boundary): number[] {
  switch (encoding) {
    case 'varint':
      return varint(value)
    case 'double':
      return double(Number(value))
    case 'fixed':
      return fixed(value, end - start)
    case 'msgpack':
      if (typeof value === 'number' || value >= 1n << 64n) return [0xcb, ...double(Number(value))]
      return [value < 0n ? 0xd3 : 0xcf, ...fixed(value, 8)]
    case 'raw-length':
      return [0xdb, ...fixed(value, 4)]
    case 'array-length':
      return [0xdd, ...fixed(value, 4)]
    case 'map-length':
      return [0xdf, ...fixed(value, 4)]
  }
}

function double(value: number): number[] {
  const view = new DataView(new ArrayBuffer(8))
  view.setFloat64(0, value)
  return [...new Uint8Array(view.buffer)]
}

/** A valid input, and the ways to send a variant of it. */
export interface Template {
  /** The protocol's name, `swim`, `serf` or `transport`, followed by a dot and the type of message. */
  readonly type: string
  readonly bytes: Uint8Array
  readonly fields: readonly NumericField[]
  readonly routes: Readonly<Record<string, (bytes: Uint8Array) => void>>
}
