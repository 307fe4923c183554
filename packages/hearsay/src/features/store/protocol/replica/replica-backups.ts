import { sameBytes } from 'hearsay-common'
import type { PeerId } from '../../../../core/env.ts'
import { compareTimestamps } from '../../../../replication/clocks/timestamp.ts'
import type { EncodedHistory } from './deletion-history.ts'
import type { StoreWrite, WriteCallbacks } from './entry.ts'
import { FIRST_KEY } from './keys.ts'
import { mergeRecords } from './merge.ts'
import type { StoreOptions } from './options.ts'
import type { ConflictPolicies } from './policies.ts'
import { mayBeDeleted, receiveRecords } from './record-receiver.ts'
import { type Change, type RecordTable, storedKeys } from './record-table.ts'
import { type EncodedRecord, hasValue, latestStamp } from './record.ts'
import { StoreError } from './store-error.ts'
import type { Version } from './version.ts'

/**
 * The size limits for one page of a backup. They are low, so that reading or restoring a page takes only a few
 * milliseconds.
 */
const PAGE_RECORDS = 1024
const PAGE_BYTES = 262_144

/** How records are restored: `merge` keeps their timestamps, and `overwrite` stores them as new writes. */
export type RestoreMode = 'merge' | 'overwrite'

/**
 * The effect of restoring one record. `rewritten` means that the key already had the same value. `superseded` means
 * that the store keeps a later write or deletion instead.
 */
export type RestoreOutcome = 'added' | 'replaced' | 'rewritten' | 'deleted' | 'quarantined' | 'superseded' | 'skipped'

/** The dependencies of {@link ReplicaBackups}. */
export interface ReplicaBackupsHost {
  readonly records: RecordTable
  readonly policies: ConflictPolicies
  readonly options: StoreOptions
  readonly wallMs: () => number
  /** Removes expired keys if the store lacks room for the given number of new keys. */
  readonly makeRoom: (keys: number) => void
  readonly write: (writes: readonly StoreWrite[], callbacks: WriteCallbacks) => void
  /** Stores changes, and pushes them to peers. */
  readonly commit: (changes: readonly Change[], callbacks: WriteCallbacks) => void
  readonly peers: () => readonly PeerId[]
  readonly requestPull: (peer: PeerId, callback: (isStored: boolean) => void) => void
  readonly quarantine: (records: readonly EncodedRecord[]) => void
}

/** Reads a replica's records page by page for a backup, and restores records from a backup. */
export class ReplicaBackups {
  /** The number of `'merge'` restores, and of merges of closed copies, in progress. */
  merges = 0
  readonly #host: ReplicaBackupsHost

  constructor(host: ReplicaBackupsHost) {
    this.#host = host
  }

  encodeHistory(): EncodedHistory {
    return this.#host.records.history.encode()
  }

  /**
   * Returns one page of records, including tombstones, starting at the key `from`. Also returns the key at which the
   * next page starts.
   * @throws {StoreError} `ERR_CORRUPT` if a record is corrupt. Skipping it would make the backup incomplete.
   */
  readPage(from: string = FIRST_KEY): { readonly records: EncodedRecord[]; readonly next: string | undefined } {
    const table = this.#host.records
    const records: EncodedRecord[] = []
    let bytes = 0
    for (const key of storedKeys(table.storage, from)) {
      if (records.length === PAGE_RECORDS || bytes >= PAGE_BYTES) return { records, next: key }
      const record = table.read(key)
      if (record === undefined) {
        const advice = 'try again when a peer has repaired it, or write or delete the key'
        throw new StoreError('ERR_CORRUPT', `the stored record of ${key} is corrupt: ${advice}`)
      }
      records.push(record)
      bytes += record.bytes.length
    }
    return { records, next: undefined }
  }

