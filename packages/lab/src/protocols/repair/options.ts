import { COUNT, DURATION, integers, MAX_COUNT, resolveOptions } from 'hearsay-common'

/**
 * Options for message repair, the anti-entropy protocol that recovers the messages that a broadcast failed to deliver
 * (Demers et al. 1987, section 1.5). The defaults are not from the paper.
 */
export interface RepairOptions {
  /** The average interval between digests, in milliseconds. Each digest goes to a random peer. Default: 1000. */
  readonly exchangeIntervalMs: number
  /**
   * How long to wait before requesting a missing message, in milliseconds. The request goes to the peer that told this
   * node about the message. Default: 200.
   */
  readonly requestDelayMs: number
  /** The minimum interval between requests for one publisher's missing messages, in milliseconds. Default: 500. */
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

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option.
 */
export function repairOptions(overrides: Partial<RepairOptions> = {}): RepairOptions {
  return resolveOptions<RepairOptions>('repair', overrides, {
    exchangeIntervalMs: [1000, DURATION],
    requestDelayMs: [200, DURATION],
    requestRetryMs: [500, DURATION],
    gapTimeoutMs: [60_000, DURATION],
    retentionMs: [60_000, DURATION],
    maxRetainedBytes: [16 * 1024 * 1024, integers(0, MAX_COUNT)],
    maxPublishers: [10_000, COUNT],
  })
}
