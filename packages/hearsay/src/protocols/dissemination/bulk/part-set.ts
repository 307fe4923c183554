/** Some parts of a payload: a bit each, as they travel. */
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
    return ((this.#bits[part >>> 3] ?? 0) & (1 << (part & 7))) !== 0
  }

  /** @returns whether it is new, and a part that there is */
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

  /** Adds the parts of bits that begin with part `first`; what there is none of is passed over. */
  addBits(first: number, bits: Uint8Array): void {
    for (let i = 0; i < bits.length && first + 8 * i < this.#parts; i++) {
      for (let bit = 0; bit < 8; bit++) if (((bits[i] as number) >>> bit) & 1) this.add(first + 8 * i + bit)
    }
  }

  /** Its bits in pieces of at most so many bytes, each with its first part; an empty one if there are no parts. */
  *pieces(maxBytes: number): Iterable<{ readonly first: number; readonly bits: Uint8Array }> {
    for (let at = 0; at === 0 || at < this.#bits.length; at += maxBytes) {
      yield { first: 8 * at, bits: this.#bits.slice(at, at + maxBytes) }
    }
  }

  /** The first part in [from, to) that `other` has and this set lacks; undefined if there is none. */
  firstLacking(other: PartSet, from: number, to: number): number | undefined {
    for (let part = from; part < to; part++) {
      const lacking = (other.#bits[part >>> 3] as number) & ~(this.#bits[part >>> 3] as number)
      if (lacking === 0)
        part |= 7 // none of these eight
      else if (lacking & (1 << (part & 7))) return part
    }
    return undefined
  }
}
