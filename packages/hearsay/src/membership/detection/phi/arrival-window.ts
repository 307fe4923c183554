import { Column } from 'hearsay-common'

/**
 * The running sum of squares is recomputed when it falls below this fraction of its peak. A sum that small is mostly
 * rounding error.
 */
const RECOMPUTE_RATIO = 1e-6

/**
 * A sliding window of inter-arrival times, with a running mean and variance (Welford's algorithm). The mean and
 * variance are recomputed from time to time, so that rounding errors do not accumulate.
 */
export class ArrivalWindow {
  readonly #intervals: Column<Float64Array>
  readonly #size: number
  #next = 0
  #mean = 0
  /**
   * The sum of squared deviations from the mean. `#peakSquares` is the highest value of this sum since it was last
   * recomputed.
   */
  #squares = 0
  #peakSquares = 0

  /** @param size - The maximum number of intervals. */
  constructor(size: number) {
    this.#size = size
    this.#intervals = new Column((length) => new Float64Array(length), Math.min(16, size))
  }

  get count(): number {
    return this.#intervals.length
  }

  /** The mean interval, or 0 while the window is empty. */
  get mean(): number {
    return this.#mean
  }

  /** The population variance of the window, as in Akka. */
  get variance(): number {
    return this.count === 0 ? 0 : Math.max(0, this.#squares) / this.count
  }

  add(interval: number): void {
    if (this.count < this.#size) this.#grow(interval)
    else this.#replace(interval)
    this.#next = (this.#next + 1) % this.#size
    this.#peakSquares = Math.max(this.#peakSquares, this.#squares)
    if (this.#next === 0 || this.#squares < this.#peakSquares * RECOMPUTE_RATIO) this.#recompute()
  }

  #grow(interval: number): void {
    this.#intervals.push(interval)
    const delta = interval - this.#mean
    this.#mean += delta / this.count
    this.#squares += delta * (interval - this.#mean)
  }

  #replace(interval: number): void {
    const oldest = this.#intervals.get(this.#next)
    const meanBefore = this.#mean
    this.#intervals.set(this.#next, interval)
    this.#mean += (interval - oldest) / this.count
    this.#squares += (interval - oldest) * (interval - this.#mean + (oldest - meanBefore))
  }

  #recompute(): void {
    let sum = 0
    for (let i = 0; i < this.count; i++) sum += this.#intervals.get(i)
    this.#mean = sum / this.count
    this.#squares = 0
    for (let i = 0; i < this.count; i++) {
      const delta = this.#intervals.get(i) - this.#mean
      this.#squares += delta * delta
    }
    this.#peakSquares = this.#squares
  }
}
