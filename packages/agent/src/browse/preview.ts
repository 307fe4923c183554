import type { CodecName } from 'hearsay'
import { decodeStructured } from 'hearsay/plugin-api'
import { CONTROL, describeStructured } from '../describe-structured.ts'
import { encodeText } from '../encode-text.ts'
import type { Preview } from './responses.ts'

/**
 * How many bytes of a value are shown: `list` bytes in a key listing, and `value` bytes when a single key is viewed.
 */
export const PREVIEW_BYTES = { list: 120, value: 65_536 } as const

/**
 * Returns the first bytes of a value as text. Uses hexadecimal if the bytes are not UTF-8 or contain control
 * characters. A structured value is decoded, unless `codec` says that the value has another format.
 */
export function preview(value: Uint8Array, maxBytes: number, codec?: CodecName): Preview {
  const json = codec === 'structured' && value.length <= maxBytes ? toExactJson(value, maxBytes) : undefined
  if (json !== undefined)
    return { bytes: value.length, isTruncated: false, isBinary: false, text: json, notation: 'json' }
  const source = codec === undefined || codec === 'structured' ? describeStructured(value, codec) : undefined
  if (source === undefined) return previewBytes(value, maxBytes)
  return { ...previewBytes(Buffer.from(source), maxBytes), bytes: value.length, notation: 'javascript' }
}

function previewBytes(value: Uint8Array, maxBytes: number): Preview {
  const start = value.subarray(0, maxBytes)
  const size = { bytes: value.length, isTruncated: value.length > maxBytes }
  try {
    // In streaming mode, a character that the limit has split is not an error.
    const text = new TextDecoder('utf8', { fatal: true, ignoreBOM: true }).decode(start, { stream: size.isTruncated })
    if (!CONTROL.test(text)) return { ...size, isBinary: false, text }
  } catch {}
  return { ...size, isBinary: true, text: Buffer.from(start).toString('hex') }
}

/** Returns a structured value as JSON, if that JSON is encoded as the same bytes again. A `Date`, for one, is not. */
function toExactJson(value: Uint8Array, maxLength: number): string | undefined {
  try {
    const decoded = decodeStructured(value)
    const compact = JSON.stringify(decoded)
    if (compact.length > maxLength || Buffer.compare(Buffer.from(encodeText('structured', compact)), value) !== 0)
      return undefined
    const indented = JSON.stringify(decoded, undefined, 2)
    return indented.length > maxLength ? compact : indented
  } catch {
    return undefined
  }
}
