import type { Overrides } from 'hearsay-common'
import type { ClosableStorage } from '../../host/host.ts'
import type { CodecOption, Encodable } from '../../plugin-api/codec.ts'
import type { HandleEvents } from '../../plugin-api/handle.ts'
import type { PartitionPolicy } from '../partition/index.ts'
import type { FetchStats, KeyDifference } from './protocol/replica/comparison.ts'
import type { WriteOptions } from './protocol/replica/entry.ts'
import type { StoreOptions } from './protocol/replica/options.ts'

/**
 * What a read returns after concurrent writes to a key: the latest value (`'last-writer'`), all values (`'all'`), or
 * the result of a merge function. A merge function receives the values newest first, in the same order on every node.
 * It must be deterministic. It runs on each read and its result is never stored, so it need not be associative or
 * idempotent.
 */
export type ConflictPolicy<T = Uint8Array> = 'last-writer' | 'all' | ((values: readonly T[], key: string) => T)

/**
 * Options for `node.store`. Use the same `codec`, `conflicts` and limits on all nodes; a difference causes the warning
 * `ERR_STORE_SETTINGS`.
 */
export interface OpenStoreOptions<T = Uint8Array> extends Overrides<StoreOptions> {
  /**
   * Converts values to and from bytes. Default: `'bytes'`.
   */
  readonly codec?: CodecOption<T> | undefined
  /**
   * A folder in which to persist the records (requires `npm install lmdb`), or a custom storage. By default, records
   * are kept in memory, and a restarted node recovers them from any peer that has the store open.
   */
  readonly durable?: string | ClosableStorage | undefined
  /**
   * Conflict resolution for concurrent writes, per key prefix. The longest prefix applies. Default: `'last-writer'`.
   */
  readonly conflicts?: Readonly<Record<string, ConflictPolicy<T>>> | undefined
  /**
   * Repair priority, per key prefix. A node with a backlog fetches higher priorities first. When the bandwidth budget
   * is used up, only writes with a positive priority are still pushed. Default: 0.
   */
  readonly priorities?: Readonly<Record<string, number>> | undefined
  /**
   * Which nodes accept writes during a partition. With `'serve'`, the default, all nodes do. With
   * `'read-only-minority'`, only the majority side does. You can also pass a function that decides. Any policy except
   * `'serve'` requires the node option `partition`.
   */
  readonly policy?: PartitionPolicy<string> | undefined
  /** Closes the store when aborted. */
  readonly signal?: AbortSignal | undefined
}

/** One write in a batch. */
export interface StoredWrite<T = Uint8Array> extends WriteOptions {
  readonly key: string
  /** The value to write. Undefined deletes the key. */
  readonly value: Encodable<T> | undefined
}

/** Options that control when a write is acknowledged. */
export interface WriteAckOptions {
  /**
   * The number of nodes, including this one, on which the write must be durable before it resolves. Default: 1.
   *
   * With 2, the write survives the loss of this node. The cost is a round trip, plus a disk flush if the peer's store
   * is durable. A node knows at most 64 replicas in its region and 16 in each other region, so a higher number times
   * out.
   */
  readonly replicas?: number | undefined
  /** How long to wait for replicas, in milliseconds. The write is not rolled back on timeout. Default: 30,000. */
  readonly timeoutMs?: number | undefined
  /** Stops waiting for replicas when aborted. The write is not rolled back. */
  readonly signal?: AbortSignal | undefined
}

/** Options for {@link ReplicatedStore.set}. */
export interface StoredWriteOptions extends WriteOptions, WriteAckOptions {
  /**
   * Skips the write if this node already has exactly this value. A skipped write does not refresh the timestamp, so it
   * can lose to a write that another node made earlier. A write is never skipped if it sets or removes a TTL, resolves
   * a conflict, waits for `replicas` or belongs to a session. Default: `false`.
   */
  readonly ifChanged?: boolean | undefined
}

/** Options for {@link ReplicatedStore.watch}. */
export interface WatchOptions {
  /**
   * The version to resume from: a change's `version`, or an earlier `store.version`. The watch first replays each key's
   * latest change since that version. If the version is 0, came from another process, or is more than 16,384 changes
   * old, the watch replays all keys and remembered deletions. By default, only future changes are reported.
   */
  readonly since?: number
  /** Stops the operation when aborted. */
  readonly signal?: AbortSignal
}

