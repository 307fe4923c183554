import { log10UpperTail, numbers, type OptionTable, resolveOptions } from 'hearsay-common'
import { POSITIVE_MS, SIZE, THRESHOLD } from './limits.ts'
import { NormalAccrual } from './normal-accrual.ts'

/** Options for {@link PhiAccrual}. */
export interface PhiAccrualOptions {
  /** The φ at which the peer counts as failed. Default: 8, as in Akka; the paper leaves it to the application. */
  readonly threshold: number
  /** The number of intervals in the sampling window. Default: 1000, as in the paper's experiments. */
  readonly windowSize: number
  /**
   * The minimum standard deviation, in milliseconds. Without a minimum, a peer with very regular heartbeats would count
   * as failed after the slightest delay. The paper has no such minimum. Default: 10, which is roughly the timer jitter
   * on a busy event loop.
   */
  readonly minDeviationMs: number
  /**
   * The initial estimate of the interval, in milliseconds. It applies before any interval has been measured. Default:
   * 1000, as in Akka.
   */
  readonly firstIntervalMs: number
  /** The longest interval that is sampled, in milliseconds. Default: `Infinity`, as in the paper. */
  readonly maxIntervalMs: number
}

const OPTIONS: OptionTable<PhiAccrualOptions> = {
  threshold: [8, THRESHOLD],
  windowSize: [1000, SIZE],
  minDeviationMs: [10, POSITIVE_MS],
  firstIntervalMs: [1000, POSITIVE_MS],
  maxIntervalMs: [Number.POSITIVE_INFINITY, numbers(0)],
}

/** The default options of {@link PhiAccrual}. */
export const PHI_ACCRUAL_DEFAULTS: PhiAccrualOptions = resolveOptions('PhiAccrual', {}, OPTIONS)

/**
 * The φ accrual failure detector of Hayashibara, Défago, Yared and Katayama (SRDS 2004). It assumes that heartbeat
 * intervals are normally distributed. It computes φ from the exact tail probability, so φ does not saturate.
 *
 * @example
 * const detector = new PhiAccrual({ threshold: 8 })
 * topic.on('message', () => detector.heartbeat(performance.now()))
 * setInterval(() => console.log(detector.phi(performance.now())), 1000)
 */
export class PhiAccrual extends NormalAccrual {
  readonly #maxIntervalMs: number

  /** @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid. */
  constructor(options: Partial<PhiAccrualOptions> = {}) {
    const checked = resolveOptions<PhiAccrualOptions>('PhiAccrual', options, OPTIONS)
    super(checked)
    this.#maxIntervalMs = checked.maxIntervalMs
  }

  protected override tail(lateMs: number, deviationMs: number): number {
    return -log10UpperTail(lateMs / deviationMs)
  }

  protected override shouldSample(intervalMs: number): boolean {
    return intervalMs <= this.#maxIntervalMs
  }
}
