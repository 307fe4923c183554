/**
 * Receives a backup chunk by chunk. If the function returns a promise, the next chunk is produced after that promise
 * resolves.
 */
export type BackupWriter = (chunk: Uint8Array) => unknown

/**
 * Reads a backup and returns it in chunks of any size. A restore calls this function twice: first to verify the backup,
 * and then to write its records.
 */
export type BackupReader = () => AsyncIterable<Uint8Array> | Iterable<Uint8Array>

/** The progress of a backup or a restore. */
export interface BackupProgress {
  readonly phase: 'backup' | 'verify' | 'restore'
  /** The number of records, including tombstones, that this phase has processed. */
  readonly records: number
  /** The total number of records. It is exact in the `'restore'` phase, and an estimate in the other phases. */
  readonly totalRecords: number
}

/** Options for `backup()` of a store or a sharded map. */
export interface BackupOptions {
  /**
   * Allows a backup that may lack keys: of a replica that has not caught up, of a map that loses keys meanwhile, or
   * of a map with `requireQuorum: false` whose members are away. Also lets an empty backup replace any existing file.
   * Default: false.
   */
  readonly force?: boolean | undefined
  /** Stops the operation when aborted. */
  readonly signal?: AbortSignal | undefined
  /** Stops the operation with `ERR_TIMEOUT` after this many milliseconds. Default: no limit. */
  readonly timeoutMs?: number | undefined
  /** Called after each page of records. If the callback throws, the operation stops. */
  readonly onProgress?: ((progress: BackupProgress) => void) | undefined
}

/** The contents of a new backup. */
export interface BackupResult {
  /** The number of keys that have a value. */
  readonly keys: number
  readonly tombstones: number
  /** The size of the backup. */
  readonly bytes: number
}

/** Selects keys by prefix or by exact match. Default: all keys. */
export interface KeySelection {
  /** Selects the keys that start with this prefix, so `'order/1'` also selects `'order/10'`. */
  readonly prefix?: string | undefined
  /** Selects exactly these keys. */
  readonly keys?: readonly string[] | undefined
}

/** A key that is changed or quarantined by a restore. */
export interface RestoreChange {
  readonly key: string
  readonly change: 'added' | 'replaced' | 'deleted' | 'quarantined'
}

/** Options for `store.restore()`. */
export interface RestoreOptions extends Omit<BackupOptions, 'force'>, KeySelection {
  /**
   * How to apply the backup. `'merge'` (the default) keeps the records' timestamps, so newer writes and deletions win.
   * `'overwrite'` applies the backup's values as new writes. Overwriting undoes any changes made to those keys since
   * the backup.
   */
  readonly mode?: 'merge' | 'overwrite' | undefined
  /** If true, the restore writes nothing and only reports what it would do now. Default: false. */
  readonly dryRun?: boolean | undefined
  /** Called for each change, and awaited. A store reports them in key order. An exception stops the restore. */
  readonly onChange?: ((change: RestoreChange) => unknown) | undefined
  /** The name of the store that was backed up. Default: the name of this store. */
  readonly fromStore?: string | undefined
}

/**
 * The outcome of a restore. Each selected record is counted in one of `restored`, `deleted`, `quarantined` and
 * `skipped`.
 */
export interface RestoreResult {
  /** The number of keys that were set from the backup. A key counts even if it already had the same value. */
  readonly restored: number
  /**
   * The number of keys that were deleted because the backup contains a newer deletion of the key. Always 0 in
   * `'overwrite'` mode.
   */
  readonly deleted: number
  /**
   * The number of keys that were moved to `store.quarantine`. A key goes there if it might have been deleted after the
   * backup was made. Always 0 in `'overwrite'` mode.
   */
  readonly quarantined: number
  /**
   * The number of records that were skipped. A record is skipped if it has expired, if it is a tombstone with nothing
   * to delete, or if the store has the same or a newer version.
   */
  readonly skipped: number
  /**
   * How many values were skipped because a newer write has changed or deleted the key. The `'overwrite'` mode would
   * restore these values.
   */
  readonly superseded: number
  /** When the backup was started, in milliseconds since the Unix epoch. */
  readonly createdAt: number
}
