import { DURATION, integers, invalidOption, resolveOptions } from 'hearsay-common'

/** Options for Cyclon. The default sizes come from the HyParView paper (section 5.1). */
export interface CyclonOptions {
  /** The view size (c in the Cyclon paper). Default: 35, which suits 10,000 nodes. */
  readonly viewSize: number
  /** The number of peers sent in a shuffle, including this node. The paper calls it l. Default: 14. */
  readonly shuffleSize: number
  /** The number of hops in each random walk that inserts a new node into the overlay. Default 5. */
  readonly walkLength: number
  /** The interval between shuffles in milliseconds. Default 10000. */
  readonly shuffleIntervalMs: number
}

/**
 * Merges `overrides` with the defaults and validates the result.
 * @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option
 */
export function cyclonOptions(overrides: Partial<CyclonOptions> = {}): CyclonOptions {
  const options = resolveOptions<CyclonOptions>('cyclon', overrides, {
    viewSize: [35, integers(1, 1000)],
    shuffleSize: [14, integers(1, 1000)],
    walkLength: [5, integers(0, 100)],
    shuffleIntervalMs: [10_000, DURATION],
  })
  const { viewSize, shuffleSize } = options
  if (shuffleSize <= viewSize) return options
  throw invalidOption('cyclon.shuffleSize', shuffleSize, `at most viewSize (${viewSize})`)
}
