import type { Overrides } from 'hearsay-common'
import type { ClosableStorage } from '../../host/host.ts'
import type { CodecOption, Encodable } from '../../plugin-api/codec.ts'
import type { HandleEvents } from '../../plugin-api/handle.ts'
import type { PartitionPolicy } from '../partition/index.ts'
import type { FetchStats, KeyDifference } from './protocol/replica/comparison.ts'
import type { WriteOptions } from './protocol/replica/entry.ts'
import type { StoreOptions } from './protocol/replica/options.ts'

/**
 * Decides what a read returns after concurrent writes to a key. `'last-writer'` returns the latest value, and `'all'`
 * returns all values. You can also pass a merge function, which must be deterministic. The function receives the values
 * newest first, in the same order on every node. It runs on each read, and its result is never stored. The function
 * therefore need not be associative or idempotent.
 */
export type ConflictPolicy<T = Uint8Array> = 'last-writer' | 'all' | ((values: readonly T[], key: string) => T)

/**
 * Options for `node.store`. Use the same `codec`, `conflicts` and limits on all nodes. A mismatch causes the warning
 * `ERR_STORE_SETTINGS`.
 */
export interface OpenStoreOptions<T = Uint8Array> extends Overrides<StoreOptions> {
  /**
   * Converts values to and from bytes. Default: `'bytes'`.
   */
  readonly codec?: CodecOption<T> | undefined
  /**
   * Where to persist the records: a folder or a custom storage. A folder requires `npm install lmdb`. With `false`, the
   * records are kept in memory, and a restarted node recovers them from any peer that has the store open. Default: the
   * node's `dataDir`, or `false` if it has none.
   */
  readonly durable?: string | ClosableStorage | false | undefined
  /**
   * Conflict resolution for concurrent writes, per key prefix. The longest matching prefix applies. Default:
   * `'last-writer'`.
   */
  readonly conflicts?: Readonly<Record<string, ConflictPolicy<T>>> | undefined
  /**
   * Repair priority, per key prefix. A node with a backlog fetches higher-priority keys first. When the bandwidth
   * budget is used up, only writes with a positive priority are still pushed. Default: 0.
   */
  readonly priorities?: Readonly<Record<string, number>> | undefined
  /**
   * Which nodes accept writes during a partition. With `'serve'`, the default, all nodes do. With
   * `'read-only-minority'`, only the majority side does. You can also pass a function as a custom policy. Any policy
   * except `'serve'` requires the node option `partition`.
   */
  readonly policy?: PartitionPolicy | undefined
  /** Closes the store when aborted. */
  readonly signal?: AbortSignal | undefined
}

/** One write in a batch. */
export interface StoredWrite<T = Uint8Array> extends WriteOptions {
  readonly key: string
  /** The value to write, or `undefined` to delete the key. */
  readonly value: Encodable<T> | undefined
}

/** Options that control when a write is acknowledged. */
export interface WriteAckOptions {
  /**
   * How many nodes must have stored the write before it resolves. The local node counts as one. Default: 1.
   *
   * With a value of 2, the write survives the loss of the local node. The cost is a round trip, plus a disk flush if
   * the peer's store is on disk. A node knows at most 64 replicas in its region and 16 in each other region, so a write
   * that needs more replicas times out.
   */
  readonly replicas?: number | undefined
  /** How long to wait for replicas, in milliseconds. The write is not rolled back on timeout. Default: 30,000. */
  readonly timeoutMs?: number | undefined
  /** Aborting this signal stops the wait for replicas. The write is not rolled back. */
  readonly signal?: AbortSignal | undefined
}

/** Options for {@link ReplicatedStore.set}. */
export interface StoredWriteOptions extends WriteOptions, WriteAckOptions {
  /**
   * Skips the write if this node already has exactly this value. A skipped write does not refresh the timestamp, so an
   * earlier write from another node can still win. A write is never skipped if it sets or removes a TTL, resolves a
   * conflict, waits for `replicas` or belongs to a session. Default: `false`.
   */
  readonly ifChanged?: boolean | undefined
}

/** Options for {@link ReplicatedStore.watch}. */
export interface StoreWatchOptions {
  /**
   * The version to resume from: a change's `version`, or an earlier `store.version`. The watch first replays each key's
   * latest change since that version. The watch cannot resume if the version is 0, comes from another process, or is
   * more than 16,384 changes old. In those cases, it replays all keys, and all deletions that the store still
   * remembers. By default, only future changes are reported.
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
  /** In strict mode, the name of the member that signed the key's latest write or deletion. */
  readonly writer?: string | undefined
  /** To resume watching after this change, pass this value as the `since` option of `watch`. */
  readonly version: number
}

/** The events of a store. */
export interface StoreEvents<T = Uint8Array> extends HandleEvents {
  /** A key has changed, on this node or another. Changes are coalesced, as in {@link ReplicatedStore.watch}. */
  change: [change: StoredChange<T>]
}

/** A key's value, together with its metadata. */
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
   * In strict mode, the writer of each entry in `values`, in the same order. If the key has a merge function, the array
   * instead lists the writer of each value that was passed to that function, in the same order.
   */
  readonly writers?: readonly string[] | undefined
  /** When the value was written, in milliseconds since the Unix epoch. The time comes from the writer's clock. */
  readonly writtenAt: number
  /** When the value expires, in milliseconds since the Unix epoch. Undefined if it has no time to live. */
  readonly expiresAt: number | undefined
  /**
   * The causal context of this read. It identifies the returned values. If you pass it to a write, the write replaces
   * only those values.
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
  /**
   * False until the first sync has finished. Also false while the replica is known to be missing records
   * (`ERR_STORE_INCOMPLETE`).
   */
  readonly isComplete: boolean
  /** The number of deleted or expired keys that are still remembered. */
  readonly tombstones: number
  /** The number of keys in the store's `quarantine`. These keys wait for an operator's decision. */
  readonly quarantined: number
  /** Whether the store accepts writes. The partition policy or a storage failure can make it reject them. */
  readonly mayWrite: boolean
  /** A hex digest of the contents. Replicas that hold the same records have the same digest. */
  readonly digest: string
  /**
   * The names of the live members that have this store open, as far as this node knows. The list has at most 64 members
   * from this region, and at most 16 from each other region.
   */
  readonly peers: readonly string[]
  readonly recordsSent: number
  readonly recordsReceived: number
  /** How many of the records in `recordsReceived` came from other regions. */
  readonly crossRegionRecords: number
  /** Anti-entropy totals since the store was opened. */
  readonly fetched: FetchStats
  /** The last completed comparison, if any. */
  readonly comparison: ComparisonInfo | undefined
  /**
   * The latest comparison with each peer whose replica differed from this node's. Differences are normal under a heavy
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
  /** The number of records that the other member had and this node lacked. */
  readonly missingLocally: number
  /** The number of records that only this node had. */
  readonly missingRemotely: number
}

/**
 * The latest comparison with a member whose replica has diverged from this node's replica. `since` tells when the
 * divergence was first found.
 */
export interface DivergenceInfo extends ComparisonInfo {
  /**
   * When the replicas were first found to differ, in milliseconds since the Unix epoch. Every comparison since then has
   * found differences.
   */
  readonly since: number
}

/** The result of {@link ReplicatedStore.compare}. */
export interface StoreDifference extends ComparisonInfo {
  /** The keys that differed, sorted. At most 10,000 are listed. */
  readonly keys: readonly KeyDifference[]
}
