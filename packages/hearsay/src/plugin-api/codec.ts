import {
  badOption,
  checkValue,
  choices,
  decodeWtf8,
  encodeWtf8,
  errorMessage,
  hasLoneSurrogate,
  HearsayError,
  isUint8Array,
  type Rule,
  withMethods,
} from 'hearsay-common'
import { stringifyBounded } from '../codec/encoded-size.ts'
import { decodeStructured, encodeBriefly, encodeStructured, textBytesIn } from './structured-codec.ts'

/**
 * Converts values to and from bytes.
 *
 * @example
 * const dates: Codec<Date> = {
 *   encode: (date) => date.toISOString(),
 *   decode: (bytes) => new Date(new TextDecoder().decode(bytes)),
 * }
 */
export interface Codec<T> {
  /**
   * Encodes a value as bytes or as a string. A string is sent as UTF-8. If this method throws, the operation that
   * called it rejects, and nothing is sent or written.
   */
  encode(value: T): Uint8Array | string
  /**
   * Decodes a payload. If this method throws, a subscriber gets a `gap` with the reason `undecodable`, and a store's
   * `get` returns undefined, with the warning `ERR_UNDECODABLE`.
   */
  decode(payload: Uint8Array): T
}

/**
 * The built-in codecs. `'structured'` preserves primitives, arrays, plain objects, typed arrays, `Date`s, `Map`s, `Set`s
 * and errors. It sends a class instance as the result of its `toJSON()`, or else as a plain object with its fields. If
 * data would be lost, it rejects the value with `ERR_NOT_PLAIN`.
 */
export type CodecName = 'bytes' | 'text' | 'json' | 'structured'

/**
 * A schema from zod, valibot, ArkType or any other library that implements [Standard
 * Schema](https://standardschema.dev).
 *
 * A schema works as a codec that carries values as JSON. The sender validates each value, and sends the schema's
 * output. The receiver validates that output again, so the schema must accept its own output and leave it unchanged.
 * The schema must be synchronous, because reads are synchronous.
 */
export interface StandardSchema<T = unknown> {
  readonly '~standard': {
    readonly version: 1
    validate(value: unknown): SchemaResult<T> | Promise<SchemaResult<T>>
  }
}

/** The result of a Standard Schema's validation: the parsed value, or the problems with the input. */
export type SchemaResult<T> =
  | { readonly value: T; readonly issues?: undefined }
  | { readonly issues: readonly { readonly message: string; readonly path?: readonly unknown[] | undefined }[] }

/** A codec for values of the type `T`. With `'json'` and `'structured'`, that type is not checked at run time. */
export type TypedCodec<T> = 'json' | 'structured' | Codec<T> | StandardSchema<T>

/**
 * The type of every `codec` option: the name of a built-in codec, your own {@link Codec}, or a {@link StandardSchema}.
 */
export type CodecOption<T = unknown> = CodecName | Codec<T> | StandardSchema<T>

/** The type of the values that a codec returns. */
export type Decoded<C> = C extends 'bytes'
  ? Uint8Array
  : C extends 'text'
    ? string
    : C extends StandardSchema<infer T> | Codec<infer T>
      ? T
      : unknown

/**
 * The type of the values that you can send through a codec. This is normally `T`, the codec's decoded type. The
 * `'bytes'` codec also accepts a string, which it sends as UTF-8.
 */
export type Encodable<T> = [T] extends [Uint8Array] ? T | string : T

/** Validates only the type of a `codec` option. {@link resolveCodec} does the full validation. */
export const CODEC: Rule = ['string', 'object', 'function']

/** A schema's error text is truncated to this length, because it can quote untrusted data. */
const MAX_ISSUES_LENGTH = 500
const MAX_LISTED_ISSUES = 3
const NOT_ASCII = /[\x80-\xff]/

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

/** A reusable buffer for encoding short strings. Allocating a buffer takes ten times as long as encoding the string. */
const scratch = new Uint8Array(8192)

/**
 * Decodes UTF-8, replacing invalid bytes with U+FFFD. Half of a surrogate pair, as a codec sends it, is preserved.
 *
 * @example
 * decodeText(new Uint8Array([104, 105])) // 'hi'
 */
export function decodeText(bytes: Uint8Array): string {
  const text = decoder.decode(bytes)
  return text.includes('\ufffd') ? decodeWtf8(bytes, decoder) : text
}

const CODECS: Readonly<Record<CodecName, Codec<unknown>>> = {
  bytes: {
    encode(value) {
      if (typeof value === 'string' || isUint8Array(value)) return value
      const advice = "pass a string or a Uint8Array, such as the result of JSON.stringify, or use codec: 'json'"
      throw badOption(`the value is of type ${typeof value}: ${advice}`)
    },
    decode: (payload) => new Uint8Array(payload), // the payload's buffer may hold other messages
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
      const text = stringifyBounded(value)
      if (text === undefined) throw badOption(`a value of type ${typeof value} cannot be represented in JSON`)
      return text
    },
    decode: (payload): unknown => JSON.parse(decodeText(payload)),
  },
  structured: { encode: encodeStructured, decode: decodeStructured },
}

const BRIEF: Codec<unknown> = { encode: encodeBriefly, decode: decodeStructured }

/**
 * Returns the codec for a `codec` option.
 * @throws {HearsayError} `ERR_BAD_OPTION`.
 * @example
 * const codec = resolveCodec('json')
 */
