import type { Measurement, RunContext } from '../experiment.ts'
import { meanOf } from '../measure.ts'
import { SeriesRunner } from '../series-runner.ts'
import { RumorCluster, type RumorPlan, type RumorRun } from './rumor-cluster.ts'

/** A series of runs with the same plan. */
export interface RumorSeries {
  readonly plan: RumorPlan
  /** The number of runs at full scale. */
  readonly runs: number
  /** The number of consecutive rumors to spread in one cluster before creating a new one. Default: 50. */
  readonly perCluster?: number
  /**
   * The condition that ends a run. With `'silence'`, the run ends when no node spreads the rumor. With `'all-know'`, it
   * ends as soon as every node has the rumor. Default: `'silence'`.
   */
  readonly until?: 'silence' | 'all-know'
}

/** Runs series of rumors and reports progress. */
export class RumorRepeater {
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
  run({ plan, runs, perCluster = 50, until }: RumorSeries): Promise<RumorRun[]> {
    let cluster: RumorCluster | undefined
    return this.#runner.run(runs, 1, (run, seed) => {
      if (cluster === undefined || run % perCluster === 0) cluster = new RumorCluster(seed, plan)
      return cluster.spread(until)
    })
  }
}

/** Returns the mean of the selected value across all runs. */
export function meanOfRuns(runs: readonly RumorRun[], select: (run: RumorRun) => number): Measurement {
  return meanOf(runs.map(select))
}

/**
 * Returns four times the standard error of a mean over `runs` runs. `deviation` is the standard deviation of one run.
 */
export function fourStandardErrors(deviation: number, runs: number): number {
  return (4 * deviation) / Math.sqrt(runs)
}
