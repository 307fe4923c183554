/** A new slab is about a quarter of the bytes in use, clamped to this range. */
const MIN_SLAB_BYTES = 1024
const MAX_SLAB_BYTES = 65_536
/** Maximum number of free slabs kept for reuse. Allocating costs more than copying. */
const MAX_SPARE = 16

/**
 * A FIFO byte store backed by numbered slabs. One object per publication would live long enough to burden the garbage
 * collector, and would keep the packet it arrived in alive.
 */
export class SlabArena {
  /** The slabs in use, oldest first. Never empty. */
  #slabs: Uint8Array[] = [new Uint8Array(0)]
  /** The number of slabs released so far. */
  #released = 0
  /** The write offset in the latest slab. */
  #offset = 0
  #spare: Uint8Array[] = []

  /** The index of the slab written to last. */
  get latest(): number {
    return this.#released + this.#slabs.length - 1
  }

  /** Appends bytes and returns their offset in the latest slab. */
  add(bytes: Uint8Array): number {
    let slab = this.#slabs.at(-1) as Uint8Array
    if (this.#offset + bytes.length > slab.length) {
      slab = this.#allocate(bytes.length)
      this.#slabs.push(slab)
      this.#offset = 0
    }
    slab.set(bytes, this.#offset)
    this.#offset += bytes.length
    return this.#offset - bytes.length
  }

  /** Returns a copy, because slabs are reused. */
  copy(slab: number, from: number, to: number): Uint8Array {
    return (this.#slabs[slab - this.#released] as Uint8Array).slice(from, to)
  }

  /** Releases all slabs before the given one. */
  releaseBefore(slab: number): void {
    if (slab === this.#released) return
    const free = this.#slabs.splice(0, slab - this.#released)
    this.#released = slab
    for (const released of free) {
      if (released.length === MAX_SLAB_BYTES && this.#spare.length < MAX_SPARE) this.#spare.push(released)
    }
  }

  /** Releases all slabs. */
  clear(): void {
    this.#released += this.#slabs.length
    this.#slabs = [new Uint8Array(0)]
    this.#offset = 0
    this.#spare = []
  }

  #allocate(minBytes: number): Uint8Array {
    const usedBytes = this.#slabs.reduce((sum, { length }) => sum + length, 0)
    const slabBytes = Math.min(MAX_SLAB_BYTES, Math.max(MIN_SLAB_BYTES, Math.ceil(usedBytes / 4)))
    if (slabBytes === MAX_SLAB_BYTES && minBytes <= slabBytes) return this.#spare.pop() ?? new Uint8Array(slabBytes)
    return new Uint8Array(Math.max(slabBytes, minBytes))
  }
}
