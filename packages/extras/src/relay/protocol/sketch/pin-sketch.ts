import { multiply } from './field.ts'
import { findLocator } from './locator.ts'
import { findRoots } from './polynomial.ts'

const SUM_BYTES = 4

/**
 * A PinSketch (BIP330): a small summary of a set of numbers from 1 to 2^32 - 1. Merging two sketches gives a sketch of
 * the sets' symmetric difference. Source: Dodis, Ostrovsky, Reyzin, Smith, "Fuzzy Extractors", section 6.3.
 */
export class PinSketch {
  #sums: Int32Array

  /** @param capacity - The number of power sums. */
  constructor(capacity: number) {
    this.#sums = new Int32Array(capacity)
  }

  /** Decodes a sketch that was encoded with {@link bytes}. Ignores an incomplete power sum at the end. */
  static from(bytes: Uint8Array): PinSketch {
    const sketch = new PinSketch(0)
    sketch.append(bytes)
    return sketch
  }

  get capacity(): number {
    return this.#sums.length
  }

  /** Adds an element, or removes it if it is present. */
  toggle(element: number): void {
    const square = multiply(element, element)
    let power = element | 0
    for (let i = 0; i < this.#sums.length; i++) {
      this.#sums[i] = (this.#sums[i] as number) ^ power
      power = multiply(power, square)
    }
  }

  /**
   * Replaces this sketch with the symmetric difference of this sketch and `other`. Both must have the same capacity.
   */
  merge(other: PinSketch): void {
    for (let i = 0; i < this.#sums.length; i++) this.#sums[i] = (this.#sums[i] as number) ^ (other.#sums[i] ?? 0)
  }

  /** Increases the sketch's capacity by appending the encoded power sums in `bytes`. */
  append(bytes: Uint8Array): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    const count = Math.floor(bytes.length / SUM_BYTES)
    const more = Int32Array.from({ length: count }, (_, i) => view.getInt32(SUM_BYTES * i, true))
    this.#sums = Int32Array.of(...this.#sums, ...more)
  }

  /** Encodes the sums in little-endian order, starting at index `from`. */
  bytes(from = 0): Uint8Array {
    const sums = this.#sums.subarray(from)
    const bytes = new Uint8Array(SUM_BYTES * sums.length)
    const view = new DataView(bytes.buffer)
    for (const [i, sum] of sums.entries()) view.setInt32(SUM_BYTES * i, sum, true)
    return bytes
  }

  /**
   * Returns the set's elements, or `undefined` if the set has `capacity` elements or more. The result is wrong with
   * probability 2^-32.
   */
  elements(): number[] | undefined {
    const locator = findLocator(this.#sums)
    if (locator === undefined || locator.length > this.capacity) return undefined
    return findRoots(locator)?.map((root) => root >>> 0)
  }
}
