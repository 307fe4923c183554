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
