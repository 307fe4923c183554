import { isUint8Array } from './bytes.ts'
import { HearsayError } from './error-classes.ts'
import { badOption } from './errors.ts'
import { encodeWtf8 } from './utf8.ts'

/**
 * Converts a payload to bytes. A Uint8Array is returned as is, not copied.
 * @throws {HearsayError} `ERR_BAD_OPTION` if the payload is neither a string nor a Uint8Array.
 */
export function payloadBytes(payload: string | Uint8Array): Uint8Array {
  if (typeof payload === 'string') return encodeWtf8(payload)
  if (isUint8Array(payload)) return payload
  const advice = 'pass a string or a Uint8Array, for example the result of JSON.stringify'
  throw badOption(`the payload is of type ${typeof payload}: ${advice}`)
}

/**
 * Like {@link payloadBytes}, but always returns a copy. `slice()` would not work, because it does not copy a Buffer.
 */
export function copyPayload(payload: string | Uint8Array): Uint8Array {
  return typeof payload === 'string' ? encodeWtf8(payload) : new Uint8Array(payloadBytes(payload))
}

/**
 * Returns a private copy of a payload.
 * @param limit - The name of the option that sets `maxBytes`. It appears in the error message.
 * @throws {HearsayError} `ERR_TOO_LARGE` if the payload exceeds `maxBytes`; `ERR_BAD_OPTION` if the payload is neither
 *   a string nor bytes.
 * @example
 * const bytes = checkedPayload('hello', 1024, 'scores.maxBytes')
 */
export function checkedPayload(payload: string | Uint8Array, maxBytes: number, limit: string): Uint8Array {
  const bytes = copyPayload(payload)
  if (bytes.length <= maxBytes) return bytes
  throw new HearsayError('ERR_TOO_LARGE', `the payload is ${bytes.length} bytes, but ${limit} is ${maxBytes}`)
}