  /**
   * Checks that the given records fit in the store.
   * @param earlierKeys - The result of the previous call, if a backup is checked page by page.
   * @returns `earlierKeys` plus the number of keys that `records` would add.
   * @throws {StoreError} `ERR_TOO_LARGE` or `ERR_STORE_FULL`.
   */
  checkLimits(records: readonly EncodedRecord[], mode: RestoreMode, earlierKeys = 0): number {
    const { maxKeys, maxValueBytes } = this.#host.options
    let keys = earlierKeys
    for (const record of records) {
      const live = this.#liveVersions(record)
      const bytes = Math.max(0, ...live.map(({ value }) => value?.length ?? 0))
      if (bytes > maxValueBytes) {
        const problem = `the value in the backup has ${bytes} bytes, but at most ${maxValueBytes} are allowed`
        throw new StoreError('ERR_TOO_LARGE', `${record.key}: ${problem} (maxValueBytes)`)
      }
      if (live.length > 0 && this.#addsKey(record, mode)) keys++
    }
    if (keys === 0) return 0
    this.#host.makeRoom(keys)
    const { live } = this.#host.records.totals
    if (live + keys <= maxKeys) return keys
    const problem = `the backup adds at least ${keys}, which would exceed maxKeys (${maxKeys})`
    throw new StoreError('ERR_STORE_FULL', `the store has ${live} keys, and ${problem}`)
  }

  /** Predicts what {@link restore} would do with a record. Changes nothing. */
  outcomeOf(theirs: EncodedRecord, mode: RestoreMode): RestoreOutcome {
    const table = this.#host.records
    const ours = table.read(theirs.key)
    if (mode === 'overwrite') return this.#visible(theirs).length === 0 ? 'skipped' : this.#changeOf(ours, theirs)
    if (mayBeDeleted(table, ours, theirs, this.#host.wallMs())) return 'quarantined'
    const merged = ours === undefined ? theirs : mergeRecords(ours, theirs)
    if (merged.id !== ours?.id) return this.#changeOf(ours, merged)
    const change = this.#changeOf(ours, theirs)
    return change === 'added' || change === 'replaced' ? 'superseded' : 'skipped'
  }

  /**
   * Restores records, which must have distinct keys. @throws {StoreError} If the records exceed a limit. Nothing is
   * written in that case.
   */
  restore(records: readonly EncodedRecord[], mode: RestoreMode, callbacks: WriteCallbacks): void {
    this.checkLimits(records, mode)
    if (mode === 'merge') this.#merge(records, callbacks)
    else this.#overwrite(records, callbacks)
  }

  /**
   * Holds the deletion history before a merge that may remain incomplete. Calls `callback` once a peer has the hold
   * too, or none has confirmed it, so that the hold outlives this node as the restored records do.
   */
  holdHistory(callback: () => void): void {
    const { records, peers, requestPull, commit, wallMs } = this.#host
    const asked = records.history.hold(wallMs()) ? peers() : []
    let left = asked.length
    commit([], {})
    if (left === 0) callback()
    for (const peer of asked)
      requestPull(peer, (isStored) => {
        left = isStored && left > 0 ? 0 : left - 1
        if (left === 0) callback()
      })
  }

  /** Adds the newest entries of a closed copy's deletion history. Call this method before merging its records. */
  adoptRecentHistory(history: EncodedHistory, callbacks: WriteCallbacks): void {
    this.#host.records.history.mergeRecent(history, this.#host.wallMs())
    this.#host.commit([], callbacks)
  }

  /** Adds a backup's deletion history. Call this method after all of the backup's records have been merged. */
  adoptHistory(history: EncodedHistory, callbacks: WriteCallbacks): void {
    this.#host.records.history.mergeRecent(history, this.#host.wallMs())
    this.#host.records.history.mergeSettled(history)
    this.#host.commit([], callbacks)
  }

  #merge(records: readonly EncodedRecord[], callbacks: WriteCallbacks): void {
    const host = this.#host
    const limits = { nowMs: host.wallMs(), maxKeys: host.options.maxKeys }
    const encoded = records.map(({ bytes }) => bytes)
    const { changes, obsolete, rejected } = receiveRecords(host.records, encoded, limits)
    for (const { key, reason } of rejected) throw new StoreError('ERR_TOO_LARGE', `cannot restore ${key}: ${reason}`)
    if (obsolete.length > 0) host.quarantine(obsolete)
    host.commit(changes, callbacks)
  }

  /** Stores records as new writes. All concurrent values of a key are kept. The oldest value is written first. */
  #overwrite(records: readonly EncodedRecord[], callbacks: WriteCallbacks): void {
    const nowMs = this.#host.wallMs()
    const writes = records.flatMap((record) =>
      this.#visible(record)
        .reverse()
        .map(({ value, untilMs }, i): StoreWrite => {
          return { key: record.key, value, ttlMs: Math.max(1, untilMs - nowMs), seen: i === 0 ? undefined : [] }
        }),
    )
    this.#host.write(writes, callbacks)
  }

  #changeOf(before: EncodedRecord | undefined, after: EncodedRecord): RestoreOutcome {
    const old = before === undefined ? [] : this.#visible(before)
    const next = this.#visible(after)
    if (next.length === 0) return old.length === 0 ? 'skipped' : 'deleted'
    if (old.length === 0) return 'added'
    const isSame = ({ value }: Version, i: number): boolean =>
      sameBytes(value as Uint8Array, old[i]?.value as Uint8Array)
    return next.length === old.length && next.every(isSame) ? 'rewritten' : 'replaced'
  }

  /** Returns the versions whose values a read would see. */
  #visible(record: EncodedRecord): Version[] {
    return this.#liveVersions(record, this.#host.policies.keepsAll(record.key) ? undefined : 1)
  }

  /** @param count - How many of the newest versions to consider. */
  #liveVersions({ versions }: EncodedRecord, count?: number): Version[] {
    const nowMs = this.#host.wallMs()
    return versions.slice(0, count).filter(({ value, untilMs }) => value !== undefined && untilMs > nowMs)
  }

  #addsKey(theirs: EncodedRecord, mode: RestoreMode): boolean {
    const table = this.#host.records
    const ours = table.read(theirs.key)
    if (isLive(ours)) return false
    if (mode === 'overwrite') return true
    if (ours === undefined) return !theirs.versions.some((version) => table.history.mayBeDeleted(version))
    return compareTimestamps(latestStamp(theirs), latestStamp(ours)) > 0
  }
}

function isLive(record: EncodedRecord | undefined): boolean {
  return record !== undefined && hasValue(record)
}
