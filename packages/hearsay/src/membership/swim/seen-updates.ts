import { Bitset } from 'hearsay-common'

/** The number of updates tracked. */
const CAPACITY = 1 << 13

/**
 * Tracks which recent updates a simulated node has seen, with one bit each. Each update arrives about twenty times, and
 * these duplicates dominate the work of a large cluster while members fail.
 */
export class SeenUpdates {
  readonly #bits = new Bitset(256)
  /** The number of the oldest tracked update. */
  #first = 0

  has(number: number): boolean {
    return number >= this.#first && this.#bits.has(number - this.#first)
  }

  add(number: number): void {
    if (number >= this.#first + CAPACITY) this.clear(number)
    if (number >= this.#first) this.#bits.add(number - this.#first)
  }

  /** Clears the set and starts tracking at update number `first`. */
  clear(first: number = this.#first): void {
    this.#bits.clear()
    this.#first = first
  }
}
