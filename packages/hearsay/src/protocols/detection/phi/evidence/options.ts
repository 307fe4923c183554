import { resolveNumericOptions } from '../../../../base/numeric-options.ts'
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
}

/** The default {@link AccrualOptions}. */
export const ACCRUAL_DEFAULTS: AccrualOptions = {
  threshold: AKKA_PHI_DEFAULTS.threshold,
  intervalMs: 500,
  acceptablePauseMs: 1000,
  minDeviationMs: AKKA_PHI_DEFAULTS.minDeviationMs,
  watchers: 3,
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
export function accrualOptions(overrides: Partial<AccrualOptions> = {}): AccrualOptions {
  return resolveNumericOptions('accrual', ACCRUAL_DEFAULTS, LIMITS, overrides)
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
