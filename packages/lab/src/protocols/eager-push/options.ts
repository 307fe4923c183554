import { choices, COUNT, DELAY, integers, resolveOptions } from 'hearsay-common'
import type { Channel } from 'hearsay/unstable'

/** Options for eager push. By default, messages are flooded as datagrams. The defaults are not from a paper. */
export interface EagerPushOptions {
  /**
   * The number of peers to forward each message to, not counting the peer that it came from. Default: 1000, which in
   * practice means all neighbors.
   */
  readonly fanout: number
  /**
   * The channel to send on. A stream corresponds to "gossip over TCP" or "gossip with acks" in the papers. Default:
   * `'datagram'`.
   */
  readonly channel: Channel
  /**
   * How long message ids are kept for deduplication, in milliseconds. A duplicate that arrives after this time is
   * delivered again. Default: 120000.
   */
  readonly seenTtlMs: number
  /** Maximum number of message ids kept for deduplication. Default: 100000. */
  readonly maxSeenIds: number
}

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option.
 */
export function eagerPushOptions(overrides: Partial<EagerPushOptions> = {}): EagerPushOptions {
  return resolveOptions('eagerPush', overrides, {
    fanout: [1000, integers(1, 1000)],
    channel: ['datagram', choices('datagram', 'stream', 'connection')],
    seenTtlMs: [120_000, DELAY],
    maxSeenIds: [100_000, COUNT],
  })
}
