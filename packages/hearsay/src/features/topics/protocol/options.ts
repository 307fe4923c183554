import { integers, MAX_DELAY_MS, numbers, type Overrides, resolveOptions } from 'hearsay-common'

/**
 * The age and size limits for retained topic messages. A node retains messages so that subscribers can recover any that
 * they missed.
 */
export interface RetentionOptions {
  /** How long messages are retained, in milliseconds. Default: 60000. */
  readonly retentionMs: number
  /**
   * The maximum total size of retained messages, in bytes. Above this limit, the topics that retain the most bytes lose
   * their oldest messages. Default: 64 MiB.
   */
  readonly maxRetainedBytes: number
}

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option.
 */
export function retentionOptions(overrides: Overrides<RetentionOptions> = {}): RetentionOptions {
  return resolveOptions<RetentionOptions>('broadcasts', overrides, {
    retentionMs: [60_000, numbers(1000, MAX_DELAY_MS)],
    maxRetainedBytes: [64 * 1024 * 1024, integers(0, 0x10_0000_0000)],
  })
}

/** The default {@link RetentionOptions}. */
export const RETENTION_DEFAULTS: RetentionOptions = retentionOptions({})
