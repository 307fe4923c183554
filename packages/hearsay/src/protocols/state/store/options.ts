import { resolveNumericOptions, type NumberRange } from '../../../base/numeric-options.ts'
import type { Overrides } from '../../../base/overrides.ts'

/** The numeric store options. Use the same values on all nodes. */
export interface StoreOptions {
  /** Interval between anti-entropy comparisons with a random peer, in milliseconds. Default: 1000. */
  readonly periodMs: number
  /**
   * The number of peers to which a new record is forwarded. Default: 4, which leaves about 2% of nodes to anti-entropy.
   */
  readonly fanout: number
  /** Average outbound bandwidth limit in bytes per second. Default: 8 MiB, two thirds of a 100 Mbit/s link. */
  readonly bytesPerSecond: number
  /**
   * How long a tombstone is actively replicated, in milliseconds. Default: one day, longer than most restarts and
   * partitions.
   */
  readonly tombstoneMs: number
  /**
   * How long a tombstone is kept dormant after that, in milliseconds. Dormant tombstones stop a returning node from
   * resurrecting deleted keys. Default: 30 days, as in Demers et al.
   */
  readonly dormantMs: number
  /** Maximum value size in bytes, up to 4 MiB. Default: 1 MiB, which takes about 30 ms to hash. */
  readonly maxValueBytes: number
  /**
   * Maximum number of records, including tombstones. Default: one million, about 400 MB of memory on top of the
   * storage.
   */
  readonly maxRecords: number
  /**
   * How long sessions enforce a causal dependency, in milliseconds. After a longer partition, sessions may see a write
   * before its dependencies. A lost dependency hides its dependents for this long. Default: ten minutes, longer than
   * most partitions.
   */
  readonly causalMs: number
  /** How far a peer's clock may be ahead of the local clock, in milliseconds. Default: 60,000. */
  readonly maxAheadMs: number
}

const DAY_MS = 86_400_000

/** The default store options. */
export const STORE_DEFAULTS: StoreOptions = {
  periodMs: 1000,
  fanout: 4,
  bytesPerSecond: 8_388_608,
  tombstoneMs: DAY_MS,
  dormantMs: 30 * DAY_MS,
  maxValueBytes: 1_048_576,
  maxRecords: 1_000_000,
  causalMs: 600_000,
  maxAheadMs: 60_000,
}

const LIMITS: Record<keyof StoreOptions, NumberRange> = {
  periodMs: { min: 1, max: DAY_MS },
  fanout: { min: 0, max: 64, integer: true },
  bytesPerSecond: { min: 1000, max: Number.MAX_SAFE_INTEGER },
  tombstoneMs: { min: 1, max: 3650 * DAY_MS, integer: true },
  dormantMs: { min: 1, max: 3650 * DAY_MS, integer: true },
  maxValueBytes: { min: 0, max: 0x400000, integer: true },
  maxRecords: { min: 1, max: 0x1000000, integer: true },
  causalMs: { min: 1, max: DAY_MS, integer: true },
  maxAheadMs: { min: 0, max: DAY_MS },
}

/** Applies the defaults and validates the options. @throws {OptionError} For the first invalid or unknown option. */
export function storeOptions(overrides: Overrides<StoreOptions>): StoreOptions {
  return resolveNumericOptions('store', STORE_DEFAULTS, LIMITS, overrides)
}
