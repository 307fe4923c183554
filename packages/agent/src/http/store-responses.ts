import type { RestoreResult, StoredChange, StoredEntry, StoreDifference, StoreInfo } from 'hearsay'
import type { ShardedMapRestoreResult } from 'hearsay/plugins'
import type { ComparisonInfo, KeyDifference, LastWrite, RestoreChange } from 'hearsay/unstable/admin'
import { type PayloadLine, payloadLine, SCHEMA, type Versioned } from './responses.ts'

/** The state of a store in JSON form. */
export interface StoreLine extends Omit<StoreInfo, 'comparison'> {
  /** The result of this replica's last comparison with a peer. Null before the first comparison. */
  readonly comparison: ComparisonInfo | null
}

/** `GET stores`. */
export interface StoresResponse extends Versioned {
  /** The store that is used when a request names no store. */
  readonly defaultStore: string
  readonly stores: readonly StoreLine[]
}

/** A store entry in JSON form. */
export interface EntryLine extends PayloadLine, Pick<StoredEntry, 'writtenAt' | 'writer' | 'writers'> {
  readonly key: string
  /** The values of concurrent writes. Only the `all` conflict policy keeps them. */
  readonly others: readonly PayloadLine[]
  /**
   * The start time of the last completed sync with a peer, in milliseconds since the Unix epoch. This replica has all
   * data that the peer had at that time. Null before the first sync.
   */
  readonly syncedAt: number | null
}

/** `GET store`. */
export interface EntryResponse extends Versioned, EntryLine {}

/** The response to `PUT store` and `DELETE store`. The write has been committed on this node. */
export interface WriteResponse extends Versioned {
  /** The store version after the write. To get later changes, pass it as the `since` parameter of `GET store/watch`. */
  readonly version: number
}

/** One line of `GET store/watch`. */
export interface ChangeLine extends Pick<StoredChange, 'writer'> {
  readonly type: 'change'
  readonly key: string
  /** Null if the key was deleted or has expired. */
  readonly entry: EntryLine | null
  /** The version of this change. To resume a watch after the change, pass this version as `since`. */
  readonly version: number
}

/** `POST store/compare`. */
export interface DifferenceResponse extends Versioned, Omit<StoreDifference, 'keys'> {
  readonly keys: readonly KeyDifferenceLine[]
}

/**
 * A key that differs between two replicas. `local` and `remote` describe the last write to the key on each side. A side
 * that lacks the key is null.
 */
export interface KeyDifferenceLine extends Pick<KeyDifference, 'key'> {
  readonly local: LastWrite | null
  readonly remote: LastWrite | null
}

/**
 * One line of the response to `POST store/restore` or `POST map/restore`. Only a dry run has `change` lines. The last
 * line is `done` or `error`.
 */
export type RestoreLine =
  | { readonly type: 'progress'; readonly records: number; readonly totalRecords: number }
  | ({ readonly type: 'change' } & RestoreChange)
  | ({ readonly type: 'done' } & RestoreResult & Partial<Pick<ShardedMapRestoreResult, 'leftOut' | 'explanation'>>)
  | { readonly type: 'error'; readonly code: string; readonly message: string }

/** `POST store/accept-data-loss`. */
export interface DataLossResponse extends Versioned {
  /** The number of keys with which the store continues. */
  readonly keys: number
}

/** `POST store/quarantine/restore` and `POST store/quarantine/discard`. */
export interface QuarantineResponse extends Versioned {
  /** The number of keys that were restored or discarded. */
  readonly keys: number
  /** The number of keys that are still in the quarantine. */
  readonly remaining: number
}

/** Converts a store's state to JSON form. */
export function toStoreLine(info: StoreInfo): StoreLine {
  return { ...info, comparison: info.comparison ?? null }
}

/** Converts a store entry to JSON form. */
export function toEntryLine(
  key: string,
  { value, values, writtenAt, syncedAt, writer, writers }: StoredEntry,
): EntryLine {
  const others = values.slice(1).map(payloadLine)
  return { key, ...payloadLine(value), writtenAt, writer, writers, others, syncedAt: syncedAt ?? null }
}

/** Converts store entries to JSON form as they are read. */
export function* toEntryLines(entries: Iterable<readonly [string, StoredEntry]>): Generator<EntryLine> {
  for (const [key, entry] of entries) yield toEntryLine(key, entry)
}

/** Converts a store change to JSON form. */
export function toChangeLine({ key, entry, version, writer }: StoredChange): ChangeLine {
  return { type: 'change', key, entry: entry === undefined ? null : toEntryLine(key, entry), version, writer }
}

/** Converts a store comparison to a response body. */
export function toDifferenceResponse({ keys, ...comparison }: StoreDifference): DifferenceResponse {
  const lines = keys.map(({ key, local, remote }) => ({ key, local: local ?? null, remote: remote ?? null }))
  return { schema: SCHEMA, ...comparison, keys: lines }
}
