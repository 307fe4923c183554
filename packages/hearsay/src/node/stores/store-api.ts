import type { PartitionPolicy } from '../../protocols/guard/index.ts'
import type {
  ConflictPolicy,
  Fetched,
  KeyDifference,
  RecordStorage,
  StoreOptions,
  StoreWrite,
  WriteOptions,
} from '../../protocols/state/index.ts'

/** How to open a store. The numbers and `conflicts` should be the same on all nodes. */
export interface OpenStoreOptions extends Partial<StoreOptions> {
  /**
   * A folder in which records outlive the process, or a storage of your own. Default: memory, which others fill again as
   * long as one of them has the store open.
   */
  readonly durable?: string | ClosableStorage
  /** What becomes of writes that did not know of each other, by the beginnings of keys. Default: the last writer wins. */
  readonly conflicts?: Readonly<Record<string, ConflictPolicy>>
  /**
   * By the beginnings of keys: who lacks much is sent what has the greater number first. Default 0. Of equals those come
   * first that were written later, then the smaller ones.
   */
  readonly priorities?: Readonly<Record<string, number>>
  /**
   * Where writes are taken when the cluster is cut: `serve` (default) is everywhere, `read-only-minority` with a majority
   * only, a function decides. All but `serve` need the node's option `partition`.
   */
  readonly policy?: PartitionPolicy<string>
  /** Closes the store. */
  readonly signal?: AbortSignal
}

/** A storage that may have something to let go of. */
export interface ClosableStorage extends RecordStorage {
  /** Resolves when all that was written is durable. */
  close?(): Promise<void>
}

/** One of the writes of a batch. */
export interface StoredWrite extends Omit<StoreWrite, 'value'> {
  /** Undefined deletes the key. */
  readonly value: string | Uint8Array | undefined
}

/** When a write is done. */
export interface DoneOptions {
  /**
   * On how many nodes it must be durable, this one included. Default 1. With 2 it outlives the disk of this node; that takes
   * some 100 ms more, for many writes at once as for one, and for ever if nobody else is there.
   */
  readonly copies?: number | undefined
  /** Ends the waiting for copies. The write stays. */
  readonly signal?: AbortSignal | undefined
}

/** How to write one key. */
export interface StoredWriteOptions extends WriteOptions, DoneOptions {}

/** A key has changed, here or elsewhere. */
export interface StoredChange {
  readonly key: string
  /** What is there now; undefined if it was deleted, or has expired. */
  readonly entry: StoredEntry | undefined
  /** To be given as `since` by who goes on later. */
  readonly version: number
}

/** What a store has under a key. */
export interface StoredEntry {
  readonly value: Uint8Array
  /** The value, read as UTF-8. */
  readonly text: string
  /** The value, and others that did not know of it, the latest first: several only with the policy `all`. */
  readonly values: readonly Uint8Array[]
  /** When it was written, by the clock of the node that wrote it, ms since 1970. */
  readonly writtenAt: number
  /** To be given to a write that is to replace what was read here, and nothing else. */
  readonly seen: NonNullable<WriteOptions['seen']>
  /** What another node had at this time is here, ms since 1970; undefined if none was heard yet. */
  readonly syncedAt: number | undefined
}

/** How a store stands, for operators. */
export interface StoreInfo {
  readonly name: string
  /** Keys that have a value. */
  readonly size: number
  /** The same on all nodes that have the same. */
  readonly digest: string
  /** Names of live members that are known to have it open: 32 at most, however many there are. */
  readonly partners: readonly string[]
  readonly recordsSent: number
  readonly recordsReceived: number
  /** What this node lacked and has fetched by comparing, since it opened the store, and what that took. */
  readonly fetched: Fetched
  /** The last comparison that came to its end. */
  readonly comparison: ComparisonInfo | undefined
  /** The last comparison with each of the partners whose copy was not equal then. While much is written that is normal. */
  readonly differing: readonly DivergenceInfo[]
}

/** In what this node's copy of a store differed from another one. Both have it all now, or soon. */
export interface ComparisonInfo {
  /** The member's name. */
  readonly with: string
  /** When it began, ms since 1970. */
  readonly at: number
  /** Records that were missing here. */
  readonly missingHere: number
  /** Records that only this node had. */
  readonly missingThere: number
}

/** A comparison that found a difference, as the ones before it with the same member did. */
export interface DivergenceInfo extends ComparisonInfo {
  /** When the first of them began, ms since 1970. */
  readonly since: number
}

/** What {@link ReplicatedStore.compare} has found. */
export interface StoreDifference extends ComparisonInfo {
  /** In order; 10,000 at most. */
  readonly keys: readonly KeyDifference[]
}
