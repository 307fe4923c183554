import { resolveNumericOptions } from 'hearsay-common'
import { COUNT, MS, POSITIVE_MS, THRESHOLD } from './limits.ts'
import { logisticPhi } from './logistic-tail.ts'
import { NormalAccrual } from './normal-accrual.ts'

/**
 * Options for {@link AkkaPhiAccrual}. The defaults are those of Akka Cluster (`failure-detector` in reference.conf).
 */
export interface AkkaPhiOptions {
  /** The φ at which the peer counts as failed (`threshold`). Default: 8. */
  readonly threshold: number
  /** The number of intervals in the sampling window (`max-sample-size`). Default: 1000. */
  readonly windowSize: number
  /** The minimum standard deviation, in milliseconds (`min-std-deviation`). Default: 100. */
  readonly minDeviationMs: number
  /** The delay tolerated on top of the mean interval, in milliseconds (`acceptable-heartbeat-pause`). Default: 3000. */
  readonly acceptablePauseMs: number
  /** The initial estimate of the interval, in milliseconds (`heartbeat-interval`). Default: 1000. */
  readonly firstIntervalMs: number
}

/** The default options of {@link AkkaPhiAccrual}, as in Akka Cluster. */
export const AKKA_PHI_DEFAULTS: AkkaPhiOptions = {
  threshold: 8,
  windowSize: 1000,
  minDeviationMs: 100,
  acceptablePauseMs: 3000,
  firstIntervalMs: 1000,
}

const LIMITS = {
  threshold: THRESHOLD,
  windowSize: COUNT,
  minDeviationMs: POSITIVE_MS,
  acceptablePauseMs: MS,
  firstIntervalMs: POSITIVE_MS,
}

/**
 * The φ accrual detector of Akka and Pekko. It uses a logistic approximation of the normal tail, tolerates a fixed
 * pause, and does not sample intervals during which the peer already counted as failed.
 *
 * @example
 * const detector = new AkkaPhiAccrual({ acceptablePauseMs: 1000 })
 * detector.heartbeat(performance.now())
 * console.log(detector.isAvailable(performance.now()))
 */
export class AkkaPhiAccrual extends NormalAccrual {
  readonly #acceptablePauseMs: number

  /** @throws {OptionError} If an option is invalid. */
  constructor(options: Partial<AkkaPhiOptions> = {}) {
    const checked = resolveNumericOptions('AkkaPhiAccrual', AKKA_PHI_DEFAULTS, LIMITS, options)
    super(checked)
    this.#acceptablePauseMs = checked.acceptablePauseMs
  }

  protected override tail(lateMs: number, deviationMs: number): number {
    return logisticPhi((lateMs - this.#acceptablePauseMs) / deviationMs)
  }

  protected override shouldSample(intervalMs: number): boolean {
    return this.phiAfter(intervalMs) < this.threshold
  }
}
