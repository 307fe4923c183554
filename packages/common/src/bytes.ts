import { flatString } from './flat-string.ts'

const DIGITS = Array.from('0123456789abcdef', (digit) => digit.charCodeAt(0))

/** Encodes bytes as lowercase hexadecimal. */
export function toHex(bytes: Uint8Array): string {
  const units: number[] = []
  for (let i = 0; i < bytes.length; i++) {
    const byte = bytes[i] as number
    units.push(DIGITS[byte >> 4] as number, DIGITS[byte & 15] as number)
  }
  return flatString(units)
}

/** Like `instanceof Uint8Array`, but also true for arrays from another realm, such as a Buffer under Jest. */
export function isUint8Array(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === 'Uint8Array'
}

/** Returns whether two byte strings are equal. The comparison is not constant-time. */
export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}
