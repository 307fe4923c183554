import { checkedNumbers, type Limit } from '../../../base/checked-numbers.ts'

/** The settings of a store that are numbers. All nodes should have the same. */
export interface StoreOptions {
  /** Time between two comparisons with a random peer, ms. Default 1000: our choice, as for other gossip here. */
  readonly periodMs: number
  /** Peers to whom a node passes on what is new to it. Default 4: of such rumours 2 % of the nodes hear nothing, and find out. */
  readonly fanout: number
  /** Bytes a second that this node sends on average. Default 8 MiB: our choice, two thirds of a link of 100 Mbit/s. */
  readonly bytesPerSecond: number
  /** How long a deletion is told to others, ms. Default a day: our choice, longer than most restarts and cuts. */
  readonly certificateMs: number
  /**
   * How long a deletion is remembered after that, ms. Default 30 days, as Demers et al. had it. Through cuts and stops
   * that are shorter, nothing deleted comes back.
   */
  readonly dormantMs: number
  /** Default 1 MiB: our choice; the hash of so much takes some 30 ms. */
  readonly maxValueBytes: number
  /** Records, deletions too. Default a million: our choice, some 400 MB of memory beside the storage. */
  readonly maxRecords: number
  /**
   * How long a write counts as a cause of what follows from it, ms. Default ten minutes: our choice, longer than most
   * cuts. Sessions see effects before older causes if a cut was longer; a cause that is lost hides its effects so long.
   */
  readonly causalMs: number
  /** How far ahead of our clock others may be, ms. Default 60,000, as for a `HybridClock`. */
  readonly maxAheadMs: number
}

const DAY_MS = 86_400_000

const DEFAULTS: StoreOptions = {
  periodMs: 1000,
  fanout: 4,
  bytesPerSecond: 8_388_608,
  certificateMs: DAY_MS,
  dormantMs: 30 * DAY_MS,
  maxValueBytes: 1_048_576,
  maxRecords: 1_000_000,
  causalMs: 600_000,
  maxAheadMs: 60_000,
}

const LIMITS: Record<keyof StoreOptions, Limit> = {
  periodMs: { least: 1, most: DAY_MS },
  fanout: { least: 0, most: 64, whole: true },
  bytesPerSecond: { least: 1000, most: Number.MAX_SAFE_INTEGER },
  certificateMs: { least: 1, most: 3650 * DAY_MS, whole: true },
  dormantMs: { least: 1, most: 3650 * DAY_MS, whole: true },
  maxValueBytes: { least: 0, most: 0x400000, whole: true },
  maxRecords: { least: 1, most: 0x1000000, whole: true },
  causalMs: { least: 1, most: DAY_MS, whole: true },
  maxAheadMs: { least: 0, most: DAY_MS },
}

/** The defaults with what was given, checked. @throws OptionError naming the first that is wrong or unknown */
export function storeOptions(given: Partial<StoreOptions>): StoreOptions {
  return checkedNumbers('store', DEFAULTS, LIMITS, given)
}
