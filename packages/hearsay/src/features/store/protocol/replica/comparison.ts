import type { PeerId } from '../../../../core/env.ts'

/** Anti-entropy totals since the store was opened. */
export interface FetchStats {
  /** The number of missing records fetched. */
  readonly records: number
  /** The total size of the fetched records, in bytes. This is the minimum that had to be transferred. */
  readonly bytes: number
  /** The bytes actually sent and received to find and fetch the differing records. */
  readonly movedBytes: number
}

/** The result of a completed comparison with a peer. */
export interface StoreComparison {
  readonly peer: PeerId
  /**
   * When the comparison started, in milliseconds since the Unix epoch. After the comparison, this node has every record
   * that the peer had at the start.
   */
  readonly startedAtMs: number
  /** Records that only the peer had, including newer versions of existing keys. */
  readonly missingLocally: number
  /** The number of records that only this node had. The peer fetches them when it runs its own comparison. */
  readonly missingRemotely: number
}

/**
 * Describes a peer whose replica keeps differing from this node's replica. Holds the latest comparison. Every
 * comparison since `sinceMs` has found a difference.
 */
export interface Divergence extends StoreComparison {
  /**
   * The time when this replica started to differ from the peer's in comparisons, in milliseconds since the Unix epoch.
   */
  readonly sinceMs: number
}

/** The result of an explicitly requested comparison. */
export interface ReplicaDifference extends StoreComparison {
  /** False if this node has rejected one of the peer's records. */
  readonly isComplete: boolean
  /**
   * Whether the peer still serves a value that expired on this node long ago. If so, one of the two clocks is wrong.
   */
  readonly hasExpiredEarly: boolean
  /** The keys that differed, sorted. Filled only on request, with at most 10,000 keys. */
  readonly keys: readonly KeyDifference[]
}

/** The last write of one key on each of two replicas. */
export interface KeyDifference {
  readonly key: string
  /** The key's last write on the local replica. Undefined if the local replica had neither a value nor a tombstone. */
  readonly local: LastWrite | undefined
  readonly remote: LastWrite | undefined
}

/** The last write of a key. */
export interface LastWrite {
  /** The time of the write according to the writer's clock, in milliseconds since the Unix epoch. */
  readonly writtenAt: number
  readonly isDeletion: boolean
}
