/** How long things took, so far. */
export interface DurationStats {
  readonly count: number
  readonly sumMs: number
  /** For each limit, ms, how many took no longer. What took longer than the last is only in `count`. */
  readonly within: readonly (readonly [limitMs: number, count: number])[]
}

/** Exchanges of member tables that a node began, by how they ended. */
export type ExchangeStats = Readonly<Record<'answered' | 'failed', DurationStats>>

/** From a switch nearby to a time-out; Prometheus has such steps as its defaults. */
const LIMITS_MS = [0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000]

/** Counts durations by their size: some numbers, however many durations. */
export class Durations {
  readonly #counts: number[] = LIMITS_MS.map(() => 0)
  #count = 0
  #sumMs = 0

  add(ms: number): void {
    this.#count++
    this.#sumMs += ms
    const place = LIMITS_MS.findIndex((limit) => ms <= limit)
    if (place >= 0) this.#counts[place] = (this.#counts[place] as number) + 1
  }

  get stats(): DurationStats {
    let count = 0
    const within = LIMITS_MS.map((limit, place) => [limit, (count += this.#counts[place] as number)] as const)
    return { count: this.#count, sumMs: this.#sumMs, within }
  }
}

/** Of what has never happened. */
export const NO_DURATIONS: DurationStats = new Durations().stats
