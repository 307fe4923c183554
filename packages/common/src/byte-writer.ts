import { decodeLatin1, MAX_INLINE_BYTES, writeLatin1 } from './latin1.ts'
import type { Slab } from './slab.ts'
import { utf8Length, writeUtf8 } from './utf8.ts'
import { MAX_VARINT_BYTES, writeVarint } from './varint.ts'

const DOUBLE = new DataView(new ArrayBuffer(8))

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
  #bytes: Uint8Array
  #length = 0

  /** @internal The slab supplies the memory for a short-lived message, which is cheaper than a buffer of its own. */
  constructor(slab?: Slab, capacity: number = MAX_INLINE_BYTES) {
    this.#slab = slab
    this.#bytes =
      slab === undefined || capacity <= MAX_INLINE_BYTES ? new Uint8Array(capacity) : slab.allocate(capacity)
  }

  /** The number of bytes written. */
  get length(): number {
    return this.#length
  }

  /** @internal Discards all but the first `length` bytes. Later writes overwrite any view of the others. */
  clear(length = 0): this {
    this.#length = length
    return this
  }

  byte(value: number): void {
    const at = this.#grow(1)
    this.#bytes[at] = value
  }

  /** Writes an integer in [0, 2^53) as a varint. @throws {RangeError} */
  integer(value: number): void {
    this.#makeRoom(MAX_VARINT_BYTES)
    this.#length = writeVarint(value, this.#bytes, this.#length)
  }

  /** Writes a big-endian double. */
  double(value: number): void {
    const at = this.#grow(8)
    DOUBLE.setFloat64(0, value)
    for (let i = 0; i < 8; i++) this.#bytes[at + i] = DOUBLE.getUint8(i)
  }

  /** Writes bytes without a length prefix. */
  raw(bytes: Uint8Array): void {
    const at = this.#grow(bytes.length)
    this.#bytes.set(bytes, at)
  }

  /** @internal Writes one byte per character, without a length prefix. */
  latin1(text: string): void {
    const at = this.#grow(text.length)
    writeLatin1(text, this.#bytes, at)
  }

  /** @internal Adds `length` bytes, and returns a view through which the caller fills them. */
  reserve(length: number): Uint8Array {
    const at = this.#grow(length)
    return this.#bytes.subarray(at, this.#length)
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
    return this.#slab === undefined ? this.#bytes.slice(0, this.#length) : this.view()
  }

  /** @internal Returns the bytes written, without a copy unless they are few. */
  view(): Uint8Array {
    const length = this.#length
    return length > MAX_INLINE_BYTES ? this.#bytes.subarray(0, length) : this.#bytes.slice(0, length)
  }

  /** @internal Returns the bytes written, as a string with one character per byte. */
  toLatin1(): string {
    return decodeLatin1(this.#bytes, 0, this.#length)
  }

  /** Reserves `length` bytes and returns their offset. */
  #grow(length: number): number {
    this.#makeRoom(length)
    this.#length += length
    return this.#length - length
  }

  #makeRoom(length: number): void {
    if (this.#length + length > this.#bytes.length) this.#enlarge(length)
  }

  #enlarge(length: number): void {
    const size = Math.max(this.#length + length, 2 * this.#bytes.length)
    const larger = this.#slab?.allocate(size + MAX_INLINE_BYTES) ?? new Uint8Array(size)
    larger.set(this.#bytes)
    this.#bytes = larger
  }
}
