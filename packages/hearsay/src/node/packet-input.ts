const NOTHING: Uint8Array = new Uint8Array(0)
/** What is as large is part of a payload. */
const LARGE_BYTES = 16_384
/** Packets after a large one that get memory of their own, at most. */
const MAX_COPIED = 256

/**
 * What has arrived on a link and is not read yet. What lies whole in a piece as it came is read there; what was cut is put
 * together in memory of just its size. Nothing that was read is written to again.
 *
 * A small message that somebody keeps would keep the whole piece that it came in. While payloads come by this link these
 * pieces are large, so small packets get memory of their own then.
 */
export class PacketInput {
  #chunk = NOTHING
  /** Where the unread part of the chunk begins. */
  #at = 0
  /** The beginning of something whose rest is in the chunk, or will come. */
  #held = NOTHING
  #heldBytes = 0
  /** So many packets get memory of their own from now on. */
  #copied = 0

  /** Bytes that have arrived and are not read. */
  get available(): number {
    return this.#heldBytes + this.#chunk.length - this.#at
  }

  /** Takes what has arrived. What was there before must have been asked for until nothing more came. */
  add(chunk: Uint8Array): void {
    this.#chunk = chunk
    this.#at = 0
  }

  /** The next `length` bytes; undefined if they are not all there, and then no fewer may be taken next. */
  peek(length: number): Uint8Array | undefined {
    if (this.#heldBytes === 0 && this.#chunk.length - this.#at >= length) {
      return this.#chunk.subarray(this.#at, this.#at + length)
    }
    this.#hold(length)
    return this.#heldBytes >= length ? this.#held.subarray(0, length) : undefined
  }

  /** The same, which is read then. */
  take(length: number): Uint8Array | undefined {
    const taken = this.peek(length)
    if (taken === undefined) return undefined
    if (this.#heldBytes === 0) this.#at += length
    if (this.#at === this.#chunk.length) this.add(NOTHING) // it is let go
    this.#held = NOTHING
    this.#heldBytes = 0
    if (length >= LARGE_BYTES) this.#copied = MAX_COPIED
    else if (this.#copied > 0) {
      this.#copied--
      return new Uint8Array(taken)
    }
    return taken
  }

  /** Puts together as much of `length` bytes as is there. */
  #hold(length: number): void {
    const isEmpty = this.#at === this.#chunk.length // as a rule: all that came has been read
    if (length <= this.#heldBytes || isEmpty) return
    if (length > this.#held.length) {
      const wider = Buffer.allocUnsafeSlow(length)
      wider.set(this.#held.subarray(0, this.#heldBytes))
      this.#held = wider
    }
    const more = Math.min(length - this.#heldBytes, this.#chunk.length - this.#at)
    this.#held.set(this.#chunk.subarray(this.#at, this.#at + more), this.#heldBytes)
    this.#heldBytes += more
    this.#at += more
    if (this.#at === this.#chunk.length) this.add(NOTHING) // it is let go
  }
}
