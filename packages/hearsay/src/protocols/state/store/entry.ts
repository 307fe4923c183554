import type { HybridTimestamp } from '../clocks/timestamp.ts'

/** The result of reading a key. */
export interface StoreEntry {
  /** The values, newest first. There is more than one only if the conflict policy keeps concurrent values. */
  readonly values: readonly Uint8Array[]
  /** The timestamp of the newest value. */
  readonly stamp: HybridTimestamp
  /** The causal context of this read. Pass it to a write to replace exactly these values. */
  readonly seen: readonly HybridTimestamp[]
}

/** Options for writing one key. */
export interface WriteOptions {
  /** Time to live in milliseconds. By default, the value does not expire. */
  readonly ttlMs?: number
  /**
   * The `seen` of an earlier read. If the key keeps concurrent values, only those are replaced. Default: all local
   * values.
   */
  readonly seen?: readonly HybridTimestamp[]
}

/** One write in a batch. */
export interface StoreWrite extends WriteOptions {
  readonly key: string
  /** Undefined deletes the key. */
  readonly value: Uint8Array | undefined
}

/** A local or remote change to one key. */
export interface StoreChange {
  readonly key: string
  /** Undefined if the key was deleted or has expired. */
  readonly entry: StoreEntry | undefined
  /** Pass this to `StoreReplica.watch` to resume after this change. */
  readonly version: number
}
