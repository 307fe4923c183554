import { deriveSeed } from 'hearsay-common'
import type { RunContext } from './experiment.ts'
import { yieldToEventLoop } from './measure.ts'

/** How often to yield to the event loop. Yielding keeps the process responsive at a negligible cost. */
const YIELD_INTERVAL_MS = 50

/** Runs several series of trials, each trial with its own seed, and reports the progress. */
export class SeriesRunner {
  readonly #context: RunContext
  readonly #series: number
  #done = 0
  #lastYieldAt = performance.now()

  /** @param series - The total number of series, for progress reports. */
  constructor(context: RunContext, series: number) {
    this.#context = context
    this.#series = series
  }

  /**
   * Runs one series and returns its results.
   *
   * @param runs - The number of trials at full scale.
   * @param minRuns - The minimum number of trials at any scale.
   * @throws The signal's reason if it aborts.
   */
  async run<T>(runs: number, minRuns: number, runTrial: (run: number, seed: number) => T): Promise<T[]> {
    const { seed, scale } = this.#context
    const count = Math.max(minRuns, Math.round(runs * scale))
    const results: T[] = []
    for (let run = 0; run < count; run++) {
      results.push(runTrial(run, deriveSeed(seed, this.#done, run)))
      await this.#yieldIfDue((this.#done + run / count) / this.#series)
    }
    this.#done++
    return results
  }

  async #yieldIfDue(done: number): Promise<void> {
    if (performance.now() - this.#lastYieldAt < YIELD_INTERVAL_MS) return
    this.#context.progress(Math.min(1, done))
    await yieldToEventLoop(this.#context.signal)
    this.#lastYieldAt = performance.now()
  }
}
