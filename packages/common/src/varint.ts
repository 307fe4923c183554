/**
 * Variable-length encoding of unsigned integers below 2^53 (LEB128, as in protobuf): seven bits per byte, least
 * significant first, with the high bit set on every byte but the last.
 */
import { MAX_INLINE_BYTES } from './latin1.ts'
import { decodeUtf8 } from './utf8.ts'

/** The most bytes of a varint. */
export const MAX_VARINT_BYTES = 8
/** The range of four bytes of a varint. Below it, arithmetic needs no floating point. */
const HALF = 1 << 28

/** Returns the number of bytes that {@link writeVarint} writes for `value`. */
export function varintLength(value: number): number {
  let length = 1
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) length++
  return length
}

/**
 * Writes `value` at `offset` and returns the offset just past it.
 * @throws RangeError unless `value` is an integer in [0, 2^53)
 */
export function writeVarint(value: number, into: Uint8Array, offset: number): number {
  if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`${value} is not an integer in [0, 2^53)`)
  let at = offset
  let rest = value
  if (value >= HALF) {
    rest = Math.floor(value / HALF)
    for (let low = (value - rest * HALF) | 0; at < offset + 4; low >>= 7) into[at++] = low | 0x80
  }
  for (rest |= 0; rest >= 0x80; rest >>= 7) into[at++] = rest | 0x80
  into[at++] = rest
  return at
}

/** Reads consecutive varints. After one read fails, every later read returns NaN. */
export class VarintReader {
  /** The offset of the next byte to read. */
  at: number
  readonly #bytes: Uint8Array
  readonly #end: number

  /** Reads `bytes[at, end)`. */
  constructor(bytes: Uint8Array, at = 0, end: number = bytes.length) {
    this.#bytes = bytes
    this.at = at
    this.#end = end
  }

  /** Returns the next integer. Returns NaN if the encoding is truncated, or if the value is 2^53 or more. */
  next(): number {
    const bytes = this.#bytes
    const end = this.#end
    let { at } = this
    let low = 0
    for (let shift = 0; shift < 28 && at < end; shift += 7) {
      const byte = bytes[at++] as number
      low |= (byte & 0x7f) << shift
      if (byte >= 0x80) continue
      this.at = at
      return low
    }
    for (let value = low, scale = HALF; at < end; scale *= 0x80) {
      const byte = bytes[at++] as number
      value += (byte & 0x7f) * scale
      if (value > Number.MAX_SAFE_INTEGER) break
      if (byte >= 0x80) continue
      this.at = at
      return value
    }
    this.at = Number.NaN
    return Number.NaN
  }

  /** Returns the next byte, or NaN if there is none. */
  byte(): number {
    if (this.at < this.#end) return this.#bytes[this.at++] as number
    this.at = Number.NaN
    return Number.NaN
  }

  /** Returns a view of the next `length` bytes, or `undefined` if fewer remain. */
  take(length: number): Uint8Array | undefined {
    const end = this.at + length
    if (!(end <= this.#end)) {
      this.at = Number.NaN
      return undefined
    }
    const taken = this.#view(this.at, end)
    this.at = end
    return taken
  }

  /** @internal Decodes the next `length` bytes as UTF-8. Returns `undefined` if fewer remain. */
  text(length: number): string | undefined {
    const start = this.at
    this.skip(length)
    return Number.isNaN(this.at) ? undefined : decodeUtf8(this.#bytes, start, this.at)
  }

  /** Skips `length` bytes. */
  skip(length: number): void {
    this.at = this.at + length <= this.#end ? this.at + length : Number.NaN
  }

  /** Skips the next input bytes if they equal `bytes`. Returns whether they were skipped. */
  skipIf(bytes: Uint8Array): boolean {
    if (!(this.at + bytes.length <= this.#end)) return false
    for (let i = 0; i < bytes.length; i++) if (this.#bytes[this.at + i] !== bytes[i]) return false
    this.at += bytes.length
    return true
  }

  /** Whether all input has been read. */
  get isAtEnd(): boolean {
    return this.at === this.#end
  }

  /** Returns a view of the remaining bytes. */
  rest(): Uint8Array {
    const rest = this.#view(this.at, this.#end)
    this.at = this.#end
    return rest
  }

  /**
   * Returns a view of the input. The view is a plain Uint8Array, because a Buffer's `slice()` would not make a copy.
   * A part of a small input is copied instead, which is cheaper.
   */
  #view(start: number, end: number): Uint8Array {
    if (this.#bytes.length <= MAX_INLINE_BYTES) {
      const copy = new Uint8Array(end - start)
      for (let i = start; i < end; i++) copy[i - start] = this.#bytes[i] as number
      return copy
    }
    const { buffer, byteOffset } = this.#bytes
    return new Uint8Array(buffer, byteOffset + start, end - start)
  }
}
