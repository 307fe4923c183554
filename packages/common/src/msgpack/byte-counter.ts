import { utf8Length } from '../utf8.ts'
import { NO_BYTES } from './reader.ts'
import type { Sink } from './sink.ts'

/**
 * Counts the bytes that a {@link MsgpackWriter} would write. The simulator needs the size of every message but not its bytes.
 */
export class ByteCounter implements Sink {
  /** The number of bytes counted. */
  length = 0

  /** Resets the count to `length`. */
  truncate(length: number): void {
    this.length = length
  }

  byte(_value: number): void {
    this.length++
  }

  raw(bytes: Uint8Array): void {
    this.length += bytes.length
  }

  nil(): void {
    this.length++
  }

  bool(_value: boolean): void {
    this.length++
  }

  int(value: number): void {
    this.length += value >= 0 ? unsignedSize(value) : negativeSize(value)
  }

  float(_value: number): void {
    this.length += 9
  }

  text(text: string): void {
    this.#string(utf8Length(text))
  }

  blob(bytes: Uint8Array): void {
    if (bytes === NO_BYTES) this.length++
    else this.#string(bytes.length)
  }

  arrayHeader(count: number): void {
    this.length += headerSize(count, 16)
  }

  mapHeader(count: number): void {
    this.length += headerSize(count, 16)
  }

  #string(length: number): void {
    this.length += headerSize(length, 32) + length
  }
}

/** Returns the header size for a value of the given length. A length less than `short` fits in a one-byte header. */
function headerSize(length: number, short: number): number {
  if (length < short) return 1
  return length < 0x10000 ? 3 : 5
}

function unsignedSize(value: number): number {
  if (value < 0x80) return 1
  if (value < 0x100) return 2
  if (value < 0x10000) return 3
  return value < 0x100000000 ? 5 : 9
}

function negativeSize(value: number): number {
  if (value >= -32) return 1
  if (value >= -0x80) return 2
  if (value >= -0x8000) return 3
  return value >= -0x80000000 ? 5 : 9
}
