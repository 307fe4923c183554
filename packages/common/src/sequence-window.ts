/** Initial window size, in sequence numbers. */
const MIN_WINDOW = 32
/** The maximum size of a {@link SequenceWindow}. Sequence numbers older than the window count as received. */
export const MAX_WINDOW = 4096

/**
 * Tracks which sequence numbers have arrived from one source. The numbers start at 0. They are kept in a bitmap that
 * slides forward. If sliding would drop a missing number, the bitmap grows instead.
 */
export class SequenceWindow {
  #latest = -1
  #bits = new Uint32Array(MIN_WINDOW / 32)

  has(number: number): boolean {
    if (number > this.#latest) return false
    return number <= this.#latest - this.#size || (this.#word(number) & bitMask(number)) !== 0
  }

  /** Marks a number as received. Returns whether it is new. */
  add(number: number): boolean {
    if (this.has(number)) return false
    if (number > this.#latest) this.#advance(number)
    this.#bits[(number >>> 5) & (this.#bits.length - 1)] = this.#word(number) | bitMask(number)
    return true
  }

  get #size(): number {
    return this.#bits.length * 32
  }

  #word(number: number): number {
    return this.#bits[(number >>> 5) & (this.#bits.length - 1)] as number
  }

  /** Slides the window forward. The bits that tracked the oldest sequence numbers are reused. */
  #advance(latest: number): void {
    while (this.#size < MAX_WINDOW && this.#wouldDropMissing(latest)) this.#widen()
    for (let number = Math.max(this.#latest + 1, latest - this.#size + 1); number <= latest; number++) {
      this.#bits[(number >>> 5) & (this.#bits.length - 1)] = this.#word(number) & ~bitMask(number)
    }
    this.#latest = latest
  }

  /** Returns whether a missing number would fall out of the window if the window advanced to `latest`. */
  #wouldDropMissing(latest: number): boolean {
    const through = latest - this.#size
    if (through > this.#latest) return true
    for (let number = Math.max(0, this.#latest - this.#size + 1); number <= through; number++) {
      if (!this.has(number)) return true
    }
    return false
  }

  #widen(): void {
    const wider = new Uint32Array(this.#bits.length * 2)
    for (let number = Math.max(0, this.#latest - this.#size + 1); number <= this.#latest; number++) {
      const at = (number >>> 5) & (wider.length - 1)
      if (this.has(number)) wider[at] = (wider[at] as number) | bitMask(number)
    }
    for (let number = Math.max(0, this.#latest - 2 * this.#size + 1); number <= this.#latest - this.#size; number++) {
      const at = (number >>> 5) & (wider.length - 1)
      wider[at] = (wider[at] as number) | bitMask(number) // was outside the window, so it already counted as received
    }
    this.#bits = wider
  }
}

function bitMask(number: number): number {
  return 1 << (number & 31)
}
