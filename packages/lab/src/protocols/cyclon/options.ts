import { type NumberRange, OptionError, resolveNumericOptions } from 'hearsay-common'

/**
 * Options for Cyclon. The size defaults come from the comparison in the HyParView paper (section 5.1); the interval is
 * not from a paper.
 */
export interface CyclonOptions {
  /** The view size (c). Default 35, for 10,000 nodes. */
  readonly viewSize: number
  /** The number of peers sent in a shuffle, including this node (l). Default 14. */
  readonly shuffleSize: number
  /** The length in hops of the random walks that place a new node. Default 5. */
  readonly walkLength: number
  /** The interval between shuffles in milliseconds. Default 10000. */
  readonly shuffleIntervalMs: number
}

/** The defaults of {@link CyclonOptions}. */
const CYCLON_DEFAULTS: CyclonOptions = {
  viewSize: 35,
  shuffleSize: 14,
  walkLength: 5,
  shuffleIntervalMs: 10_000,
}

const SIZE: NumberRange = { min: 1, max: 1000, integer: true }
const LIMITS = {
  viewSize: SIZE,
  shuffleSize: SIZE,
  walkLength: { min: 0, max: 100, integer: true },
  shuffleIntervalMs: { min: 1, max: 2_147_483_647 },
}

/**
 * Merges `overrides` with the defaults and validates the result.
 * @throws OptionError for the first invalid or unknown option
 */
export function cyclonOptions(overrides: Partial<CyclonOptions> = {}): CyclonOptions {
  const options = resolveNumericOptions('cyclon', CYCLON_DEFAULTS, LIMITS, overrides)
  const { viewSize, shuffleSize } = options
  if (shuffleSize <= viewSize) return options
  throw new OptionError('cyclon', 'shuffleSize', shuffleSize, `at most viewSize (${viewSize})`)
}
