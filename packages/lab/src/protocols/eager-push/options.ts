import { resolveNumericOptions } from 'hearsay-common'
import { checkedChannel, type GossipChannel } from 'hearsay/unstable'

/** Options for eager push. The defaults, not from a paper, flood over datagrams. */
export interface EagerPushOptions {
  /** Number of peers a message is forwarded to, not counting its sender. Default: 1000, which covers any view. */
  readonly fanout: number
  /**
   * The channel to send on. Streams correspond to gossip over TCP, or with acks, in the papers. Default: `'datagram'`.
   */
  readonly channel: GossipChannel
  /**
   * How long message ids are kept for deduplication, in milliseconds. A later copy is delivered again. Default: 120000.
   */
  readonly seenTtlMs: number
  /** Maximum number of message ids kept for deduplication. Default: 100000. */
  readonly maxSeenIds: number
}

/** The default {@link EagerPushOptions}. */
const EAGER_PUSH_DEFAULTS: EagerPushOptions = {
  fanout: 1000,
  channel: 'datagram',
  seenTtlMs: 120_000,
  maxSeenIds: 100_000,
}

const LIMITS = {
  fanout: { min: 1, max: 1000, integer: true },
  seenTtlMs: { min: 0, max: 2_147_483_647 },
  maxSeenIds: { min: 1, max: 0x40000000, integer: true },
}

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {OptionError} For the first invalid or unknown option.
 */
export function eagerPushOptions(overrides: Partial<EagerPushOptions> = {}): EagerPushOptions {
  const { channel: _, ...numbers } = EAGER_PUSH_DEFAULTS
  const { channel, ...others } = overrides
  return {
    ...resolveNumericOptions('eagerPush', numbers, LIMITS, others),
    channel: checkedChannel('eagerPush', channel),
  }
}
