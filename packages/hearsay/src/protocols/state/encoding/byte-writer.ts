import { utf8Length, writeUtf8 } from '../../../base/utf8.ts'
import { varintLength, writeVarint } from '../../../base/varint.ts'

/** Bytes that grow as they are written. */
export class ByteWriter {
  #bytes = new Uint8Array(64)
  #length = 0

  /** Bytes that were written. */
  get length(): number {
    return this.#length
  }

  byte(value: number): void {
    const at = this.#grow(1)
    this.#bytes[at] = value
  }

  /** An integer in [0, 2^53). @throws RangeError */
  integer(value: number): void {
    const at = this.#grow(varintLength(value))
    writeVarint(value, this.#bytes, at)
  }

  /** The eight bytes of a double, the highest first. */
  double(value: number): void {
    const at = this.#grow(8)
    new DataView(this.#bytes.buffer).setFloat64(at, value)
  }

  /** Bytes as they are. */
  raw(bytes: Uint8Array): void {
    const at = this.#grow(bytes.length)
    this.#bytes.set(bytes, at)
  }

  /** Bytes behind their length. */
  bytes(bytes: Uint8Array): void {
    this.integer(bytes.length)
    this.raw(bytes)
  }

  /** UTF-8 behind its length. */
  text(text: string): void {
    const length = utf8Length(text)
    this.integer(length)
    const at = this.#grow(length)
    writeUtf8(text, this.#bytes, at)
  }

  /** What was written, copied. */
  written(): Uint8Array {
    return this.#bytes.slice(0, this.#length)
  }

  /** Makes room. @returns where it begins */
  #grow(length: number): number {
    const at = this.#length
    this.#length += length
    if (this.#length > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(this.#length, 2 * this.#bytes.length))
      larger.set(this.#bytes)
      this.#bytes = larger
    }
    return at
  }
}
