/** The size of each shared buffer, in bytes. */
const SLAB_BYTES = 65_536
/** Arrays up to this many bytes go into a shared buffer. A larger array gets its own buffer. */
const MAX_SHARED = 8192

/**
 * Packs small byte arrays into shared buffers, like the Node.js `Buffer` pool. Each array is a view, so its `buffer`
 * also holds other arrays.
 */
export class Slab {
  #memory = new Uint8Array(0)
  #at = 0

  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.allocate(bytes.length)
    copy.set(bytes)
    return copy
  }

  /** Concatenates the parts into a new byte array. */
  concat(...parts: readonly Uint8Array[]): Uint8Array {
    let at = 0
    for (const { length } of parts) at += length
    const joined = this.allocate(at)
    at = 0
    for (const part of parts) {
      joined.set(part, at)
      at += part.length
    }
    return joined
  }

  /** Reserves `length` bytes for exclusive use. */
  allocate(length: number): Uint8Array {
    if (length > MAX_SHARED) return new Uint8Array(length)
    if (this.#at + length > this.#memory.length) {
      this.#memory = new Uint8Array(SLAB_BYTES)
      this.#at = 0
    }
    this.#at += length
    return this.#memory.subarray(this.#at - length, this.#at)
  }
}
