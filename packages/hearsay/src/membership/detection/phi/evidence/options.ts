import { OptionError, type Overrides, resolveNumericOptions } from 'hearsay-common'
import type { AdaptiveThresholdOptions } from '../../adaptive-threshold/adaptive-threshold.ts'
import { AKKA_PHI_DEFAULTS, AkkaPhiAccrual } from '../akka-phi-accrual.ts'
import type { HeartbeatOptions } from '../heartbeats/options.ts'
import { COUNT, MS, POSITIVE_MS, THRESHOLD } from '../limits.ts'

/**
 * Options for heartbeat monitoring, which feeds suspicions to SWIM. Each peer is monitored with an
 * {@link AkkaPhiAccrual} detector.
 */
export interface AccrualOptions {
  /**
   * The φ at which a member is suspected. It is multiplied by 1 + the local health score, just as Lifeguard scales
   * timeouts. Default: 8, as in Akka.
   */
  readonly threshold: number
  /**
   * The heartbeat interval, in milliseconds. Default: 500, chosen by measurement (Akka's `heartbeat-interval` is 1000).
   */
  readonly intervalMs: number
  /**
   * The delay tolerated on top of the interval, in milliseconds. Default: 1000, which allows two lost heartbeats. Akka
   * uses 3000, but its detector gives the final verdict.
   */
  readonly acceptablePauseMs: number
  /** The minimum standard deviation of the intervals, in milliseconds. Default: 100, as Akka's `min-std-deviation`. */
  readonly minDeviationMs: number
  /**
   * The number of members that monitor each member. Default: 3, enough for a suspicion and the two confirmations that
   * Lifeguard expects.
   */
  readonly watchers: number
  /**
   * Adapts the threshold, starting from `threshold`. False suspicions raise it, and confirmed failures and quiet periods
   * lower it. Probe loss and round-trip jitter multiply it by up to 2. Default: `false`.
   */
  readonly adaptive: boolean | Overrides<AdaptiveAccrualOptions>
}

/** Overrides for {@link AccrualOptions.adaptive}. */
export interface AdaptiveAccrualOptions {
  /** The target time between false suspicions of one monitored member, in milliseconds. Default: one hour. */
  readonly targetIntervalMs: number
  /** The lowest threshold. Default: half of `threshold`. */
  readonly min: number
  /** The highest threshold, before it is scaled by local health. Default: four times `threshold`. */
  readonly max: number
  /** The increase for each false suspicion. A confirmed failure subtracts a quarter of it. Default: 1. */
  readonly step: number
}

/** The default {@link AccrualOptions}. */
export const ACCRUAL_DEFAULTS: AccrualOptions = {
  threshold: AKKA_PHI_DEFAULTS.threshold,
  intervalMs: 500,
  acceptablePauseMs: 1000,
  minDeviationMs: AKKA_PHI_DEFAULTS.minDeviationMs,
  watchers: 3,
  adaptive: false,
}

/** The longest time between checks, in milliseconds. Short heartbeat intervals are checked ten times each. */
const MAX_CHECK_MS = 100

const LIMITS = {
  threshold: THRESHOLD,
  intervalMs: { ...POSITIVE_MS, min: 10 },
  acceptablePauseMs: MS,
  minDeviationMs: POSITIVE_MS,
  watchers: COUNT,
}

/**
 * Applies overrides to the defaults and validates the result.
 * @throws {OptionError} Naming the first invalid or unknown option.
 */
export function accrualOptions(overrides: Overrides<AccrualOptions> = {}): AccrualOptions {
  const { adaptive: defaultAdaptive, ...defaults } = ACCRUAL_DEFAULTS
  const { adaptive = defaultAdaptive, ...numbers } = overrides
  const options = { ...resolveNumericOptions('accrual', defaults, LIMITS, numbers), adaptive }
  adaptiveSettings(options)
  return options
}

/**
 * Derives the options of the adaptive threshold, or returns `undefined` if the threshold is fixed.
 * @throws {OptionError} If `adaptive` is invalid.
 */
export function adaptiveSettings({ threshold, adaptive }: AccrualOptions): AdaptiveThresholdOptions | undefined {
  if (adaptive === false) return undefined
  if (adaptive !== true && (typeof adaptive !== 'object' || adaptive === null))
    throw new OptionError('accrual', 'adaptive', adaptive, 'a boolean or an object')
  const defaults = {
    targetIntervalMs: 3_600_000,
    min: threshold / 2,
    max: Math.min(THRESHOLD.max, 4 * threshold),
    step: 1,
  }
  const limits = {
    targetIntervalMs: { min: 1, max: Number.POSITIVE_INFINITY },
    min: { min: THRESHOLD.min, max: threshold },
    max: { min: threshold, max: THRESHOLD.max },
    step: { min: 0.001, max: THRESHOLD.max },
  }
  const overrides = adaptive === true ? {} : adaptive
  return { ...resolveNumericOptions('accrual.adaptive', defaults, limits, overrides), start: threshold }
}

/** Derives the options of {@link Heartbeats}, except `levels`. */
export function heartbeatSettings(options: AccrualOptions): Omit<HeartbeatOptions, 'levels'> {
  const { threshold, intervalMs, acceptablePauseMs, minDeviationMs, watchers } = options
  const detector = { threshold, acceptablePauseMs, minDeviationMs, firstIntervalMs: intervalMs }
  return {
    intervalMs,
    checkIntervalMs: Math.min(MAX_CHECK_MS, intervalMs / 10),
    firstHeartbeatWithinMs: Number.POSITIVE_INFINITY, // a peer that has never sent a heartbeat may not know this node yet; probes cover that case
    watchers,
    createDetector: () => new AkkaPhiAccrual(detector),
  }
}
