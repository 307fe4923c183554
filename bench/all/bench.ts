import { namedSeed, randomFloat, randomInt, Rng } from 'hearsay-common'
import { summarize } from '../support/statistics.ts'

/** One kind of work at one size. */
export interface Work {
  /** The feature and the operation, such as `map: set`. */
  readonly name: string
  /** The interface that users call, such as `library`, `HTTP` or `command`. */
  readonly via: string
  readonly size: number
  /** What the size counts, such as `keys`. */
  readonly of: string
  /** The unit of a cost. Default: `µs CPU`. */
  readonly unit?: string
  /** The items of one operation, such as the keys of a list or the bytes of a value. Default: 1. */
  readonly items?: number
  /** The measured rounds, which follow one that warms up. Default: 3. */
  readonly rounds?: number
}

/** Runs some operations, and returns the cost of one. It must throw if a result is wrong. */
export type Round = () => Promise<number>

/** What hearsay is compared with. */
export interface Rival {
  readonly name: string
  readonly round: Round
  /** The highest acceptable ratio. Default: 2. */
  readonly target?: number
}

/** A line of the table. Costs are medians, and `ratio` is the median of the rounds' ratios. */
export interface Row {
  readonly work: Work
  readonly rival: string
  readonly ours: number
  readonly theirs: number
  readonly ratio: number
  readonly target: number
}

/** A group of comparisons that takes at most five minutes. */
export type Part = (bench: Bench) => Promise<void>

/** Chooses what a {@link Bench} measures. */
export interface BenchOptions {
  readonly seed: number
  /** Selects work by its name. */
  readonly only?: RegExp | undefined
  /** Measures only the smallest size, in one round. That verifies the results, but its figures mean little. */
  readonly isQuick?: boolean
  readonly onRow: (row: Row) => void
}

const WORDS = ['user', 'session', 'cart', 'feature-flags', 'org', 'eu-west-1', 'inventory', 'v2']

/** Draws the inputs of a run from its seed, and lets hearsay and its rivals take turns. */
export class Bench {
  readonly rows: Row[] = []
  readonly #options: BenchOptions

  constructor(options: BenchOptions) {
    this.#options = options
  }

  /** See {@link BenchOptions.isQuick}. */
  get isQuick(): boolean {
    return this.#options.isQuick === true
  }

  /** Returns whether any of these names is selected, so that a part can skip a costly set-up. */
  wants(...names: readonly string[]): boolean {
    return names.some((name) => this.#options.only?.test(name) ?? true)
  }

  /** Returns a size within a quarter of `typical`, and ten and a hundred times that size. */
  sizes(name: string, typical: number): number[] {
    const small = Math.max(1, Math.round(typical * (0.75 + 0.5 * randomFloat(this.#random(name)))))
    return this.isQuick ? [small] : [small, 10 * small, 100 * small]
  }

  /** Returns the start of a key, with one to three words that each end in `separator`. */
  keyPrefix(name: string, separator: string): string {
    const random = this.#random(name)
    const word = (): string => `${WORDS[randomInt(random, WORDS.length)]}${separator}`
    return Array.from({ length: 1 + randomInt(random, 3) }, word).join('')
  }

  /** Adds one row for each rival, unless the work is not selected. */
  async compare(work: Work, ours: Round, ...rivals: readonly Rival[]): Promise<void> {
    if (!this.wants(work.name)) return
    const { isQuick = false, onRow } = this.#options
    const results: number[][] = []
    for (let left = isQuick ? 1 : 1 + (work.rounds ?? 3); left > 0; left--) {
      const costs = [await ours()]
      for (const { round } of rivals) costs.push(await round())
      results.push(costs)
    }
    const median = (of: (costs: number[]) => number | undefined): number =>
      summarize(results.slice(isQuick ? 0 : 1).map((costs) => of(costs) ?? Number.NaN)).median
    for (const [i, { name: rival, target = 2 }] of rivals.entries()) {
      const ratio = median((costs) => (costs[0] as number) / (costs[i + 1] as number))
      const row = {
        work,
        rival,
        ours: median(([cost]) => cost),
        theirs: median((costs) => costs[i + 1]),
        ratio,
        target,
      }
      this.rows.push(row)
      onRow(row)
    }
  }

  #random(name: string): () => number {
    const rng = new Rng(namedSeed(this.#options.seed, name))
    return () => rng.next()
  }
}
