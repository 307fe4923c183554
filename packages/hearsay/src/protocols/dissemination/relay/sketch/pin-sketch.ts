import { multiply } from './field.ts'
import { locatorOf } from './locator.ts'
import { rootsOf } from './polynomial.ts'

const SUM_BYTES = 4

/**
 * A set of numbers from 1 to 2^32 - 1 in four bytes for each that shall be found: the sums of their odd powers, as BIP330
 * has them (PinSketch: Dodis, Ostrovsky, Reyzin, Smith, "Fuzzy Extractors", section 6.3). Two merged are a sketch of what
 * only one of both sets has, whatever they have in common.
 */
export class PinSketch {
  #sums: Int32Array

  /** @param capacity sums that it has */
  constructor(capacity: number) {
    this.#sums = new Int32Array(capacity)
  }

  /** Of bytes that {@link bytes} gave; a rest that is no whole sum is left out. */
  static from(bytes: Uint8Array): PinSketch {
    const sketch = new PinSketch(0)
    sketch.append(bytes)
    return sketch
  }

  get capacity(): number {
    return this.#sums.length
  }

  /** Adds an element, or takes it out again. */
  toggle(element: number): void {
    const square = multiply(element, element)
    let power = element | 0
    for (let i = 0; i < this.#sums.length; i++) {
      this.#sums[i] = (this.#sums[i] as number) ^ power
      power = multiply(power, square)
    }
  }

  /** Puts in all of another sketch, and takes out what both have. @param other of the same capacity */
  merge(other: PinSketch): void {
    for (let i = 0; i < this.#sums.length; i++) this.#sums[i] = (this.#sums[i] as number) ^ (other.#sums[i] ?? 0)
  }

  /** Puts further sums behind those that are there. */
  append(bytes: Uint8Array): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    const count = Math.floor(bytes.length / SUM_BYTES)
    const more = Int32Array.from({ length: count }, (_, i) => view.getInt32(SUM_BYTES * i, true))
    this.#sums = Int32Array.of(...this.#sums, ...more)
  }

  /** The sums from place `from` on, in little-endian order. */
  bytes(from = 0): Uint8Array {
    const sums = this.#sums.subarray(from)
    const bytes = new Uint8Array(SUM_BYTES * sums.length)
    const view = new DataView(bytes.buffer)
    for (const [i, sum] of sums.entries()) view.setInt32(SUM_BYTES * i, sum, true)
    return bytes
  }

  /**
   * What is in it, if that is less than its capacity: one sum more than elements proves that there are no others, which
   * holds by chance only once in 2^32 times.
   */
  elements(): number[] | undefined {
    const locator = locatorOf(this.#sums)
    if (locator === undefined || locator.length > this.capacity) return undefined
    return rootsOf(locator)?.map((root) => root >>> 0)
  }
}
