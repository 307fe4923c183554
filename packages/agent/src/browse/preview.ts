import { CONTROL, describeStructured } from '../describe-structured.ts'
import type { Preview } from './responses.ts'

/**
 * How many bytes of a value are shown: `list` bytes in a key listing, and `value` bytes when a single key is viewed.
 */
export const PREVIEW_BYTES = { list: 120, value: 65_536 } as const

/**
 * Returns the first bytes of a value as text. Uses hexadecimal if the bytes are not UTF-8 or contain control
 * characters.
 */
export function preview(value: Uint8Array, maxBytes: number): Preview {
  const structured = describeStructured(value)
  if (structured !== undefined) return { ...preview(Buffer.from(structured), maxBytes), bytes: value.length }
  const start = value.subarray(0, maxBytes)
  const size = { bytes: value.length, isTruncated: value.length > maxBytes }
  try {
    // In streaming mode, a character that the limit has split is not an error.
    const text = new TextDecoder('utf8', { fatal: true, ignoreBOM: true }).decode(start, { stream: size.isTruncated })
    if (!CONTROL.test(text)) return { ...size, isBinary: false, text }
  } catch {}
  return { ...size, isBinary: true, text: Buffer.from(start).toString('hex') }
}
