import { randomFloat53, randomInt, Rng, sampleItems, shuffle } from 'hearsay-common'

/** A seeded generator for workloads. */
export class Random {
  readonly #next: () => number

  constructor(seed: number) {
    const rng = new Rng(seed)
    this.#next = () => rng.next()
  }

  /** Returns a uniform number that is at least `min` and less than `max`. */
  float(min = 0, max = 1): number {
    return min + (max - min) * randomFloat53(this.#next)
  }

  /** Returns a uniform integer from 0 to `bound - 1`. */
  int(bound: number): number {
    return randomInt(this.#next, bound)
  }

  /** Returns true with the given probability. */
  bool(probability: number): boolean {
    return this.float() < probability
  }

  exponential(mean: number): number {
    return -mean * Math.log(1 - this.float())
  }

  normal(mean = 0, deviation = 1): number {
    return mean + deviation * Math.sqrt(this.exponential(2)) * Math.cos(2 * Math.PI * this.float())
  }

  /** Returns one item of a non-empty list. */
  pick<T>(items: readonly T[]): T {
    return items[this.int(items.length)] as T
  }

  /** Picks a random index into `weights`. An index's probability is proportional to its weight. Takes linear time. */
  weighted(weights: readonly number[]): number {
    let left = this.float() * weights.reduce((sum, weight) => sum + weight, 0)
    const index = weights.findIndex((weight) => (left -= weight) < 0)
    return index === -1 ? weights.length - 1 : index
  }

  /** Returns up to `count` distinct items. */
  sample<T>(items: readonly T[], count: number): T[] {
    return sampleItems(items, count, this.#next)
  }

  shuffled<T>(items: readonly T[]): T[] {
    const copy = [...items]
    shuffle(copy, this.#next)
    return copy
  }

  bytes(length: number): Uint8Array {
    return Uint8Array.from({ length }, () => this.#next() >>> 24)
  }
}
