import { inspect } from 'node:util'
import { decodeStructured } from 'hearsay/plugin-api'
import type { Preview } from './responses.ts'

/**
 * How many bytes of a value are shown: `list` bytes in a key listing, and `value` bytes when a single key is viewed.
 */
export const PREVIEW_BYTES = { list: 120, value: 65_536 } as const

const CONTROL = /[^\P{Cc}\t\n\r]/u
const ONE_LINE = { depth: null, maxArrayLength: null, maxStringLength: null, breakLength: Infinity, compact: true }

/** Returns a value of the `structured` codec in JavaScript's notation. Such a value begins with a control character. */
export function describeStructured(value: Uint8Array): string | undefined {
  const [tag = 0] = value
  if (tag === 0 || tag >= 0x20 || value.length > PREVIEW_BYTES.value) return undefined
  try {
    return CONTROL.test(Buffer.from(value).toString()) ? inspect(decodeStructured(value), ONE_LINE) : undefined
  } catch {
    return undefined
  }
}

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
