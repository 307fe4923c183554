import { DecodeError } from './error-classes.ts'
import { decodeLatin1, MAX_INLINE_BYTES } from './latin1.ts'
import { decodeUtf8 } from './utf8.ts'
import { VarintReader } from './varint.ts'

const MAX_CACHED_LENGTH = 24
/** Recently read short strings, by their hash. */
const recentTexts: string[] = Array.from({ length: 1024 }, () => '')
const scratch = new DataView(new ArrayBuffer(8))

/**
 * Decodes the output of a ByteWriter. The `label` argument of each method names the field in error messages.
 *
 * @example
 * const read = (from: ByteReader) => ({ name: from.text('name'), count: from.integer('count') })
 */
export class ByteReader {
  /**
   * The latest acceptable timestamp, in milliseconds since the Unix epoch. Later timestamps are rejected as clock skew.
   */
  readonly maxTimestampMs: number
  readonly #reader: VarintReader
  readonly #bytes: Uint8Array
  readonly #length: number

  /** @param length - How many of the bytes are input. */
  constructor(bytes: Uint8Array, maxTimestampMs: number = Number.POSITIVE_INFINITY, length: number = bytes.length) {
    this.#reader = new VarintReader(bytes, 0, length)
    this.#bytes = bytes
    this.#length = length
    this.maxTimestampMs = maxTimestampMs
  }

  /** Whether all input has been consumed. */
  get isAtEnd(): boolean {
    return this.#reader.isAtEnd
  }

  /** @internal The number of bytes that have been consumed. */
  get offset(): number {
    return this.#reader.at
  }

  /** Reads a varint, which must be between `min` and `max`. @throws {DecodeError} */
  integer(label: string, min = 0, max: number = Number.MAX_SAFE_INTEGER): number {
    const { at } = this.#reader
    const value = this.#reader.next()
    if (value >= min && value <= max) return value
    throw badInteger(label, value, min, max, at)
  }

  /**
   * Reads the length of a list. Each element takes at least one byte, so a length that exceeds the remaining input is
   * rejected before anything is allocated.
   * @throws {DecodeError}
   */
  count(label: string, min = 0): number {
    const { at } = this.#reader
    const count = this.#reader.next()
    if (count >= min && count <= this.#length - at) return count
    throw badInteger(`the number of ${label}`, count, min, this.#length - at, at)
  }

  /** Reads `length` bytes without copying them. @throws {DecodeError} */
  raw(label: string, length: number): Uint8Array {
    const { at } = this.#reader
    const bytes = this.#reader.take(length)
    if (bytes === undefined) throw new DecodeError(`${label} is truncated`, at)
    return bytes
  }

  /** Reads one byte. @throws {DecodeError} */
  byte(label: string): number {
    const { at } = this.#reader
    const value = this.#reader.byte()
    if (Number.isNaN(value)) throw new DecodeError(`${label} is truncated`, at)
    return value
  }

  /** Reads a big-endian double. @throws {DecodeError} */
  double(label: string): number {
    const { at } = this.#reader
    if (!(at + 8 <= this.#length)) this.fail(`${label} is truncated`)
    for (let i = 0; i < 8; i++) scratch.setUint8(i, this.#reader.byte())
    return scratch.getFloat64(0)
  }

  /** Reads and copies length-prefixed bytes. @throws {DecodeError} */
  bytes(label: string): Uint8Array {
    return this.copy(label, this.#lengthOf(label))
  }

  /** @internal Reads and copies `length` bytes. @throws {DecodeError} */
  copy(label: string, length: number): Uint8Array {
    const { at } = this.#reader
    if (length > MAX_INLINE_BYTES || !(at + length <= this.#length)) return this.raw(label, length).slice()
    const copy = new Uint8Array(length)
    for (let i = 0; i < length; i++) copy[i] = this.#bytes[at + i] as number
    this.#reader.skip(length)
    return copy
  }

  /** @internal Reads `length` bytes as a string with one character per byte. @throws {DecodeError} */
  latin1(label: string, length: number): string {
    const { at } = this.#reader
    if (!(at + length <= this.#length)) this.fail(`${label} is truncated`)
    this.#reader.skip(length)
    return decodeLatin1(this.#bytes, at, at + length)
  }

  /** Returns a copy of all remaining bytes. */
  rest(): Uint8Array {
    return new Uint8Array(this.raw('the rest', this.#length - this.#reader.at))
  }

  /** Reads a length-prefixed UTF-8 string. @throws {DecodeError} */
  text(label: string): string {
    const length = this.#lengthOf(label)
    const { at } = this.#reader
    if (at + length > this.#length) this.fail(`${label} is truncated`)
    this.#reader.skip(length)
    return decodeUtf8(this.#bytes, at, at + length)
  }

  /**
   * @internal Reads `length` bytes as a short ASCII string. If they are too long or not ASCII, consumes nothing and
   *   returns undefined. Recent strings are cached, so that a repeated property name is allocated only once.
   */
  shortAscii(length: number): string | undefined {
    const { at } = this.#reader
    const bytes = this.#bytes
    if (length > MAX_CACHED_LENGTH || !(at + length <= this.#length)) return undefined
    let slot = 0
    for (let i = 0; i < length; i++) {
      const byte = bytes[at + i] as number
      if (byte >= 0x80) return undefined
      slot = (slot * 31 + byte) & (recentTexts.length - 1)
    }
    this.#reader.skip(length)
    const recent = recentTexts[slot] as string
    let isSame = recent.length === length
    for (let i = 0; isSame && i < length; i++) isSame = recent.charCodeAt(i) === bytes[at + i]
    return isSame ? recent : (recentTexts[slot] = decodeUtf8(bytes, at, at + length))
  }

  /**
   * Reads a string that must sort strictly after `previous`. Use it for sorted lists, so that each list has only one
   * valid encoding. @throws {DecodeError}
   */
  nextText(label: string, previous: string | undefined): string {
    const { at } = this.#reader
    const text = this.text(label)
    if (previous !== undefined && text <= previous) throw new DecodeError(`${label} is out of order`, at)
    return text
  }

  /** Throws a DecodeError at the current offset. */
  fail(problem: string): never {
    throw new DecodeError(problem, this.#reader.at)
  }

  /** Throws a DecodeError if any input remains. */
  end(): void {
    if (!this.#reader.isAtEnd) this.fail('unexpected trailing bytes')
  }

  #lengthOf(label: string): number {
    const { at } = this.#reader
    const length = this.#reader.next()
    if (length >= 0) return length
    throw badInteger(`the length of ${label}`, length, 0, Number.MAX_SAFE_INTEGER, at)
  }
}

function badInteger(label: string, value: number, min: number, max: number, at: number): DecodeError {
  const problem = Number.isNaN(value) ? 'truncated or too large' : `${value}, not in ${min}…${max}`
  return new DecodeError(`${label} is ${problem}`, at)
}
