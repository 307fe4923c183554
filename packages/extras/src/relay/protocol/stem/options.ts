import { type NumberRange, resolveNumericOptions } from 'hearsay-common'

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

/** The default {@link StemOptions}. */
export const STEM_DEFAULTS: StemOptions = {
  epochMs: 600_000,
  fluffProbability: 0.1,
  stemPeers: 2,
  embargoMinMs: 10_000,
  embargoMeanMs: 20_000,
  maxEmbargoed: 1000,
  maxEmbargoedPerPeer: 100,
  maxSeenIds: 100_000,
  maxPayloadBytes: 1024 * 1024 - 8,
}

const MS: NumberRange = { min: 1, max: 2_147_483_647 }
const COUNT: NumberRange = { min: 1, max: 0x40000000, integer: true }
const LIMITS = {
  epochMs: MS,
  fluffProbability: { min: 0, max: 1 },
  stemPeers: { ...COUNT, max: 16 },
  embargoMinMs: { ...MS, min: 0 },
  embargoMeanMs: { ...MS, min: 0, max: 3_600_000 },
  maxEmbargoed: COUNT,
  maxEmbargoedPerPeer: COUNT,
  maxSeenIds: COUNT,
  maxPayloadBytes: COUNT,
}

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {OptionError} For the first invalid or unknown option.
 */
export function stemOptions(overrides: Partial<StemOptions> = {}): StemOptions {
  return resolveNumericOptions('stem', STEM_DEFAULTS, LIMITS, overrides)
}
