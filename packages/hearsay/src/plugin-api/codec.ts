import { badOption, errorMessage, HearsayError, isUint8Array, type Rule } from 'hearsay-common'
import { decodeStructured, encodeStructured } from './structured-codec.ts'

/**
 * Converts the values of a topic or a store to and from bytes.
 *
 * @example
 * const dates: Codec<Date> = {
 *   encode: (date) => date.toISOString(),
 *   decode: (bytes) => new Date(new TextDecoder().decode(bytes)),
 * }
 */
export interface Codec<T> {
  /** Returns bytes, or a string to encode as UTF-8. If it throws, the call rejects and nothing is sent or written. */
  encode(value: T): Uint8Array | string
  /** If it throws, a subscriber gets a `gap` with the reason `undecodable`, and a store's `get` throws `ERR_UNDECODABLE`. */
  decode(payload: Uint8Array): T
}

/**
 * The built-in codecs. `'structured'` carries primitives, arrays, plain objects, `Uint8Array`s, `Date`s, `Map`s and `Set`s
 * unchanged, and rejects any other value with `ERR_NOT_PLAIN`. A `Buffer` arrives as a `Uint8Array`.
 */
export type CodecName = 'bytes' | 'text' | 'json' | 'structured'

/** The rule for a `codec` option, whose details {@link resolveCodec} checks. */
export const CODEC: Rule = ['string', 'object', 'function']

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

/** Short strings are encoded here, because allocating a buffer for each takes ten times as long as encoding it. */
const scratch = new Uint8Array(8192)

/** Decodes UTF-8, replacing invalid bytes with U+FFFD. */
export function decodeText(bytes: Uint8Array): string {
  return decoder.decode(bytes)
}

const CODECS: Readonly<Record<CodecName, Codec<unknown>>> = {
  bytes: {
    encode(value) {
      if (typeof value === 'string' || isUint8Array(value)) return value
      const advice = "pass a string or a Uint8Array, such as the result of JSON.stringify, or use codec: 'json'"
      throw badOption(`the value is of type ${typeof value}: ${advice}`)
    },
    decode: (payload) => payload,
  },
  text: {
    encode(value) {
      if (typeof value === 'string') return value
      throw badOption(`the value is of type ${typeof value}, but the "text" codec takes a string`)
    },
    decode: decodeText,
  },
  json: {
    encode(value) {
      const text = JSON.stringify(value) as string | undefined
      if (text === undefined) throw badOption(`a value of type ${typeof value} cannot be represented in JSON`)
      return text
    },
    decode: (payload): unknown => JSON.parse(decodeText(payload)),
  },
  structured: { encode: encodeStructured, decode: decodeStructured },
}

/**
 * Returns the codec that an option names.
 * @throws {HearsayError} `ERR_BAD_OPTION`.
 */
export function resolveCodec(codec: CodecName | Codec<unknown> = 'bytes'): Codec<unknown> {
  if (typeof codec === 'string' && Object.hasOwn(CODECS, codec)) return CODECS[codec]
  if (['encode', 'decode'].every((method) => typeof Reflect.get(Object(codec), method) === 'function'))
    return codec as Codec<unknown>
  throw badOption(`codec must be one of ${Object.keys(CODECS).join(', ')}, or an object with encode() and decode()`)
}

/**
 * Returns the payload for a value. It may share memory with the value, and is valid only until the next call.
 * @throws {HearsayError} `ERR_BAD_OPTION` if the codec rejects the value, or returns neither text nor bytes.
 */
export function encodeValue(codec: Codec<unknown>, value: unknown): Uint8Array {
  let encoded: unknown
  try {
    encoded = codec.encode(value)
  } catch (cause) {
    if (cause instanceof HearsayError) throw cause
    throw new HearsayError('ERR_BAD_OPTION', `cannot encode the value: ${errorMessage(cause)}`, { cause })
  }
  if (typeof encoded === 'string') return encodeText(encoded)
  if (isUint8Array(encoded)) return encoded
  throw badOption(`the codec returned a value of type ${typeof encoded}: encode() must return a string or a Uint8Array`)
}

function encodeText(text: string): Uint8Array {
  if (3 * text.length > scratch.length) return encoder.encode(text) // a UTF-16 code unit takes at most 3 bytes
  return scratch.subarray(0, encoder.encodeInto(text, scratch).written)
}
