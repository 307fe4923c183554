import { isUint8Array } from '../../base/bytes.ts'
import { badOption, errorMessage, HearsayError } from '../../base/errors.ts'
import type { Codec, CodecName } from './topic-api.ts'

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

/** Decodes UTF-8, replacing invalid bytes with U+FFFD. */
export function decodeText(bytes: Uint8Array): string {
  return decoder.decode(bytes)
}

const CODECS: Readonly<Record<CodecName, Codec<unknown>>> = {
  bytes: {
    encode(value) {
      if (typeof value === 'string' || isUint8Array(value)) return value
      const advice = "pass a string or a Uint8Array, such as the result of JSON.stringify, or use codec: 'json'"
      throw badOption(`the payload is of type ${typeof value}: ${advice}`)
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
}

/**
 * Returns the codec that an option names.
 * @throws {HearsayError} `ERR_BAD_OPTION`.
 */
export function resolveCodec(codec: CodecName | Codec<unknown> = 'bytes'): Codec<unknown> {
  if (typeof codec === 'string' && Object.hasOwn(CODECS, codec)) return CODECS[codec]
  if (typeof codec === 'object' && typeof codec.encode === 'function' && typeof codec.decode === 'function')
    return codec
  throw badOption(`codec must be one of ${Object.keys(CODECS).join(', ')}, or an object with encode() and decode()`)
}

/**
 * Returns the payload for a value. It may share memory with the value.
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
  if (typeof encoded === 'string') return encoder.encode(encoded)
  if (isUint8Array(encoded)) return encoded
  throw badOption(`the codec returned a value of type ${typeof encoded}: encode() must return a string or a Uint8Array`)
}
