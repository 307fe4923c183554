import { inspect } from 'node:util'
import { decodeStructured } from 'hearsay/plugin-api'

const MAX_BYTES = 65_536
/** Matches a control character that ordinary text does not have. */
export const CONTROL: RegExp = /[^\P{Cc}\t\n\r]/u
const ONE_LINE = { depth: null, maxArrayLength: null, maxStringLength: null, breakLength: Infinity, compact: true }

/**
 * Returns a value of the `structured` codec in JavaScript's notation. Unless the codec is known, a value counts as
 * structured only if it begins with a control character and is not ordinary text.
 */
export function describeStructured(value: Uint8Array, codec?: 'structured'): string | undefined {
  const [tag = 0] = value
  if (tag >= 0x20 || value.length > MAX_BYTES) return undefined
  if (codec === undefined && (tag === 0 || !CONTROL.test(Buffer.from(value).toString()))) return undefined
  try {
    return inspect(decodeStructured(value), ONE_LINE)
  } catch {
    return undefined
  }
}