/** A local or remote change to one key. */
export interface StoredChange<T = Uint8Array> {
  readonly key: string
  /** The current entry, or undefined if the key was deleted or has expired. */
  readonly entry: StoredEntry<T> | undefined
  /** In strict mode, the name of the member that signed the key's latest write, which may be a deletion. */
  readonly writer?: string | undefined
  /** Pass this to `watch` as `since` to resume after this change. */
  readonly version: number
}

/** The events of a store. */
export interface StoreEvents<T = Uint8Array> extends HandleEvents {
  /** A key has changed, on this node or another. Changes are coalesced, as in {@link ReplicatedStore.watch}. */
  change: [change: StoredChange<T>]
}

/** The value of a key and its metadata. */
export interface StoredEntry<T = Uint8Array> {
  /** The value, as decoded by the store's codec. */
  readonly value: T
  /** The stored bytes, decoded as UTF-8. */
  readonly text: string
  /** All concurrent values, newest first. There is more than one only under the conflict policy `'all'`. */
  readonly values: readonly T[]
  /** In strict mode, the name of the member that signed the newest value. */
  readonly writer?: string | undefined
  /**
   * In strict mode, the member that wrote each of `values`, in the same order. If a merge function resolves the key,
   * this lists the writers of the values passed to that function, in the same order.
   */
  readonly writers?: readonly string[] | undefined
  /** The time of the write by the writer's clock, in milliseconds since the Unix epoch. */
  readonly writtenAt: number
  /** When the value expires, in milliseconds since the Unix epoch. Undefined if it has no time to live. */
  readonly expiresAt: number | undefined
  /**
   * Identifies the values that this read returned (its causal context). Pass it to a write to replace only those
   * values.
   */
  readonly seen: NonNullable<WriteOptions['seen']>
  /** The store's {@link ReplicatedStore.syncedAt} at the time of the read. */
  readonly syncedAt: number | undefined
}

/** The status of an open store, for monitoring. */
export interface StoreInfo {
  readonly name: string
  /** The number of keys that have a value. */
  readonly size: number
  /** False until the first sync has finished, and while the replica is known to lack records (`ERR_STORE_INCOMPLETE`). */
  readonly isComplete: boolean
  /** The number of deleted or expired keys that are still remembered. */
  readonly tombstones: number
  /** The number of keys in the store's `quarantine`, which wait for an operator's decision. */
  readonly quarantined: number
  /** False while the partition policy or a storage failure makes the store reject writes. */
  readonly mayWrite: boolean
  /** A hex digest of the contents. Replicas that hold the same records have the same digest. */
  readonly digest: string
  /**
   * Names of live members known to have the store open. At most 64 members in this region are tracked, and 16 in each
   * other region.
   */
  readonly peers: readonly string[]
  readonly recordsSent: number
  readonly recordsReceived: number
  /** The part of `recordsReceived` that came from other regions. */
  readonly crossRegionRecords: number
  /** Anti-entropy totals since the store was opened. */
  readonly fetched: FetchStats
  /** The last completed comparison, if any. */
  readonly comparison: ComparisonInfo | undefined
  /**
   * The last comparison with each peer whose replica differed from this node's. Differences are normal under a heavy
   * write load.
   */
  readonly divergent: readonly DivergenceInfo[]
}

/** The result of one anti-entropy comparison with a member. */
export interface ComparisonInfo {
  /** The member's name. */
  readonly with: string
  /** The start time, in milliseconds since the Unix epoch. */
  readonly at: number
  /** The number of records that only the member had. */
  readonly missingLocally: number
  /** The number of records that only this node had. */
  readonly missingRemotely: number
}

/**
 * The latest comparison with a member whose replica has differed from this node's in every comparison since `since`.
 */
export interface DivergenceInfo extends ComparisonInfo {
  /** When the current run of comparisons that found differences began, in milliseconds since the Unix epoch. */
  readonly since: number
}

/** The result of {@link ReplicatedStore.compare}. */
export interface StoreDifference extends ComparisonInfo {
  /** The keys that differed, sorted. At most 10,000 are listed. */
  readonly keys: readonly KeyDifference[]
}
