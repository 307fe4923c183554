import { type NumberRange, resolveNumericOptions } from 'hearsay-common'

/**
 * Options for message repair, the anti-entropy protocol that recovers messages missed by a broadcast (Demers et al.
 * 1987, section 1.5). The defaults are not from the paper.
 */
export interface RepairOptions {
  /** Average interval between digests sent to a random peer, in milliseconds. Default: 1000. */
  readonly exchangeIntervalMs: number
  /**
   * How long to wait before requesting a missing message from the peer that revealed it, in milliseconds. Default: 200.
   */
  readonly requestDelayMs: number
  /** Minimum interval between requests for the same publisher's missing messages, in milliseconds. Default: 500. */
  readonly requestRetryMs: number
  /** How long a message may stay missing before it is reported as a gap, in milliseconds. Default: 60000. */
  readonly gapTimeoutMs: number
  /** How long messages are retained for retransmission, in milliseconds. Default: 60000. */
  readonly retentionMs: number
  /** Maximum total size of retained messages, in bytes. The oldest are evicted first. Default: 16 MiB. */
  readonly maxRetainedBytes: number
  /** Maximum number of publishers tracked. The least recently active is evicted first. Default: 10000. */
  readonly maxPublishers: number
}

/** The default {@link RepairOptions}. */
const REPAIR_DEFAULTS: RepairOptions = {
  exchangeIntervalMs: 1000,
  requestDelayMs: 200,
  requestRetryMs: 500,
  gapTimeoutMs: 60_000,
  retentionMs: 60_000,
  maxRetainedBytes: 16 * 1024 * 1024,
  maxPublishers: 10_000,
}

const MS: NumberRange = { min: 1, max: 2_147_483_647 }
const COUNT: NumberRange = { min: 1, max: 0x40000000, integer: true }
const LIMITS = {
  exchangeIntervalMs: MS,
  requestDelayMs: MS,
  requestRetryMs: MS,
  gapTimeoutMs: MS,
  retentionMs: MS,
  maxRetainedBytes: { ...COUNT, min: 0 },
  maxPublishers: COUNT,
}

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {OptionError} For the first invalid or unknown option.
 */
export function repairOptions(overrides: Partial<RepairOptions> = {}): RepairOptions {
  return resolveNumericOptions('repair', REPAIR_DEFAULTS, LIMITS, overrides)
}
