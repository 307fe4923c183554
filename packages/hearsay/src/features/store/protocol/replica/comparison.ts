import type { PeerId } from '../../../../core/env.ts'

/** Anti-entropy totals since the store was opened. */
export interface FetchStats {
  /** The number of missing records fetched. */
  readonly records: number
  /** The total size of the fetched records, in bytes. Any sync would have had to transfer at least this much. */
  readonly bytes: number
  /** The number of bytes that were sent and received while finding and fetching the records that differ. */
  readonly movedBytes: number
}

/** The result of a completed comparison with a peer. */
export interface StoreComparison {
  readonly peer: PeerId
  /**
   * When the comparison started, in milliseconds since the Unix epoch. Once the comparison ends, this node has every
   * record that the peer had at that start time.
   */
  readonly startedAtMs: number
  /** The number of records that only the peer had, including newer versions of existing keys. */
  readonly missingLocally: number
  /** The number of records that only this node had. The peer fetches them when it runs its own comparison. */
  readonly missingRemotely: number
}

/**
 * Describes a peer whose replica keeps differing from this node's replica. The inherited fields hold the result of the
 * latest comparison. Every comparison since `sinceMs` has found a difference.
 */
export interface Divergence extends StoreComparison {
  /** The time when comparisons with the peer started to find differences, in milliseconds since the Unix epoch. */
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
  /** The keys that differed (at most 10,000), in sorted order. The keys are collected only on request. */
  readonly keys: readonly KeyDifference[]
}

/** A key that differs between two replicas, with its last write on each replica. */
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
