import { type NumberRange, OptionError, resolveNumericOptions } from 'hearsay-common'

/**
 * Options for HyParView. Size defaults come from the paper (section 5.1). The paper counts cycles, so the time defaults
 * are not from it.
 */
export interface HyParViewOptions {
  /** The active view size, which is the flood fan-out plus one: ln n + c. Default 5, for 10,000 nodes. */
  readonly activeSize: number
  /** The passive view size, typically several times `activeSize`. Default 30. */
  readonly passiveSize: number
  /** The active random walk length (ARWL). A new node becomes a neighbor of the node where the walk ends. Default 6. */
  readonly activeWalk: number
  /**
   * The passive random walk length (PRWL). A node adds the new node to its passive view when this many hops remain.
   * Default 3.
   */
  readonly passiveWalk: number
  /** The number of active peers sent in a shuffle (k_a). Default 3. */
  readonly shuffleActive: number
  /** The number of passive peers sent in a shuffle (k_p). Default 4. */
  readonly shufflePassive: number
  /** The interval between shuffles (the paper's cycle) in milliseconds. Default 10000. */
  readonly shuffleIntervalMs: number
  /**
   * The limit in milliseconds up to which the shuffle interval doubles while the active view is stable. Default 10000,
   * which disables the backoff.
   */
  readonly maxShuffleIntervalMs: number
  /** How long to wait for the response to a neighbor request, in milliseconds. Default 2000. */
  readonly replyTimeoutMs: number
}

/** The defaults of {@link HyParViewOptions}. */
export const HYPARVIEW_DEFAULTS: HyParViewOptions = {
  activeSize: 5,
  passiveSize: 30,
  activeWalk: 6,
  passiveWalk: 3,
  shuffleActive: 3,
  shufflePassive: 4,
  shuffleIntervalMs: 10_000,
  maxShuffleIntervalMs: 10_000,
  replyTimeoutMs: 2000,
}

const SIZE: NumberRange = { min: 1, max: 1000, integer: true }
const COUNT: NumberRange = { min: 0, max: 100, integer: true }
const MS: NumberRange = { min: 1, max: 2_147_483_647 }
const LIMITS = {
  activeSize: SIZE,
  passiveSize: SIZE,
  activeWalk: COUNT,
  passiveWalk: COUNT,
  shuffleActive: COUNT,
  shufflePassive: COUNT,
  shuffleIntervalMs: MS,
  maxShuffleIntervalMs: MS,
  replyTimeoutMs: MS,
}

/**
 * Merges `overrides` with the defaults and validates the result.
 * @throws OptionError for the first invalid or unknown option
 */
export function hyParViewOptions(overrides: Partial<HyParViewOptions> = {}): HyParViewOptions {
  const options = resolveNumericOptions('hyparview', HYPARVIEW_DEFAULTS, LIMITS, overrides)
  const { activeWalk, passiveWalk } = options
  if (passiveWalk <= activeWalk) return options
  throw new OptionError('hyparview', 'passiveWalk', passiveWalk, `at most activeWalk (${activeWalk})`)
}
