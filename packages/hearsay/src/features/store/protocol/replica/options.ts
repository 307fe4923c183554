import { integers, numbers, type Overrides, resolveOptions } from 'hearsay-common'

/** The numeric store options. `tombstoneMs`, `maxValueBytes`, `maxKeys` and `causalMs` should be equal on all nodes. */
export interface StoreOptions {
  /** Interval between anti-entropy comparisons with a random peer, in milliseconds. Default: 1000. */
  readonly periodMs: number
  /**
   * The number of peers to which a new record is forwarded. If a region has at most 8 × `fanout` replicas, the writer
   * sends the record to all of them instead. With 0, new records are not pushed to any peer. Default: 4. With the
   * default, about 2% of the replicas miss the push and get the record through anti-entropy.
   */
  readonly fanout: number
  /**
   * The limit on the average outbound bandwidth, in bytes per second. Default: 128 MiB, about the speed of a gigabit
   * link.
   */
  readonly bytesPerSecond: number
  /**
   * The maximum average rate at which data is sent to another region, in bytes per second. Each region has its own
   * limit. Default: 8 MiB.
   */
  readonly regionBytesPerSecond: number
  /**
   * How long a deletion is remembered, in milliseconds. If a replica is offline for longer than this, it quarantines
   * the keys that may have been deleted. In strict mode, such a replica has no quarantine, so the deleted keys
   * reappear. Default: 31 days. In strict mode, the default is ten years, which is also the maximum.
   */
  readonly tombstoneMs: number
  /** Maximum value size in bytes, up to 4 MiB. Default: 1 MiB. */
  readonly maxValueBytes: number
  /** Maximum number of keys that have a value. Deleted and expired keys do not count. Default: ten million. */
  readonly maxKeys: number
  /**
   * How long sessions enforce a causal dependency, in milliseconds. During a longer partition, sessions might see a
   * write before its dependencies. If a write is lost, the writes that depend on it stay hidden for this long. Default:
   * ten minutes, which is longer than most partitions last.
   */
  readonly causalMs: number
  /** A warning is emitted if two nodes' clocks differ by more than this many milliseconds. Default: 60,000. */
  readonly maxClockSkewMs: number
}

const DAY_MS = 86_400_000

/** The upper limit for `tombstoneMs`. In strict mode, it is also the default. */
export const MAX_TOMBSTONE_MS: number = 3650 * DAY_MS
/** The largest `maxValueBytes`. */
export const MAX_VALUE_BYTES = 0x400000
/** A write must not make a record larger than this. The size includes all of the record's concurrent values. */
export const MAX_RECORD_BYTES: number = 3 * MAX_VALUE_BYTES
/** The maximum size of a merged record. A larger record could not be sent. */
export const MAX_MERGED_BYTES: number = 2 * MAX_RECORD_BYTES

/** Applies the defaults and validates the options. @throws {HearsayError} `ERR_BAD_OPTION` for the first invalid or unknown option. */
export function storeOptions(overrides: Overrides<StoreOptions>): StoreOptions {
  return resolveOptions<StoreOptions>('store', overrides, {
    periodMs: [1000, numbers(1, DAY_MS)],
    fanout: [4, integers(0, 64)],
    bytesPerSecond: [134_217_728, numbers(1000, Number.MAX_SAFE_INTEGER)],
    regionBytesPerSecond: [8_388_608, numbers(1000, Number.MAX_SAFE_INTEGER)],
    tombstoneMs: [31 * DAY_MS, integers(1000, MAX_TOMBSTONE_MS)],
    maxValueBytes: [1_048_576, integers(0, MAX_VALUE_BYTES)],
    maxKeys: [10_000_000, integers(1, 1_000_000_000)],
    causalMs: [600_000, integers(1, DAY_MS)],
    maxClockSkewMs: [60_000, numbers(0, DAY_MS)],
  })
}

/** The default {@link StoreOptions}. */
export const STORE_DEFAULTS: StoreOptions = storeOptions({})
