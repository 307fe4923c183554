import type { CodecName } from 'hearsay'
import { errorMessage, HearsayError } from 'hearsay-common'
import { decodeStructured, encodeStructured } from 'hearsay/plugin-api'

/**
 * Converts what an operator has typed to the bytes that an application's codec reads. The codecs `json` and
 * `structured` take JSON. With any other codec, the bytes stay as they are.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` if the application could not decode the text, or would read another value.
 */
export function encodeText<T extends string | Uint8Array>(codec: CodecName | undefined, typed: T): T | Uint8Array {
  if (codec !== 'json' && codec !== 'structured') return typed
  const text = Buffer.from(typed).toString()
  try {
    if (codec === 'structured') return encodeStructured(JSON.parse(text, refuseRounding))
    JSON.parse(text)
    return typed
  } catch (cause) {
    const message = `the codec is ${codec}: pass JSON, such as true or "on" with its quotes (${errorMessage(cause)})`
    throw new HearsayError('ERR_BAD_OPTION', message, { cause })
  }
}

/** Returns whether the `structured` codec can decode these bytes. */
export function isStructured(value: Uint8Array): boolean {
  try {
    decodeStructured(value)
    return true
  } catch {
    return false
  }
}

function refuseRounding(_key: string, value: unknown, { source = '' }: { source?: string } = {}): unknown {
  const isRounded = /^-?\d{16,}$/.test(source) && source !== String(value)
  if (isRounded || Math.abs(typeof value === 'number' ? value : 0) === Infinity)
    throw new RangeError(`${source.slice(0, 40)} would become ${String(value)}, so write it as a string`)
  return value
}
