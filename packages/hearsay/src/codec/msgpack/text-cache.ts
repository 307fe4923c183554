import { decodeUtf8 } from '../../base/utf8.ts'

const SLOTS = 1024
const MAX_LENGTH = 48

/**
 * Interns short ASCII strings by their bytes. The same node names appear in every message, so most lookups avoid an
 * allocation, and interned strings are faster as map keys. Holds at most 1024 strings of up to 48 characters. A slot
 * collision only costs time.
 */
export class TextCache {
  readonly #slots: string[] = new Array<string>(SLOTS).fill('')

  /** Decodes the `length` bytes at `start`. */
  get(bytes: Uint8Array, start: number, length: number): string {
    if (length === 0) return ''
    if (length > MAX_LENGTH) return decodeUtf8(bytes, start, start + length)
    const slot = hashAscii(bytes, start, length)
    if (slot < 0) return decodeUtf8(bytes, start, start + length)
    const cached = this.#slots[slot] as string
    if (isSame(cached, bytes, start, length)) return cached
    const text = String.fromCharCode(...bytes.subarray(start, start + length))
    this.#slots[slot] = text
    return text
  }
}

/** Returns a slot index, or −1 if any byte is not ASCII. */
function hashAscii(bytes: Uint8Array, start: number, length: number): number {
  let hash = length
  let all = 0
  for (let i = start; i < start + length; i++) {
    const byte = bytes[i] as number
    all |= byte
    hash = Math.imul(hash ^ byte, 0x01000193)
  }
  return all >= 0x80 ? -1 : ((hash ^ (hash >>> 15)) >>> 0) % SLOTS
}

function isSame(text: string, bytes: Uint8Array, start: number, length: number): boolean {
  if (text.length !== length) return false
  for (let i = 0; i < length; i++) if (text.charCodeAt(i) !== bytes[start + i]) return false
  return true
}
