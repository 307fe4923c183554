import { BusyThreads } from '../sweep/run/busy-threads.ts'
import type { Measurements } from './experiment.ts'
import type { Measure } from './run.ts'

/** One run of one experiment. Plain data: it travels to a thread. */
export interface ExperimentOrder {
  readonly id: string
  readonly seed: number
  readonly scale: number
}

/** Experiments on worker threads: what they measure is the same whatever the number of these. */
export class ExperimentThreads implements AsyncDisposable {
  readonly #threads: BusyThreads<ExperimentOrder, Measurements>

  /**
   * @param signal ends every experiment at once
   * @param workers default one a core
   */
  constructor(signal: AbortSignal, workers?: number) {
    this.#threads = new BusyThreads(new URL('./experiment-thread.js', import.meta.url), signal, workers)
  }

  /** Runs one that is in the list of `index.ts`. */
  readonly measure: Measure = ({ id }, { seed, scale, progress }) => this.#threads.ask({ id, seed, scale }, progress)

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#threads[Symbol.asyncDispose]()
  }
}
