import { WireError } from 'hearsay-common'

/** The maximum size of a stream, in bytes. Decompressed data has the same limit. */
export const MAX_STREAM = 41_943_040

/**
 * Buffers the bytes received on a stream. The buffer grows only as data arrives, so a peer cannot waste memory by
 * declaring a false length.
 */
export class StreamBuffer {
  /** The buffer. Only the first {@link length} bytes are valid. */
  bytes: Uint8Array
  length: number
  /** The offset of the first unread byte. */
  at = 0

  /** @param whole - The complete input, if it is already available. It is not copied. */
  constructor(whole?: Uint8Array) {
    this.bytes = whole ?? new Uint8Array(0)
    this.length = this.bytes.length
  }

  /** @throws WireError `ERR_TOO_LARGE` beyond {@link MAX_STREAM} */
  append(chunk: Uint8Array): void {
    const needed = this.length + chunk.length
    if (needed > MAX_STREAM) throw new WireError('ERR_TOO_LARGE', `stream exceeds the limit of ${MAX_STREAM} bytes`)
    if (needed > this.bytes.length) {
      const grown = new Uint8Array(Math.min(MAX_STREAM, Math.max(needed, this.bytes.length * 2, 256)))
      grown.set(this.bytes.subarray(0, this.length))
      this.bytes = grown
    }
    this.bytes.set(chunk, this.length)
    this.length = needed
  }

  /** The number of bytes received but not yet read. */
  get available(): number {
    return this.length - this.at
  }

  /** Returns a view of the next `length` bytes. The caller must check that they are available. */
  take(length: number): Uint8Array {
    const start = this.at
    this.at += length
    return this.bytes.subarray(start, this.at)
  }
}
