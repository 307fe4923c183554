import { DURATION, integers, invalidOption, resolveOptions } from 'hearsay-common'

/**
 * Options for HyParView. The default sizes come from the paper (section 5.1). The default durations are hearsay's own,
 * because the paper measures time in cycles.
 */
export interface HyParViewOptions {
  /**
   * The size of the active view. The paper recommends the broadcast fan-out plus one, or ln n + c. Default: 5, which
   * suits 10,000 nodes.
   */
  readonly activeSize: number
  /** The passive view size, typically several times `activeSize`. Default 30. */
  readonly passiveSize: number
  /**
   * The active random walk length (ARWL). A join request takes a random walk of this length, and the last node accepts
   * the new node as a neighbor. Default 6.
   */
  readonly activeWalk: number
  /**
   * The passive random walk length (PRWL). A join request is forwarded from node to node. When this many hops remain,
   * the current node adds the newcomer to its passive view. Default 3.
   */
  readonly passiveWalk: number
  /** The number of active peers sent in a shuffle (k_a). Default 3. */
  readonly shuffleActive: number
  /** The number of passive peers sent in a shuffle (k_p). Default 4. */
  readonly shufflePassive: number
  /** The interval between shuffles (the paper's cycle) in milliseconds. Default 10000. */
  readonly shuffleIntervalMs: number
  /**
   * The longest shuffle interval, in milliseconds. While the active view is stable, the interval doubles up to this
   * limit. Default 10000. That equals the default `shuffleIntervalMs`, so by default the interval does not grow.
   */
  readonly maxShuffleIntervalMs: number
  /** How long to wait for the response to a neighbor request, in milliseconds. Default 2000. */
  readonly replyTimeoutMs: number
}

/**
 * Merges `overrides` with the defaults and validates the result.
 * @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option
 */
export function hyParViewOptions(overrides: Partial<HyParViewOptions> = {}): HyParViewOptions {
  const options = resolveOptions<HyParViewOptions>('hyparview', overrides, {
    activeSize: [5, integers(1, 1000)],
    passiveSize: [30, integers(1, 1000)],
    activeWalk: [6, integers(0, 100)],
    passiveWalk: [3, integers(0, 100)],
    shuffleActive: [3, integers(0, 100)],
    shufflePassive: [4, integers(0, 100)],
    shuffleIntervalMs: [10_000, DURATION],
    maxShuffleIntervalMs: [10_000, DURATION],
    replyTimeoutMs: [2000, DURATION],
  })
  const { activeWalk, passiveWalk } = options
  if (passiveWalk <= activeWalk) return options
  throw invalidOption('hyparview.passiveWalk', passiveWalk, `at most activeWalk (${activeWalk})`)
}
