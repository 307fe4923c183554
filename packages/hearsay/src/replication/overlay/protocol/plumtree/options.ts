import { choices, COUNT, DELAY, DURATION, integers, MAX_COUNT, resolveOptions } from 'hearsay-common'
import type { Channel } from '../../../../core/env.ts'

/** Options for Plumtree. The defaults are not taken from the Plumtree paper, unless an option says so. */
export interface PlumtreeOptions {
  /**
   * How long to wait before pruning the links that delivered duplicates, in milliseconds. Default: 200.
   *
   * Pruning for several concurrent messages could split the broadcast tree. During the wait, all nodes therefore choose
   * the same message. They prune only the links that delivered duplicates of the chosen message (see
   * {@link PruneScheduler}).
   *
   * With 0, every duplicate causes an immediate prune, as in the Plumtree paper. Use 0 only if there is a single
   * sender, or if only one message is in flight at a time.
   */
  readonly settleMs: number
  /**
   * How long to collect announcements into one batch, in milliseconds. This is the lazy push policy of the Plumtree
   * paper. Default: 50.
   */
  readonly announceDelayMs: number
  /**
   * How long to wait for an announced message before requesting it from the announcer, in milliseconds. Default: 300.
   */
  readonly graftTimeoutMs: number
  /**
   * How long to wait for a requested message before asking the next peer that announced it, in milliseconds. One round
   * trip is enough. Default: 150.
   */
  readonly graftRetryMs: number
  /**
   * The minimum number of hops that a link must save in order to replace a tree link (section 3.8). Default: 7, as in
   * the paper.
   */
  readonly optimizationThreshold: number
  /**
   * How long a node remembers a sender's message ids, in milliseconds. The time is measured from the sender's last
   * message. Once it has passed, a duplicate is delivered as a new message. This option also limits how long outgoing
   * messages stay queued on a node without neighbors. Default: 120000.
   */
  readonly seenTtlMs: number
  /**
   * How long payloads are retained to answer graft requests, in milliseconds. Capped at `seenTtlMs`. Default: 120000.
   */
  readonly retentionMs: number
  /**
   * The maximum number of message sources tracked for deduplication. It is also the maximum number of retained
   * payloads. Default: 100000.
   */
  readonly maxSeenIds: number
  /** Maximum total size of retained payloads, in bytes. Default: 16 MiB. */
  readonly maxRetainedBytes: number
  /**
   * The channel for Plumtree's messages. Default: `'datagram'`. The Plumtree paper uses TCP (`'stream'`), which reveals
   * a failed neighbor at once.
   */
  readonly channel: Channel
  /**
   * Which messages are announced. Default: `'all'`.
   *
   * - `'all'`: every message, to every lazy neighbor, as in the paper.
   * - `'few'`: only the messages chosen by {@link PruneScheduler}, and only to three lazy neighbors. This is enough to
   *   repair a broken tree. Another layer must recover the missed messages.
   */
  readonly announces: 'all' | 'few'
  /**
   * When to rebuild the tree after new neighbors appear. `'always'` (default) rebuilds every time. `'once-used'` skips
   * rebuilds until the tree has carried a message. Skipping them saves traffic while the tree is unused, but the first
   * messages then flood every link.
   */
  readonly rebuilds: 'always' | 'once-used'
}

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option.
 */
export function plumtreeOptions(overrides: Partial<PlumtreeOptions> = {}): PlumtreeOptions {
  return resolveOptions('plumtree', overrides, {
    channel: ['datagram', choices('datagram', 'stream', 'connection')],
    announces: ['all', choices('all', 'few')],
    rebuilds: ['always', choices('always', 'once-used')],
    settleMs: [200, DELAY],
    announceDelayMs: [50, DELAY],
    graftTimeoutMs: [300, DURATION],
    graftRetryMs: [150, DURATION],
    optimizationThreshold: [7, COUNT],
    seenTtlMs: [120_000, DELAY],
    retentionMs: [120_000, DELAY],
    maxSeenIds: [100_000, COUNT],
    maxRetainedBytes: [16 * 1024 * 1024, integers(0, MAX_COUNT)],
  })
}