export function resolveCodec(codec: CodecOption = 'bytes'): Codec<unknown> {
  if (typeof codec === 'string' && Object.hasOwn(CODECS, codec)) return CODECS[codec]
  // A schema comes first, because zod's also have encode() and decode().
  if (isSchema(codec)) return new SchemaCodec(codec)
  const custom = withMethods('a Standard Schema or an object with encode() and decode()', 'encode', 'decode')
  const own = checkValue('codec', codec, [choices(...Object.keys(CODECS)), custom]) as Codec<unknown>
  return {
    encode: (value) => synchronous(own.encode(value)),
    decode: (payload) => synchronous(own.decode(new Uint8Array(payload))), // it may change or keep its input
  }
}

function synchronous<T>(result: T | Promise<T>): T {
  if (!(result instanceof Promise)) return result
  result.catch(() => {})
  throw asynchronousCodec()
}

function isSchema(codec: unknown): codec is StandardSchema {
  return typeof (codec as Partial<StandardSchema> | null)?.['~standard']?.validate === 'function'
}

/**
 * A JSON codec. `undefined` is encoded as an empty payload. `decode()` validates each value with a schema, and returns
 * the schema's output.
 */
export class SchemaCodec implements Codec<unknown> {
  readonly #schema: StandardSchema['~standard']

  constructor(schema: StandardSchema) {
    if (Reflect.get(schema, 'async') === true) throw asynchronousCodec()
    this.#schema = schema['~standard']
  }

  encode(value: unknown): string {
    const given = toJson(value)
    const output = toJson(this.#parse(given)) // without the fields that the schema strips
    if (output === given || this.#isStable(output)) return output
    const problem = 'the schema does not return its own output unchanged, so each read and write would change the value'
    throw badOption(`${problem}: transform the value outside of the schema`, 'codec')
  }

  decode(payload: Uint8Array): unknown {
    return this.#parse(decodeText(payload))
  }

  #isStable(output: string): boolean {
    try {
      return toJson(this.#parse(output)) === output
    } catch {
      return false
    }
  }

  #parse(text: string): unknown {
    const result = synchronous(this.#schema.validate(text === '' ? undefined : JSON.parse(text)))
    if (result.issues === undefined) return result.value
    const problems = result.issues.slice(0, MAX_LISTED_ISSUES).map(({ path = [], message }) => {
      const keys = path.map((step) => String(typeof step === 'object' ? Reflect.get(step ?? {}, 'key') : step))
      return keys.length === 0 ? message : `${keys.join('.')}: ${message}`
    })
    const summary = problems.join('; ').slice(0, MAX_ISSUES_LENGTH)
    throw new Error(`its JSON does not match the schema: ${summary}`, { cause: result.issues })
  }
}

function toJson(value: unknown): string {
  return value === undefined ? '' : (CODECS.json.encode(value) as string)
}

function asynchronousCodec(): HearsayError {
  return badOption(
    "the codec or schema is asynchronous: use a synchronous one, and do further checks in a topic's validate option or in your handler",
    'codec',
  )
}

/**
 * Encodes a value with a codec. The result may share memory with the value, and is valid only until the next call.
 * @throws {HearsayError} `ERR_BAD_OPTION` if the codec rejects the value, or returns neither text nor bytes.
 * @example
 * const payload = encodeValue(resolveCodec('json'), { id: 7 }).slice()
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

/**
 * Like {@link encodeValue}, but also the `'structured'` codec reuses its buffer. Copy the result before anything else is
 * encoded.
 */
export function encodeForCopy(codec: Codec<unknown>, value: unknown): Uint8Array {
  return encodeValue(codec === CODECS.structured ? BRIEF : codec, value)
}

function encodeText(text: string): Uint8Array {
  if (hasLoneSurrogate(text)) return encodeWtf8(text)
  if (3 * text.length > scratch.length) return encoder.encode(text) // a UTF-16 code unit takes at most 3 bytes
  return scratch.subarray(0, encoder.encodeInto(text, scratch).written)
}

/**
 * Decodes a payload from another member.
 * @param what - What the error message calls the payload, such as `the response`.
 * @throws {HearsayError} `ERR_UNDECODABLE`
 * @example
 * decodeValue(resolveCodec('json'), new Uint8Array([49]), 'the response') // 1
 */
export function decodeValue<T>(codec: Codec<T>, payload: Uint8Array, what: string): T {
  try {
    return codec.decode(payload)
  } catch (cause) {
    const message = `cannot decode ${what} (${errorMessage(cause)}): use the same codec on all members`
    throw new HearsayError('ERR_UNDECODABLE', message, { cause })
  }
}

/**
 * Decodes a payload that has one character per byte, if its value is ASCII text. That text is a part of the payload, so it
 * needs no conversion. Returns undefined for any other value.
 */
export function asciiValueOf(codec: Codec<unknown>, payload: string): string | undefined {
  const text = codec === CODECS.structured ? textBytesIn(payload) : codec === CODECS.text ? payload : undefined
  return text === undefined || NOT_ASCII.test(text) ? undefined : text
}

/** Returns the name of the built-in codec that reads the same format, or undefined for a custom codec. */
export function codecNameOf(codec: CodecOption = 'bytes'): CodecName | undefined {
  return typeof codec === 'string' ? codec : isSchema(codec) ? 'json' : undefined
}
