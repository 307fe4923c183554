/** One key, or all keys that start with a prefix. The empty prefix selects all keys. */
export type StrongRange = { readonly key: string } | { readonly prefix: string }

/** A key and its value in a {@link StrongStore}. */
export interface StrongEntry {
  readonly key: string
  readonly value: Uint8Array
  /**
   * The revision of the transaction that created the key. This value changes if the key is deleted and created again.
   */
  readonly createRevision: number
  /** The revision of the last transaction that wrote the key. */
  readonly modRevision: number
  /** The key's lease, if any. The key is deleted when the lease ends. */
  readonly lease: string | undefined
}

/**
 * A condition of a transaction.
 *
 * - `{ key, modRevision }` and `{ key, createRevision }`: the key has exactly this revision. 0 means that it is absent.
 * - `{ prefix, maxModRevision }`: no key with this prefix has been written since this revision. As in etcd, this guard
 *   does not detect deletions; use a guard on the key to detect them.
 */
export type StrongGuard =
  | { readonly key: string; readonly modRevision: number }
  | { readonly key: string; readonly createRevision: number }
  | { readonly prefix: string; readonly maxModRevision: number }

/**
 * One operation in a transaction. A `get` sees the effects of the operations before it. A `put` without `lease`
 * detaches the key from its lease.
 */
export type StrongOperation =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array; readonly lease?: string | undefined }
  | ({ readonly type: 'delete' } & StrongRange)
  | ({
      readonly type: 'get'
      /** Returns the entries with empty values. */
      readonly keysOnly?: boolean | undefined
      /** Returns at most this many entries. */
      readonly limit?: number | undefined
      /** Returns only the keys that sort after `after`. The value of `after` must start with the range's `prefix`. */
      readonly after?: string | undefined
    } & StrongRange)

/**
 * Operations that are applied together if all guards hold. The limits are etcd's defaults: at most 128 guards, 128
 * operations and 1 MiB of keys and values. A transaction must not put a key twice, and must not delete a key that it
 * also puts.
 */
export interface StrongTransaction {
  readonly guards?: readonly StrongGuard[] | undefined
  readonly operations: readonly StrongOperation[]
}

/** The result of {@link StrongStore.transact}. */
export interface StrongResult {
  /** Whether all guards were satisfied. If false, nothing was changed. */
  readonly succeeded: boolean
  /**
   * The store's revision after the transaction. It is also the `modRevision` of every key that the transaction wrote
   * with a put.
   */
  readonly revision: number
  /**
   * The results, as one array per operation. A `get` yields the entries that it found. Any other operation yields an
   * empty array. If the transaction did not succeed, `results` itself is empty.
   */
  readonly results: readonly (readonly StrongEntry[])[]
}

/** The result of {@link StrongStore.read}. */
export interface StrongSnapshot {
  /** The revision of the whole store at the time of the read. At least 1. */
  readonly revision: number
  /** The entries, sorted by the UTF-8 bytes of their keys. */
  readonly entries: readonly StrongEntry[]
}

/** A change reported by {@link StrongStore.watch}. All changes in one transaction have the same revision. */
export interface StrongChange {
  readonly key: string
  readonly revision: number
  /** The new entry, or `undefined` if the key was deleted. */
  readonly entry: StrongEntry | undefined
}

/** The result of {@link StrongStore.grantLease}. */
export interface StrongLease {
  readonly id: string
  /**
   * The granted time to live, in milliseconds. It can be longer than requested: etcd rounds up to whole seconds, with a
   * minimum of about 2 seconds.
   */
  readonly ttlMs: number
}

/** The result of {@link StrongStore.status}. Addresses are `host:port`. */
export interface StrongStatus {
  /**
   * The server that orders the writes, or `undefined` while there is none. If etcd does not tell this user its leader,
   * this is a member that is in contact with the leader.
   */
  readonly leader: string | undefined
  /** All servers, including the leader. */
  readonly peers: readonly string[]
}

/** Options for each call to a {@link StrongStore}. */
export interface StrongCallOptions {
  /** The deadline of the call, including its retries, in milliseconds. Default: 5000. */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

/**
 * A linearizable key-value store with transactions, leases and watches, modeled on etcd. Each transaction that changes
 * something increases the store's revision. Revisions never decrease, and can skip numbers.
 *
 * If a call rejects with `ERR_OUTCOME_UNKNOWN`, the call might have been applied, or might be applied later. All other
 * error codes mean that the call was not applied: `ERR_UNAVAILABLE` (the store could not be reached in time),
 * `ERR_ABORTED`, `ERR_BAD_OPTION`, `ERR_TOO_LARGE`, `ERR_STORE_FULL`, `ERR_NO_SUCH_LEASE` or `ERR_CLOSED`.
 */
export interface StrongStore {
  /** Returns the entries in a range. The result reflects every write that was acknowledged before the call. */
  read(range: StrongRange, options?: StrongCallOptions): Promise<StrongSnapshot>
  /**
   * Applies a transaction atomically, and resolves once it is committed. The transaction is never sent twice.
   *
   * @throws {HearsayError} `ERR_OUTCOME_UNKNOWN` if the transaction might have been applied or might be applied later;
   *   `ERR_NO_SUCH_LEASE` if the lease of a `put` has ended.
   */
  transact(transaction: StrongTransaction, options?: StrongCallOptions): Promise<StrongResult>
  /**
   * Creates a lease. When the lease expires or is revoked, its keys are deleted in one revision. The lease lasts at
   * least `ttlMs`, counted from the start of this call. Each call of `renewLease` restarts that period.
   *
   * @param ttlMs - From 1000 to 604,800,000 (7 days).
   */
  grantLease(ttlMs: number, options?: StrongCallOptions): Promise<StrongLease>
  /** Restarts a lease's time to live. Resolves to `false` if the lease has ended. */
  renewLease(id: string, options?: StrongCallOptions): Promise<boolean>
  /** Ends a lease and deletes its keys. Does nothing if the lease has already ended. */
  revokeLease(id: string, options?: StrongCallOptions): Promise<void>
  /**
   * Watches a key range, and yields batches of the changes made after `afterRevision`. Changes arrive in order, without
   * gaps or duplicates. A batch is never empty and never splits a transaction. The iterator waits while the store is
   * unreachable, and ends when the signal aborts or the store closes.
   *
   * @throws {HearsayError} `ERR_COMPACTED` if the store no longer has those changes, or has not reached that revision.
   *   To recover, read the range again and watch from that read's revision.
   */
  watch(
    range: StrongRange,
    options: { readonly afterRevision: number; readonly signal?: AbortSignal | undefined },
  ): AsyncIterableIterator<readonly StrongChange[]>
  /** Returns the store's servers and their leader. */
  status(options?: StrongCallOptions): Promise<StrongStatus>
  /** Ends all calls and watches. Leases are not revoked. */
  close(): Promise<void>
}
