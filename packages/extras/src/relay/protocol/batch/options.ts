import { COUNT, DURATION, integers, MAX_COUNT, resolveOptions } from 'hearsay-common'

/** Options for the batch relay. Defaults are hearsay's own unless a source is named. */
export interface BatchOptions {
  /** Size of a short id, in bytes. Must be the same on all nodes. Default: 6 (BIP152). */
  readonly shortIdBytes: number
  /** Number of neighbors asked to send unsolicited compact batches. Default: 3 (BIP152). */
  readonly maxHighBandwidthPeers: number
  /** Maximum total size of the prefilled items in a compact batch, in bytes. Default: 10000 (BIP152). */
  readonly maxPrefilledBytes: number
  /** Request timeout, in milliseconds. Default: 2000. */
  readonly requestTimeoutMs: number
  /** Maximum missing batches tracked at once. Default: 64. */
  readonly maxMissing: number
  /** Maximum unrequested announcements tracked per neighbor. Default: 16. */
  readonly maxAnnounced: number
  /** Maximum outstanding requests per neighbor. Default: 16 (Bitcoin Core). */
  readonly maxInFlight: number
  /** Interval at which retained batches are re-announced to one neighbor in turn, in milliseconds. Default: 30000. */
  readonly catchUpMs: number
  /** Number of batches retained to serve requests. Default: 10, the depth to which Bitcoin Core serves items. */
  readonly maxRetained: number
  /** Maximum batch ids kept for deduplication. A later copy is delivered again. Default: 100000. */
  readonly maxSeenIds: number
  /** Maximum number of items in the pool. Default: 100000. */
  readonly maxPooled: number
  /** Maximum total size of the pool, in bytes. Default: 32 MiB. */
  readonly maxPooledBytes: number
  /** Maximum items per batch. Default: 65536, because BIP152's indexes have 16 bits. */
  readonly maxItems: number
  /** Maximum total size of a batch's items, in bytes. Default: 4 MiB, about Bitcoin's limit. */
  readonly maxBatchBytes: number
  /** Maximum size of the application's header, in bytes. Default: 256. */
  readonly maxHeaderBytes: number
}

/**
 * Merges overrides with the defaults and validates the result.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option.
 */
export function batchOptions(overrides: Partial<BatchOptions> = {}): BatchOptions {
  return resolveOptions<BatchOptions>('batch', overrides, {
    shortIdBytes: [6, integers(1, 6)],
    maxHighBandwidthPeers: [3, integers(0, MAX_COUNT)],
    maxPrefilledBytes: [10_000, integers(0, MAX_COUNT)],
    requestTimeoutMs: [2000, DURATION],
    maxMissing: [64, COUNT],
    maxAnnounced: [16, COUNT],
    maxInFlight: [16, COUNT],
    catchUpMs: [30_000, DURATION],
    maxRetained: [10, COUNT],
    maxSeenIds: [100_000, COUNT],
    maxPooled: [100_000, COUNT],
    maxPooledBytes: [32 * 1024 * 1024, integers(0, MAX_COUNT)],
    maxItems: [65_536, integers(1, 65_536)],
    maxBatchBytes: [4 * 1024 * 1024, COUNT],
    maxHeaderBytes: [256, integers(0, 65_536)],
  })
}
