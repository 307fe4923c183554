/** A set of part numbers, stored as the bitfield that is sent on the wire. */
export class PartSet {
  readonly #bits: Uint8Array
  readonly #parts: number
  #count = 0

  constructor(parts: number) {
    this.#parts = parts
    this.#bits = new Uint8Array((parts + 7) >>> 3)
  }

  get count(): number {
    return this.#count
  }

  get isComplete(): boolean {
    return this.#count === this.#parts
  }

  has(part: number): boolean {
    return part < this.#parts && ((this.#bits[part >>> 3] ?? 0) & (1 << (part & 7))) !== 0
  }

  /** Adds a part. Returns `false` if it is already present or out of range. */
  add(part: number): boolean {
    if (!(part >= 0 && part < this.#parts) || this.has(part)) return false
    this.#bits[part >>> 3] = (this.#bits[part >>> 3] as number) | (1 << (part & 7))
    this.#count++
    return true
  }

  delete(part: number): void {
    if (!(part >= 0 && part < this.#parts) || !this.has(part)) return
    this.#bits[part >>> 3] = (this.#bits[part >>> 3] as number) & ~(1 << (part & 7))
    this.#count--
  }

  clear(): void {
    this.#bits.fill(0)
    this.#count = 0
  }

  /**
   * Adds the parts whose bits are set. The first bit stands for the part at index `first`. Bits out of range are
   * ignored.
   */
  addBits(first: number, bits: Uint8Array): void {
    for (let i = 0; i < bits.length && first + 8 * i < this.#parts; i++) {
      for (let bit = 0; bit < 8; bit++) if (((bits[i] as number) >>> bit) & 1) this.add(first + 8 * i + bit)
    }
  }

  /** Yields the bitfield in slices of at most `maxBytes`. Yields one empty slice if there are no parts. */
  *slices(maxBytes: number): Iterable<{ readonly first: number; readonly bits: Uint8Array }> {
    for (let at = 0; at === 0 || at < this.#bits.length; at += maxBytes) {
      yield { first: 8 * at, bits: this.#bits.slice(at, at + maxBytes) }
    }
  }

  /** Returns the first part in `[from, to)` that is in `other` but not in this set, if any. */
  firstMissing(other: PartSet, from: number, to: number): number | undefined {
    for (let part = from; part < to; part++) {
      const missing = (other.#bits[part >>> 3] as number) & ~(this.#bits[part >>> 3] as number)
      if (missing === 0)
        part |= 7 // skip the rest of this byte
      else if (missing & (1 << (part & 7))) return part
    }
    return undefined
  }
}
