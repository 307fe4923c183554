import { namedSeed, randomFloat, randomInt, Rng } from 'hearsay-common'
import { summarize } from '../support/statistics.ts'
import type { Timing } from '../support/stopwatch.ts'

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
export type Round<Result = number> = () => Promise<Result>

/** What hearsay is compared with. */
export interface Rival<Result = number> {
  readonly name: string
  readonly round: Round<Result>
  /** The highest acceptable ratio. Default: 2. */
  readonly target?: number
}

/** The results of one round, in the order of a comparison's works. */
export type Figures = readonly number[]

/** The rounds behind some rows. */
export interface Comparison {
  readonly works: readonly Work[]
  readonly ours: Round<Figures>
  readonly rivals: readonly Rival<Figures>[]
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
  /** The measured rounds of all work that does not fix their number. Default: 3. */
  readonly rounds?: number | undefined
  /** Replaces the rivals of each comparison. Without any, the comparison is not measured. */
  readonly chooseRivals?: (comparison: Comparison) => Promise<readonly Rival<Figures>[]>
  readonly onRow: (row: Row) => void
}

/** More is better in this unit, so its ratios are the rival's figure divided by hearsay's. */
const THROUGHPUT_UNIT = 'operations/s'

/** The rows that a {@link Timing} gives. */
export const TIMINGS: readonly { readonly name: string; readonly unit: string; readonly field: keyof Timing }[] = [
  { name: 'median latency', unit: 'ms', field: 'medianMs' },
  { name: 'p99 latency', unit: 'ms', field: 'p99Ms' },
  { name: 'throughput', unit: THROUGHPUT_UNIT, field: 'perSecond' },
]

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
  compare(work: Work, ours: Round, ...rivals: readonly Rival[]): Promise<void> {
    return this.#compare([work], (cost) => [cost], ours, rivals)
  }

  /** Adds the rows of {@link TIMINGS} for each rival, from the same rounds. Their names add the timing to the work's. */
  compareTimings(work: Work, ours: Round<Timing>, ...rivals: readonly Rival<Timing>[]): Promise<void> {
    const works = TIMINGS.map(({ name, unit }) => ({ ...work, name: `${work.name}, ${name}`, unit }))
    return this.#compare(works, (timing) => TIMINGS.map(({ field }) => timing[field]), ours, rivals)
  }

  /** Returns whether {@link compareTimings} would measure this work. */
  wantsTimings(name: string): boolean {
    return this.wants(...TIMINGS.map((timing) => `${name}, ${timing.name}`))
  }

  async #compare<Result>(
    works: readonly Work[],
    figuresOf: (result: Result) => Figures,
    ours: Round<Result>,
    rivals: readonly Rival<Result>[],
  ): Promise<void> {
    if (!this.wants(...works.map(({ name }) => name))) return
    const withFigures = (round: Round<Result>) => async (): Promise<Figures> => figuresOf(await round())
    const given = {
      works,
      ours: withFigures(ours),
      rivals: rivals.map((rival) => ({ ...rival, round: withFigures(rival.round) })),
    }
    const chosen = (await this.#options.chooseRivals?.(given)) ?? given.rivals
    if (chosen.length > 0) await this.#takeTurns({ ...given, rivals: chosen })
  }

  async #takeTurns({ works, ours, rivals }: Comparison): Promise<void> {
    const { isQuick = false, onRow } = this.#options
    const rounds = works[0]?.rounds ?? this.#options.rounds ?? 3
    const results: Figures[][] = []
    for (let left = isQuick ? 1 : 1 + rounds; left > 0; left--) {
      const sides = [await ours()]
      for (const { round } of rivals) sides.push(await round())
      results.push(sides)
    }
    const measured = results.slice(isQuick ? 0 : 1)
    for (const [position, work] of works.entries())
      for (const [i, { name: rival, target = 2 }] of rivals.entries()) {
        const pairs = measured.map((sides) => [sides[0]?.[position], sides[i + 1]?.[position]] as [number, number])
        const median = (of: (our: number, their: number) => number): number =>
          summarize(pairs.map((pair) => of(...pair))).median
        const ratio = median((our, their) => (work.unit === THROUGHPUT_UNIT ? their / our : our / their))
        const row = { work, rival, ours: median((our) => our), theirs: median((_, their) => their), ratio, target }
        this.rows.push(row)
        onRow(row)
      }
  }

  #random(name: string): () => number {
    const rng = new Rng(namedSeed(this.#options.seed, name))
    return () => rng.next()
  }
}
