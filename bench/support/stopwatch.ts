import { quantile } from '../../packages/lab/src/experiments/measure.ts'

/** What the callers of a load have experienced. */
export interface Timing {
  readonly medianMs: number
  readonly p99Ms: number
  readonly perSecond: number
}

/** Times the operations of one load. */
export class Stopwatch {
  readonly #startedAt = performance.now()
  readonly #latencies: number[] = []

  /** Returns a function that calls `operation`, and records its latency. */
  wrap<Args extends unknown[], Result>(
    operation: (...args: Args) => Promise<Result>,
  ): (...args: Args) => Promise<Result> {
    return async (...args) => {
      const calledAt = performance.now()
      const result = await operation(...args)
      this.#latencies.push(performance.now() - calledAt)
      return result
    }
  }

  stop(): Timing {
    const perSecond = (1000 * this.#latencies.length) / (performance.now() - this.#startedAt)
    const at = (share: number): number => quantile(this.#latencies, share, 'upper')
    return { medianMs: at(0.5), p99Ms: at(0.99), perSecond }
  }
}
