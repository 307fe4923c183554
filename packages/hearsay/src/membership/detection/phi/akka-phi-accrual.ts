import { exp, ln1p, LOG10_E, numbers, type OptionTable, resolveOptions } from 'hearsay-common'
import { POSITIVE_MS, SIZE, THRESHOLD } from './limits.ts'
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

const OPTIONS: OptionTable<AkkaPhiOptions> = {
  threshold: [8, THRESHOLD],
  windowSize: [1000, SIZE],
  minDeviationMs: [100, POSITIVE_MS],
  acceptablePauseMs: [3000, numbers(0)],
  firstIntervalMs: [1000, POSITIVE_MS],
}

/** The default options of {@link AkkaPhiAccrual}, as in Akka Cluster. */
export const AKKA_PHI_DEFAULTS: AkkaPhiOptions = resolveOptions('AkkaPhiAccrual', {}, OPTIONS)

/**
 * The φ accrual detector of Akka and Pekko. It approximates the tail of the normal distribution with a logistic
 * function. It tolerates heartbeat pauses up to a fixed length. If a heartbeat arrives while the peer counts as failed,
 * the interval before that heartbeat is not sampled.
 *
 * @example
 * const detector = new AkkaPhiAccrual({ acceptablePauseMs: 1000 })
 * detector.heartbeat(performance.now())
 * console.log(detector.isAvailable(performance.now()))
 */
export class AkkaPhiAccrual extends NormalAccrual {
  readonly #acceptablePauseMs: number

  /** @throws {HearsayError} `ERR_BAD_OPTION` if an option is invalid. */
  constructor(options: Partial<AkkaPhiOptions> = {}) {
    const checked = resolveOptions<AkkaPhiOptions>('AkkaPhiAccrual', options, OPTIONS)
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

/**
 * Returns φ for `z`, using Akka's and Pekko's logistic approximation of the normal tail: φ = -log10(e / (1 + e)), where
 * e = exp(-z(1.5976 + 0.070566 z²)). The computation is done in log space, so φ neither saturates at 323 nor loses
 * precision near 0.
 */
export function logisticPhi(z: number): number {
  const exponent = z * (1.5976 + 0.070566 * z * z)
  return LOG10_E * (Math.max(0, exponent) + ln1p(exp(-Math.abs(exponent))))
}
