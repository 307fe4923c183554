import type { Overrides } from '../../base/overrides.ts'
import type { ClosableStorage } from '../../host/host.ts'
import type { PartitionPolicy } from '../../protocols/guard/index.ts'
import type {
  ConflictPolicy,
  FetchStats,
  KeyDifference,
  StoreOptions,
  StoreWrite,
  WriteOptions,
} from '../../protocols/state/index.ts'

/** Options for `node.store`. Use the same numeric options and `conflicts` on all nodes. */
export interface OpenStoreOptions extends Overrides<StoreOptions> {
  /**
   * A folder in which to persist the records (requires `npm install lmdb`), or a custom storage. By default, records
   * are kept in memory, and a restarted node recovers them from any peer that has the store open.
   */
  readonly durable?: string | ClosableStorage | undefined
  /**
   * Conflict resolution for concurrent writes, per key prefix. The longest prefix applies. Default: `'last-writer'`.
   */
  readonly conflicts?: Readonly<Record<string, ConflictPolicy>> | undefined
  /**
   * Repair priority, per key prefix. A peer with a large backlog receives higher priorities first; ties go to newer
   * records, then to smaller ones. Default: 0.
   */
  readonly priorities?: Readonly<Record<string, number>> | undefined
  /**
   * Which nodes accept writes during a partition: all of them (`'serve'`, the default), only the majority side
   * (`'read-only-minority'`), or as decided by a function. All but `'serve'` require the node option `partition`.
   */
  readonly policy?: PartitionPolicy<string> | undefined
  /** Closes the store when aborted. */
  readonly signal?: AbortSignal | undefined
}

/** One write in a batch. */
export interface StoredWrite extends Omit<StoreWrite, 'value'> {
  /** A string (stored as UTF-8) or bytes. Undefined deletes the key. */
  readonly value: string | Uint8Array | undefined
}

/** Options that control when a write is acknowledged. */
export interface WriteAckOptions {
  /**
   * The number of nodes, including this one, on which the write must be durable before it resolves. Default: 1.
   *
   * With 2, the write survives the loss of this node's disk. That adds about 100 ms, shared by concurrent writes. The
   * write waits indefinitely if too few peers are available.
   */
  readonly replicas?: number | undefined
  /** Stops waiting for replicas when aborted. The write is not rolled back. */
  readonly signal?: AbortSignal | undefined
}

/** Options for {@link ReplicatedStore.set}. */
export interface StoredWriteOptions extends WriteOptions, WriteAckOptions {}

/** A local or remote change to one key. */
export interface StoredChange {
  readonly key: string
  /** The current entry, or undefined if the key was deleted or has expired. */
  readonly entry: StoredEntry | undefined
  /** Pass this to `watch` as `since` to resume after this change. */
  readonly version: number
}

/** The value of a key and its metadata. */
export interface StoredEntry {
  readonly value: Uint8Array
  /** The value decoded as UTF-8. */
  readonly text: string
  /** All concurrent values, newest first. There is more than one only under the conflict policy `'all'`. */
  readonly values: readonly Uint8Array[]
  /** The time of the write by the writer's clock, in milliseconds since the Unix epoch. */
  readonly writtenAt: number
  /** The causal context of this read. Pass it to a write to replace exactly these values. */
  readonly seen: NonNullable<WriteOptions['seen']>
  /** The store's {@link ReplicatedStore.syncedAt} at the time of the read. */
  readonly syncedAt: number | undefined
}

/** The status of an open store, for monitoring. */
export interface StoreInfo {
  readonly name: string
  /** The number of keys that have a value. */
  readonly size: number
  /** False while the partition policy or a storage failure makes the store reject writes. */
  readonly mayWrite: boolean
  /** A hex digest of the contents. Replicas that hold the same records have the same digest. */
  readonly digest: string
  /** Names of live members known to have the store open. At most 32 are tracked. */
  readonly peers: readonly string[]
  readonly recordsSent: number
  readonly recordsReceived: number
  /** Anti-entropy totals since the store was opened. */
  readonly fetched: FetchStats
  /** The last completed comparison, if any. */
  readonly comparison: ComparisonInfo | undefined
  /** The last comparison with each peer whose replica differed. Entries are normal under a heavy write load. */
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

/** The latest of a run of consecutive comparisons with one member that all found differences. */
export interface DivergenceInfo extends ComparisonInfo {
  /** The start time of the first comparison in the run, in milliseconds since the Unix epoch. */
  readonly since: number
}

/** The result of {@link ReplicatedStore.compare}. */
export interface StoreDifference extends ComparisonInfo {
  /** The keys that differed, sorted. At most 10,000 are listed. */
  readonly keys: readonly KeyDifference[]
}
