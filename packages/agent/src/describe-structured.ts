import { inspect } from 'node:util'
import { decodeStructured } from 'hearsay/plugin-api'

const MAX_BYTES = 65_536
/** Matches a control character that ordinary text does not have. */
export const CONTROL: RegExp = /[^\P{Cc}\t\n\r]/u
const ONE_LINE = { depth: null, maxArrayLength: null, maxStringLength: null, breakLength: Infinity, compact: true }

/** Returns a value of the `structured` codec in JavaScript's notation. Such a value begins with a control character. */
export function describeStructured(value: Uint8Array): string | undefined {
  const [tag = 0] = value
  if (tag === 0 || tag >= 0x20 || value.length > MAX_BYTES) return undefined
  try {
    return CONTROL.test(Buffer.from(value).toString()) ? inspect(decodeStructured(value), ONE_LINE) : undefined
  } catch {
    return undefined
  }
}
