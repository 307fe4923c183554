import { invalidOption, numbers, type OptionTable, resolveOptions } from 'hearsay-common'

/** Options for {@link AdaptiveThreshold}. The defaults are not from a paper. */
export interface AdaptiveThresholdOptions {
  /**
   * The desired mean time between false alarms, in milliseconds. Only the time that you report to `observe()` counts.
   * Default: one hour.
   */
  readonly targetIntervalMs: number
  /** The initial threshold. Default: 8, as in Akka and Cassandra. */
  readonly start: number
  /** The lowest threshold. Default: 1. At a threshold of 1, one in ten heartbeat intervals causes a suspicion. */
  readonly min: number
  /** The highest threshold. The limit keeps adaptation from disabling detection entirely. Default: 16. */
  readonly max: number
  /** How much each false alarm raises the threshold. Larger steps adapt faster but fluctuate more. Default: 0.5. */
  readonly step: number
}

const OPTIONS: OptionTable<AdaptiveThresholdOptions> = {
  targetIntervalMs: [3_600_000, numbers(1)],
  start: [8, numbers(0, 1000)],
  min: [1, numbers(0, 1000)],
  max: [16, numbers(0, 1000)],
  step: [0.5, numbers(1e-6, 1000)],
}

/** How much a confirmed failure lowers the threshold, as a fraction of `step`. */
const FAILURE_STEPS = 0.25

/**
 * A φ threshold that adapts until false alarms occur at a target rate.
 *
 * Each false alarm raises the threshold by one step. Each `targetIntervalMs` of monitoring lowers it by one step. The
 * two effects cancel out at the target rate, as long as real failures are rare (Robbins and Monro, "A stochastic
 * approximation method", 1951). The class has no clock: report monitoring time with `observe()`.
 *
 * @example
 * const threshold = new AdaptiveThreshold({ targetIntervalMs: 600_000 })
 * threshold.observe(1000)
 * threshold.onFalseAlarm()
 * console.log(threshold.value)
 */
export class AdaptiveThreshold {
  readonly #options: AdaptiveThresholdOptions
  #value: number
  #falseAlarms = 0
  #observedMs = 0

  /** @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid. */
  constructor(options: Partial<AdaptiveThresholdOptions> = {}) {
    this.#options = resolveOptions<AdaptiveThresholdOptions>('AdaptiveThreshold', options, OPTIONS)
    const { start, min, max } = this.#options
    if (start < min || start > max) {
      throw invalidOption('AdaptiveThreshold.start', start, `from min (${min}) to max (${max})`)
    }
    this.#value = start
  }

  /** The current threshold. */
  get value(): number {
    return this.#value
  }

  /** The total number of false alarms. */
  get falseAlarms(): number {
    return this.#falseAlarms
  }

  /** The total observation time, in milliseconds. */
  get observedMs(): number {
    return this.#observedMs
  }

  /**
   * Records time spent monitoring live peers. The threshold falls as this time accumulates.
   *
   * @param ms - The duration in milliseconds, summed over all peers.
   * @throws {RangeError} If `ms` is negative or not finite.
   */
  observe(ms: number): void {
    if (!(ms >= 0 && ms < Number.POSITIVE_INFINITY))
      throw new RangeError(`the observation time must be finite and non-negative, got ${ms} ms`)
    const { step, targetIntervalMs, min } = this.#options
    this.#observedMs += ms
    this.#value = Math.max(min, this.#value - (step * ms) / targetIntervalMs)
  }

  /** Records a false suspicion, which raises the threshold. Call it once per suspicion. */
  onFalseAlarm(): void {
    this.#falseAlarms++
    this.#value = Math.min(this.#options.max, this.#value + this.#options.step)
  }

  /** Records that a monitored peer has really failed. This lowers the threshold by a quarter of a step. */
  onConfirmedFailure(): void {
    this.#value = Math.max(this.#options.min, this.#value - FAILURE_STEPS * this.#options.step)
  }
}
