import { BoundedMap } from '../bounded-map.ts'
import { decodeUtf8 } from '../utf8.ts'

const SLOTS = 8192
const MAX_LENGTH = 48

/**
 * Interns short ASCII strings. The same node names appear in every message, so reusing their strings saves allocations
 * and speeds up map lookups. Holds at most 8192 strings of up to 48 characters.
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

/** Hashes the bytes to a cache slot index. Returns −1 if any byte is not ASCII. */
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

const MAX_SHARED_BYTES = 256
const MAX_SHARED_VALUES = 4096

/** Interns immutable byte strings, so that simulated nodes share one copy of each member's metadata. */
export class BytesCache {
  readonly #slots = new BoundedMap<number, Uint8Array>(MAX_SHARED_VALUES)

  /** Returns a copy of the `length` bytes at `start`. The copy may be shared with other callers. */
  get(bytes: Uint8Array, start: number, length: number): Uint8Array {
    let hash = length
    for (let i = start; i < start + length; i++) hash = Math.imul(hash ^ (bytes[i] as number), 0x01000193)
    const cached = this.#slots.get(hash >> 1)
    let same = 0
    if (cached?.length === length) while (same < length && cached[same] === bytes[start + same]) same++
    if (cached?.length === length && same === length) return cached
    const copy = new Uint8Array(bytes.subarray(start, start + length))
    if (length <= MAX_SHARED_BYTES) this.#slots.set(hash >> 1, copy)
    return copy
  }
}
