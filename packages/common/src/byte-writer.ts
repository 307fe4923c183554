import type { Slab } from './slab.ts'
import { utf8Length, writeUtf8 } from './utf8.ts'
import { varintLength, writeVarint } from './varint.ts'

/** V8 keeps an array up to this size on its heap. */
const INITIAL_BYTES = 64

/**
 * A growable output buffer. A custom CRDT state encodes itself into a `ByteWriter`.
 *
 * @example
 * function write(into: ByteWriter) {
 *   into.text('apples')
 *   into.integer(12)
 * }
 */
export class ByteWriter {
  readonly #slab: Slab | undefined
  #bytes: Uint8Array = new Uint8Array(INITIAL_BYTES)
  #length = 0

  /** @internal The slab supplies the memory for a short-lived message, which is cheaper than a buffer of its own. */
  constructor(slab?: Slab) {
    this.#slab = slab
  }

  /** The number of bytes written. */
  get length(): number {
    return this.#length
  }

  /** @internal Starts again in the same buffer, which overwrites any view of it. */
  clear(): this {
    this.#length = 0
    return this
  }

  byte(value: number): void {
    const at = this.#grow(1)
    this.#bytes[at] = value
  }

  /** Writes an integer in [0, 2^53) as a varint. @throws {RangeError} */
  integer(value: number): void {
    const at = this.#grow(varintLength(value))
    writeVarint(value, this.#bytes, at)
  }

  /** Writes a big-endian double. */
  double(value: number): void {
    const at = this.#grow(8)
    new DataView(this.#bytes.buffer).setFloat64(this.#bytes.byteOffset + at, value)
  }

  /** Writes bytes without a length prefix. */
  raw(bytes: Uint8Array): void {
    const at = this.#grow(bytes.length)
    this.#bytes.set(bytes, at)
  }

  /** @internal Writes one byte per character, without a length prefix. */
  latin1(text: string): void {
    const at = this.#grow(text.length)
    const bytes = this.#bytes
    for (let i = 0; i < text.length; i++) bytes[at + i] = text.charCodeAt(i)
  }

  /** Writes length-prefixed bytes. */
  bytes(bytes: Uint8Array): void {
    this.integer(bytes.length)
    this.raw(bytes)
  }

  /** Writes a length-prefixed UTF-8 string. */
  text(text: string): void {
    const length = utf8Length(text)
    this.integer(length)
    const at = this.#grow(length)
    writeUtf8(text, this.#bytes, at)
  }

  /** Returns a copy of the bytes written. */
  toBytes(): Uint8Array {
    const isView = this.#slab !== undefined && this.#length > INITIAL_BYTES
    return isView ? this.#bytes.subarray(0, this.#length) : this.#bytes.slice(0, this.#length)
  }

  /** Reserves `length` bytes and returns their offset. */
  #grow(length: number): number {
    const at = this.#length
    this.#length += length
    if (this.#length > this.#bytes.length) {
      const size = Math.max(this.#length, 2 * this.#bytes.length)
      const larger = this.#slab?.allocate(size + INITIAL_BYTES) ?? new Uint8Array(size)
      larger.set(this.#bytes)
      this.#bytes = larger
    }
    return at
  }
}
