import { type Overrides, resolveNumericOptions } from 'hearsay-common'

/** How long, and up to what size, a node keeps topic messages for subscribers that have missed them. */
export interface RetentionOptions {
  /** How long messages are retained, in milliseconds. Default: 60000. */
  readonly retentionMs: number
  /**
   * The maximum total size of retained messages, in bytes. Beyond it, the topics that retain most lose their oldest
   * messages. Default: 64 MiB.
   */
  readonly maxRetainedBytes: number
}

/** The default {@link RetentionOptions}. */
export const RETENTION_DEFAULTS: RetentionOptions = { retentionMs: 60_000, maxRetainedBytes: 64 * 1024 * 1024 }

const LIMITS = {
  retentionMs: { min: 1000, max: 2_147_483_647 },
  maxRetainedBytes: { min: 0, max: 0x10_0000_0000, integer: true },
}

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {OptionError} For the first invalid or unknown option.
 */
export function retentionOptions(overrides: Overrides<RetentionOptions> = {}): RetentionOptions {
  return resolveNumericOptions('broadcasts', RETENTION_DEFAULTS, LIMITS, overrides)
}
