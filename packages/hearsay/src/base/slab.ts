/** Copies share a piece of memory of this size: small enough to be let go soon, large enough to be worth it. */
const SLAB_BYTES = 65_536
/** What is longer has memory of its own. */
const MAX_SHARED = 8192

/**
 * Copies of bytes that lie one after the other in shared pieces of memory, as Node's small buffers do: memory of its own
 * for each would cost more than the bytes. A copy is a view; its `buffer` holds others too.
 */
export class Slab {
  #memory = new Uint8Array(0)
  #at = 0

  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.#room(bytes.length)
    copy.set(bytes)
    return copy
  }

  /** So many bytes that nobody else uses, to be written to. */
  #room(length: number): Uint8Array {
    if (length > MAX_SHARED) return new Uint8Array(length)
    if (this.#at + length > this.#memory.length) {
      this.#memory = new Uint8Array(SLAB_BYTES)
      this.#at = 0
    }
    this.#at += length
    return this.#memory.subarray(this.#at - length, this.#at)
  }
}
