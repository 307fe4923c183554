const EMPTY: Uint8Array = new Uint8Array(0)
/** A packet of at least this size is assumed to be part of a payload transfer. */
const LARGE_BYTES = 16_384
/** How many small packets are copied after a large one. */
const MAX_COPIED = 256

/**
 * The receive buffer of a connection. A packet that lies within one chunk is returned as a view of that chunk; a packet
 * that spans chunks is assembled in a buffer of its exact size. Returned bytes are never overwritten.
 *
 * Retaining a small view retains its whole chunk. Chunks are large during payload transfers, so small packets are
 * copied at those times.
 */
export class PacketInput {
  #chunk = EMPTY
  /** The offset of the first unread byte in the chunk. */
  #offset = 0
  /** The start of a packet that spans chunks. */
  #partial = EMPTY
  #partialBytes = 0
  /** How many more small packets to copy. */
  #copiesLeft = 0

  /** The number of unread bytes. */
  get available(): number {
    return this.#partialBytes + this.#chunk.length - this.#offset
  }

  /** Adds a received chunk. The previous chunk must have been read until `peek` or `take` returned undefined. */
  add(chunk: Uint8Array): void {
    this.#chunk = chunk
    this.#offset = 0
  }

  /**
   * Returns the next `length` bytes without consuming them. Returns undefined if they are incomplete; the next `take`
   * must then ask for at least `length` bytes.
   */
  peek(length: number): Uint8Array | undefined {
    if (this.#partialBytes === 0 && this.#chunk.length - this.#offset >= length) {
      return this.#chunk.subarray(this.#offset, this.#offset + length)
    }
    this.#assemble(length)
    return this.#partialBytes >= length ? this.#partial.subarray(0, length) : undefined
  }

  /** Like {@link peek}, but consumes the bytes. */
  take(length: number): Uint8Array | undefined {
    const taken = this.peek(length)
    if (taken === undefined) return undefined
    if (this.#partialBytes === 0) this.#offset += length
    if (this.#offset === this.#chunk.length) this.add(EMPTY) // release the chunk
    this.#partial = EMPTY
    this.#partialBytes = 0
    if (length >= LARGE_BYTES) this.#copiesLeft = MAX_COPIED
    else if (this.#copiesLeft > 0) {
      this.#copiesLeft--
      return new Uint8Array(taken)
    }
    return taken
  }

  /** Moves up to `length` bytes into the assembly buffer. */
  #assemble(length: number): void {
    const isEmpty = this.#offset === this.#chunk.length // the common case: everything received has been read
    if (length <= this.#partialBytes || isEmpty) return
    if (length > this.#partial.length) {
      const grown = Buffer.allocUnsafeSlow(length)
      grown.set(this.#partial.subarray(0, this.#partialBytes))
      this.#partial = grown
    }
    const more = Math.min(length - this.#partialBytes, this.#chunk.length - this.#offset)
    this.#partial.set(this.#chunk.subarray(this.#offset, this.#offset + more), this.#partialBytes)
    this.#partialBytes += more
    this.#offset += more
    if (this.#offset === this.#chunk.length) this.add(EMPTY) // release the chunk
  }
}
