import { COUNT, DELAY, DURATION, integers, MAX_COUNT, resolveOptions } from 'hearsay-common'

/**
 * Options for the announce-request relay. Defaults marked "Bitcoin" are from Bitcoin Core 0.21 and later
 * (net_processing.cpp, txrequest.h); the others are hearsay's own.
 */
export interface AnnounceOptions {
  /**
   * How long announcements to a neighbor are batched on average, in milliseconds. Default: 2000 (Bitcoin, outbound
   * peers).
   */
  readonly trickleMs: number
  /**
   * Request timeout, in milliseconds. Default: 2000. Bitcoin's timeout is 60000; hearsay's can be shorter because
   * hearsay detects failed neighbors itself.
   */
  readonly requestTimeoutMs: number
  /** Maximum missing messages tracked at once. Default: 20000. */
  readonly maxMissing: number
  /** The maximum number of announced messages waiting to be requested, per neighbor. Default: 5000 (Bitcoin). */
  readonly maxAnnounced: number
  /** Maximum outstanding requests per neighbor. Default: 100 (Bitcoin). */
  readonly maxInFlight: number
  /** Maximum queued announcements, and maximum tracked ids, per neighbor. Default: 20000. */
  readonly maxQueued: number
  /**
   * How often this node re-announces its retained messages, in milliseconds. It announces them to a different neighbor
   * each time, in rotation. Default: 30000.
   */
  readonly catchUpMs: number
  /**
   * The interval between set reconciliations (Erlay), in milliseconds. The node reconciles with one neighbor at a time,
   * in rotation. 500 is a good value for 16 neighbors. Default: 0, which disables reconciliation and announces every
   * message to all neighbors.
   */
  readonly reconcileMs: number
  /** How many neighbors still get direct announcements when set reconciliation is on. Default: 1 (Bitcoin). */
  readonly floodFanout: number
  /**
   * How long message ids are kept for deduplication, in milliseconds. A duplicate that arrives after this time is
   * delivered again. Default: 600000.
   */
  readonly seenTtlMs: number
  /** Maximum number of message ids kept for deduplication. Default: 100000. */
  readonly maxSeenIds: number
  /** Maximum total size of retained payloads, in bytes. Default: 16 MiB. */
  readonly maxRetainedBytes: number
  /** Maximum payload size, in bytes. Default: 1 MiB. */
  readonly maxPayloadBytes: number
}

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option.
 */
export function announceOptions(overrides: Partial<AnnounceOptions> = {}): AnnounceOptions {
  return resolveOptions<AnnounceOptions>('announce', overrides, {
    trickleMs: [2000, DELAY],
    requestTimeoutMs: [2000, DURATION],
    maxMissing: [20_000, COUNT],
    maxAnnounced: [5000, COUNT],
    maxInFlight: [100, COUNT],
    maxQueued: [20_000, COUNT],
    catchUpMs: [30_000, DURATION],
    reconcileMs: [0, DELAY],
    floodFanout: [1, integers(0, MAX_COUNT)],
    seenTtlMs: [600_000, DURATION],
    maxSeenIds: [100_000, COUNT],
    maxRetainedBytes: [16 * 1024 * 1024, integers(0, MAX_COUNT)],
    maxPayloadBytes: [1024 * 1024, COUNT],
  })
}

/** The default {@link AnnounceOptions}. */
export const ANNOUNCE_DEFAULTS: AnnounceOptions = announceOptions({})
