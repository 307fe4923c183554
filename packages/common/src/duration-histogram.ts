/** A cumulative histogram of durations. */
export interface DurationStats {
  readonly count: number
  readonly sumMs: number
  /**
   * For each upper bound in milliseconds, the number of durations at or below it. Durations above the last bound appear
   * only in `count`.
   */
  readonly buckets: readonly (readonly [upperBoundMs: number, count: number])[]
}

/** The durations of the push-pull exchanges started by a node, grouped by outcome. */
export type ExchangeStats = Readonly<Record<'answered' | 'failed', DurationStats>>

/** The histogram's bucket bounds, from a LAN round trip up to a timeout. */
const BUCKET_BOUNDS_MS = [0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000]

/** A histogram of durations with fixed buckets. */
export class DurationHistogram {
  readonly #counts: number[] = BUCKET_BOUNDS_MS.map(() => 0)
  #count = 0
  #sumMs = 0

  add(ms: number): void {
    this.#count++
    this.#sumMs += ms
    const index = BUCKET_BOUNDS_MS.findIndex((limit) => ms <= limit)
    if (index >= 0) this.#counts[index] = (this.#counts[index] as number) + 1
  }

  get stats(): DurationStats {
    let count = 0
    const buckets = BUCKET_BOUNDS_MS.map((limit, index) => [limit, (count += this.#counts[index] as number)] as const)
    return { count: this.#count, sumMs: this.#sumMs, buckets }
  }
}
