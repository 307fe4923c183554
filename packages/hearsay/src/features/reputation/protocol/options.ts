import { OptionError, type Overrides, resolveNumericOptions } from 'hearsay-common'

/** The settings of the statistical test, and of the quarantines that follow from it. */
export interface ReputationOptions {
  /** The share of rejected messages that an honest member may have. Default: 0.001. */
  readonly toleratedRate: number
  /** The share of rejected messages that the test is tuned to detect. Default: 0.05. */
  readonly faultyRate: number
  /** The score at which a member is quarantined: the natural logarithm of a likelihood ratio. Default: 28. */
  readonly threshold: number
  /** The time in which a score decays to half. Default: 3600000. */
  readonly halfLifeMs: number
  /** The length of a first quarantine. It doubles with each repeat. Default: 60000. */
  readonly durationMs: number
  /** The limit of that doubling, and the length of a quarantine for a proof. Default: 3600000. */
  readonly maxDurationMs: number
  /** The share of the live members that scores may quarantine at one time. Proofs have no limit. Default: 0.2. */
  readonly maxShare: number
}

/** The default {@link ReputationOptions}. */
export const REPUTATION_DEFAULTS: ReputationOptions = {
  ...{ toleratedRate: 0.001, faultyRate: 0.05, threshold: 28, halfLifeMs: 3_600_000 },
  ...{ durationMs: 60_000, maxDurationMs: 3_600_000, maxShare: 0.2 },
}
const RATE = { min: 1e-9, max: 0.99 }
const TIME = { min: 1, max: 0x7fffffff }
const LIMITS = {
  ...{ toleratedRate: RATE, faultyRate: RATE, threshold: { min: 1, max: 1000 }, halfLifeMs: TIME },
  ...{ durationMs: TIME, maxDurationMs: TIME, maxShare: { min: 0, max: 0.5 } },
}

/** Validates the settings, and adds their defaults. @throws {OptionError} */
export function reputationOptions(overrides: Overrides<ReputationOptions> = {}): ReputationOptions {
  const options = resolveNumericOptions('reputation', REPUTATION_DEFAULTS, LIMITS, overrides)
  const { faultyRate, toleratedRate, durationMs, maxDurationMs } = options
  if (faultyRate <= toleratedRate)
    throw new OptionError('reputation', 'faultyRate', faultyRate, `above toleratedRate (${toleratedRate})`)
  if (durationMs > maxDurationMs)
    throw new OptionError('reputation', 'durationMs', durationMs, `at most maxDurationMs (${maxDurationMs})`)
  return options
}
