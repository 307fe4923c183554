import { Bitset } from '../../../base/bitset.ts'

/** So many pieces of news are kept in mind. */
const MOST = 1 << 13

/**
 * Which of the latest news a node of a simulation has heard: one bit each. Everybody hears everything some twenty times,
 * and what is heard again is the most that a large cluster has to do while members die.
 */
export class HeardNews {
  readonly #bits = new Bitset(256)
  /** What came up before is forgotten. */
  #first = 0

  has(number: number): boolean {
    return number >= this.#first && this.#bits.has(number - this.#first)
  }

  add(number: number): void {
    if (number >= this.#first + MOST) this.clear(number)
    if (number >= this.#first) this.#bits.add(number - this.#first)
  }

  /** See {@link Layer.workingSet}. */
  workingSet(): unknown[] {
    return [this, ...this.#bits.workingSet()]
  }

  /** Forgets all. @param first the number of the first piece that is kept in mind from now on */
  clear(first: number = this.#first): void {
    this.#bits.clear()
    this.#first = first
  }
}
