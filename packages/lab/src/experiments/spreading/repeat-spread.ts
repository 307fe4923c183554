import { spread, type SpreadEngine, type SpreadOptions, type SpreadResult } from '../../population/index.ts'
import type { Measurement, RunContext } from '../experiment.ts'
import { meanOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'

/** A series of runs with the same plan and different seeds. */
export interface SpreadSeries {
  readonly plan: Omit<SpreadOptions, 'seed'>
  /** The number of runs at full scale. */
  readonly runs: number
  readonly engine?: SpreadEngine
}

/** Repeats a rumor spread in the population model, and reports progress. */
export class SpreadRepeater {
  readonly #runner: SeriesRunner

  /** @param series - The total number of series, for progress reporting. */
  constructor(context: RunContext, series: number) {
    this.#runner = new SeriesRunner(context, series)
  }

  /**
   * Runs one series.
   *
   * @throws The signal's reason if it is aborted.
   */
  run({ plan, runs, engine }: SpreadSeries): Promise<SpreadResult[]> {
    return this.#runner.run(runs, 2, (_run, seed) => spread({ ...plan, seed }, engine))
  }
}

/** Returns the mean of a value over results. */
export function meanOver(results: readonly SpreadResult[], select: (result: SpreadResult) => number): Measurement {
  return meanOf(results.map(select))
}

/**
 * Returns a function that computes the transmissions per node. Both pushes and pull responses count as transmissions.
 */
export function sentPerNode(nodes: number): (result: SpreadResult) => number {
  return ({ messages }) => (messages.pushes + messages.responses) / nodes
}
