import { COUNT, DELAY, DURATION, integers, numbers, resolveOptions } from 'hearsay-common'

/**
 * Options for the stem-and-fluff relay. Defaults follow BIP156 and its Bitcoin Core implementation where they define
 * one.
 */
export interface StemOptions {
  /** How long a node keeps its role and its stem peers, in milliseconds. Default: 600000, the paper's 10 minutes. */
  readonly epochMs: number
  /**
   * Probability that a node fluffs stem messages in an epoch. Default: 0.1, which gives stems of ten hops on average.
   */
  readonly fluffProbability: number
  /** Number of stem peers per epoch. Default: 2, which maximizes anonymity in the paper's graph. */
  readonly stemPeers: number
  /**
   * Minimum time a relaying node waits for a message to be fluffed before fluffing it itself, in milliseconds. Default:
   * 10000.
   */
  readonly embargoMinMs: number
  /**
   * Mean of the exponential delay added to the embargo so that nodes do not fluff at once, in milliseconds. Default:
   * 20000.
   */
  readonly embargoMeanMs: number
  /** Maximum stem messages under embargo. Further messages are fluffed. Default: 1000. */
  readonly maxEmbargoed: number
  /** Maximum messages under embargo per neighbor. Default: 100. */
  readonly maxEmbargoedPerPeer: number
  /** Maximum message ids kept for deduplication. A later copy is delivered again. Default: 100000. */
  readonly maxSeenIds: number
  /** Maximum payload size, in bytes. Default: 1 MiB minus the 8-byte salt. */
  readonly maxPayloadBytes: number
}

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option.
 */
export function stemOptions(overrides: Partial<StemOptions> = {}): StemOptions {
  return resolveOptions<StemOptions>('stem', overrides, {
    epochMs: [600_000, DURATION],
    fluffProbability: [0.1, numbers(0, 1)],
    stemPeers: [2, integers(1, 16)],
    embargoMinMs: [10_000, DELAY],
    embargoMeanMs: [20_000, numbers(0, 3_600_000)],
    maxEmbargoed: [1000, COUNT],
    maxEmbargoedPerPeer: [100, COUNT],
    maxSeenIds: [100_000, COUNT],
    maxPayloadBytes: [1024 * 1024 - 8, COUNT],
  })
}
