import type { HybridTimestamp } from '../../../../replication/clocks/timestamp.ts'

/** The result of reading a key. */
export interface StoreEntry {
  /** The values, newest first. There is more than one only if the conflict policy keeps concurrent values. */
  readonly values: readonly Uint8Array[]
  /** The timestamp of the newest value. */
  readonly stamp: HybridTimestamp
  /** The expiry time of the newest value, in milliseconds since the Unix epoch. Infinity if it never expires. */
  readonly untilMs: number
  /** The causal context of this read. Pass it to a write to replace exactly these values. */
  readonly seen: readonly HybridTimestamp[]
  /** In strict mode, the writers of the concurrent values, newest first. */
  readonly writers?: readonly string[] | undefined
}

/** Options for writing one key. */
export interface WriteOptions {
  /** Time to live in milliseconds. By default, the value does not expire. */
  readonly ttlMs?: number | undefined
  /**
   * The `seen` field of an earlier read. For a key that can hold concurrent values, the write then replaces only the
   * values that the read returned. Default: the write replaces all of the key's values on this node.
   */
  readonly seen?: readonly HybridTimestamp[] | undefined
}

/** One write in a batch. */
export interface StoreWrite extends WriteOptions {
  readonly key: string
  /** The value to write. Undefined deletes the key. */
  readonly value: Uint8Array | undefined
}

/** The callbacks that report a write's progress to its caller. */
export interface WriteCallbacks {
  /** Called once the write would survive a crash of this node. The call may be synchronous. */
  readonly onDurable?: (() => void) | undefined
  /** Makes the write wait for peers to store it. */
  readonly replication?: Replication | undefined
}

/**
 * Makes a write wait until peers have stored it durably. A peer that has stored a newer write to the same keys counts
 * as having stored this write.
 */
export interface Replication {
  /** The number of peers that must store the write. */
  readonly others: number
  /**
   * Called when the write is durable locally and the wait for peers begins. Receives a function that cancels the wait.
   */
  readonly onWaiting: (cancel: () => void) => void
  /** Called once enough peers have stored the write. It is called at most once. */
  readonly onReplicated: () => void
}
