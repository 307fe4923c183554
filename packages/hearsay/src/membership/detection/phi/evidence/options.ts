import { MAX_DELAY_MS, numbers, type Overrides, resolveOptions } from 'hearsay-common'
import type { AdaptiveThresholdOptions } from '../../adaptive-threshold/adaptive-threshold.ts'
import { AKKA_PHI_DEFAULTS, AkkaPhiAccrual } from '../akka-phi-accrual.ts'
import type { HeartbeatOptions } from '../heartbeats/options.ts'
import { MAX_THRESHOLD, MIN_THRESHOLD, POSITIVE_MS, SIZE, THRESHOLD } from '../limits.ts'

/**
 * Options for heartbeat monitoring. An {@link AkkaPhiAccrual} detector monitors each peer, and suspicions are passed to
 * SWIM.
 */
export interface AccrualOptions {
  /**
   * The φ at which a member is suspected. The value is multiplied by (1 + local health score), so an unhealthy node is
   * slower to suspect others. Default: 8, as in Akka.
   */
  readonly threshold: number
  /**
   * The heartbeat interval, in milliseconds. Default: 500, chosen by measurement (Akka's `heartbeat-interval` is 1000).
   */
  readonly intervalMs: number
  /**
   * How late a heartbeat may be, in milliseconds. Default: 1000, which allows two lost heartbeats. Akka's default is
   * 3000. hearsay can use a lower one, because a late heartbeat causes only a suspicion, not a failure.
   */
  readonly acceptablePauseMs: number
  /**
   * The minimum standard deviation of the intervals, in milliseconds. Default: 100, the same as Akka's
   * `min-std-deviation`.
   */
  readonly minDeviationMs: number
  /**
   * The number of members that monitor each member. Default: 3, so that one member can raise a suspicion and the other
   * two can confirm it.
   */
  readonly watchers: number
  /**
   * Whether the threshold adapts, starting from `threshold`. False suspicions raise the threshold. Confirmed failures
   * and quiet periods lower it. Lost probes and round-trip jitter also raise the threshold, by a factor of at most 2.
   * Default: `false`.
   */
  readonly adaptive: boolean | Overrides<AdaptiveAccrualOptions>
}

/** Overrides for {@link AccrualOptions.adaptive}. */
export interface AdaptiveAccrualOptions {
  /** The desired interval between false suspicions of the same member, in milliseconds. Default: one hour. */
  readonly targetIntervalMs: number
  /** The lowest threshold. Default: half of `threshold`. */
  readonly min: number
  /** The highest threshold, before it is scaled by local health. Default: four times `threshold`. */
  readonly max: number
  /**
   * How much each false suspicion raises the threshold. Each confirmed failure lowers the threshold by `step / 4`.
   * Default: 1.
   */
  readonly step: number
}

/** The longest time between two evaluations of φ, in milliseconds. */
const MAX_CHECK_MS = 100

/**
 * Applies overrides to the defaults and validates the result.
 * @throws {HearsayError} `ERR_BAD_OPTION` naming the first invalid or unknown option.
 */
export function accrualOptions(overrides: Overrides<AccrualOptions> = {}): AccrualOptions {
  const options = resolveOptions<AccrualOptions>('accrual', overrides, {
    threshold: [AKKA_PHI_DEFAULTS.threshold, THRESHOLD],
    intervalMs: [500, numbers(10, MAX_DELAY_MS)],
    acceptablePauseMs: [1000, numbers(0)],
    minDeviationMs: [AKKA_PHI_DEFAULTS.minDeviationMs, POSITIVE_MS],
    watchers: [3, SIZE],
    adaptive: [false, ['boolean', 'object']],
  })
  adaptiveSettings(options)
  return options
}

/**
 * Derives the options of the adaptive threshold, or returns `undefined` if the threshold is fixed.
 * @throws {HearsayError} `ERR_BAD_OPTION` if `adaptive` is invalid.
 */
export function adaptiveSettings({ threshold, adaptive }: AccrualOptions): AdaptiveThresholdOptions | undefined {
  if (adaptive === false) return undefined
  const limits = resolveOptions<Omit<AdaptiveThresholdOptions, 'start'>>(
    'accrual.adaptive',
    adaptive === true ? {} : adaptive,
    {
      targetIntervalMs: [3_600_000, numbers(1)],
      min: [threshold / 2, numbers(MIN_THRESHOLD, threshold)],
      max: [Math.min(MAX_THRESHOLD, 4 * threshold), numbers(threshold, MAX_THRESHOLD)],
      step: [1, numbers(0.001, MAX_THRESHOLD)],
    },
  )
  return { ...limits, start: threshold }
}

/** Derives the {@link Heartbeats} options from the accrual options. The result omits `levels`. */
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

/** The default {@link AccrualOptions}. */
export const ACCRUAL_DEFAULTS: AccrualOptions = accrualOptions({})
