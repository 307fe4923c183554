import { DURATION, resolveOptions } from 'hearsay-common'

/** Options for the star overlay. The defaults are not from a paper; they assume a latency of 100 ms. */
export interface StarOptions {
  /** If the hub does not answer a message within this many milliseconds, the node pings the hub. Default: 1000. */
  readonly silentMs: number
  /**
   * The timeout for the hub's response, in milliseconds. On a timeout, the node abandons the hub. Allow several round
   * trips. Default 1000.
   */
  readonly replyTimeoutMs: number
  /** How often a node pings higher-ranked nodes to find a better hub, in milliseconds. Default 1000. */
  readonly searchIntervalMs: number
  /**
   * How long a hub keeps a neighbor that does not renew its lease, in milliseconds. Neighbors renew three times per
   * lease. Default 15000.
   */
  readonly leaseMs: number
}

/**
 * Merges `overrides` with the defaults and validates the result.
 * @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option
 */
export function starOptions(overrides: Partial<StarOptions> = {}): StarOptions {
  return resolveOptions<StarOptions>('star', overrides, {
    silentMs: [1000, DURATION],
    replyTimeoutMs: [1000, DURATION],
    searchIntervalMs: [1000, DURATION],
    leaseMs: [15_000, DURATION],
  })
}
