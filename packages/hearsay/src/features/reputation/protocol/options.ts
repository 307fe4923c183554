import { DURATION, invalidOption, numbers, type Overrides, resolveOptions } from 'hearsay-common'

/** The settings for detecting faulty members with a statistical test, and for quarantining them. */
export interface ReputationOptions {
  /** The rejection rate that is tolerated for an honest member, as a fraction of its messages. Default: 0.001. */
  readonly toleratedRate: number
  /**
   * The rejection rate that the test is tuned to detect. The test assumes that this fraction of a faulty member's
   * messages is rejected. Default: 0.05.
   */
  readonly faultyRate: number
  /**
   * The score at which a member is quarantined. A score is the natural logarithm of a likelihood ratio. Default: 28.
   */
  readonly threshold: number
  /** The half-life of a score, in milliseconds. Default: 3600000. */
  readonly halfLifeMs: number
  /**
   * The length of a member's first quarantine, in milliseconds. Each further quarantine lasts twice as long. Default:
   * 60000.
   */
  readonly durationMs: number
  /**
   * The maximum duration of a quarantine, in milliseconds. A quarantine for proven misbehavior always lasts this long.
   * Default: 3600000.
   */
  readonly maxDurationMs: number
  /**
   * The largest fraction of live members that can be in score-based quarantine at the same time. The limit does not
   * apply to quarantines for proven misbehavior. Default: 0.2.
   */
  readonly maxShare: number
}

const RATE = numbers(1e-9, 0.99)

/** Validates the settings and fills in defaults. @throws {HearsayError} `ERR_BAD_OPTION` */
export function reputationOptions(overrides: Overrides<ReputationOptions> = {}): ReputationOptions {
  const options = resolveOptions<ReputationOptions>('reputation', overrides, {
    toleratedRate: [0.001, RATE],
    faultyRate: [0.05, RATE],
    threshold: [28, numbers(1, 1000)],
    halfLifeMs: [3_600_000, DURATION],
    durationMs: [60_000, DURATION],
    maxDurationMs: [3_600_000, DURATION],
    maxShare: [0.2, numbers(0, 0.5)],
  })
  const { faultyRate, toleratedRate, durationMs, maxDurationMs } = options
  if (faultyRate <= toleratedRate)
    throw invalidOption('reputation.faultyRate', faultyRate, `above toleratedRate (${toleratedRate})`)
  if (durationMs > maxDurationMs)
    throw invalidOption('reputation.durationMs', durationMs, `at most maxDurationMs (${maxDurationMs})`)
  return options
}

/** The default {@link ReputationOptions}. */
export const REPUTATION_DEFAULTS: ReputationOptions = reputationOptions({})
