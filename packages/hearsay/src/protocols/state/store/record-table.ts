import { ByteReader } from '../encoding/byte-reader.ts'
import { ByteWriter } from '../encoding/byte-writer.ts'
import { DecodeError } from '../encoding/decode-error.ts'
import { eachId, ItemSet } from '../reconcile/items/item-set.ts'
import { areEqual } from '../reconcile/words.ts'
import { toTombstone, expiryTime, hasValue } from './expiry.ts'
import { hasDependencies, peekKey, encodeRecord, type EncodedRecord, decodeRecord } from './record.ts'
import { SortedList } from './sorted-list.ts'
import type { RecordStorage } from './storage.ts'

/** A change to one key's record. `before` or `after` is undefined if there is no record. */
export interface Change {
  readonly key: string
  readonly before: EncodedRecord | undefined
  readonly after: EncodedRecord | undefined
  /** For a session write: the record that sessions see until all of `after` can be revealed. */
  readonly shown?: EncodedRecord
}

/** The time at which a record expires or is purged. */
interface Deadline {
  readonly atMs: number
  readonly key: string
}

/** This node's sync progress, in milliseconds since the Unix epoch, or 0 if it has never synced. */
export interface SyncState {
  /** This node has everything that a peer had at this time. */
  readonly syncedUntilMs: number
  /** All local writes up to this time have reached a peer. */
  readonly sharedUntilMs: number
}

/** Options for a {@link RecordTable}. */
export interface RecordTableOptions {
  /** Returns the wall-clock time in milliseconds since the Unix epoch. */
  readonly wallMs: () => number
  /** How long an expired tombstone is kept, in milliseconds. */
  readonly dormantMs: number
  /** Called when a stored record turns out to be corrupt. */
  readonly onDamage: (key: string, reason: string) => void
}

/** The storage key of the sync state. It is not a valid record key. */
const SYNC_STATE_KEY = ''

/**
 * This node's records: persisted in the storage and indexed by id in the set used for reconciliation. Expired records
 * leave the set, stay in the storage as dormant tombstones, and are eventually purged.
 */
export class RecordTable {
  readonly set: ItemSet = new ItemSet()
  readonly #storage: RecordStorage
  readonly #options: RecordTableOptions
  /** Keys by record id. */
  readonly #keys = new Map<string, string>()
  readonly #damaged = new Set<string>()
  /** The latest write of each key that is readable but not yet durable. */
  readonly #unflushed = new Map<string, Change>()
  readonly #deadlines = new SortedList<Deadline>(
    (a, b) => a.atMs - b.atMs || (a.key === b.key ? 0 : a.key < b.key ? -1 : 1),
  )
  #syncState: SyncState = { syncedUntilMs: 0, sharedUntilMs: 0 }
  #size = 0
  /** The cached number of keys with a value. Undefined if it must be recounted. */
  #liveCount: number | undefined = 0

  constructor(storage: RecordStorage, options: RecordTableOptions) {
    this.#storage = storage
    this.#options = options
  }

  /** Indexes all stored records. Returns the keys of those with dependencies. */
  load(): string[] {
    const dependentKeys: string[] = []
    this.#syncState = this.#loadSyncState()
    for (const key of this.keys('')) {
      const record = this.read(key)
      this.#size++
      if (record !== undefined) this.#index(record)
      if (record !== undefined && hasDependencies(record)) dependentKeys.push(key)
    }
    return dependentKeys
  }

  /** The number of stored records, including dormant tombstones. */
  get size(): number {
    return this.#size
  }

  /** The number of keys that have a value, as of the last expiry pass. */
  get liveCount(): number {
    return (this.#liveCount ??= [...this.keys('')].filter((key) => this.#isLive(this.read(key))).length)
  }

  /** Returns whether a key's stored record is corrupt. Anti-entropy may restore it. */
  isDamaged(key: string): boolean {
    return this.#damaged.has(key)
  }

  /** Returns a key's record, or undefined if it is absent or corrupt. */
  read(key: string): EncodedRecord | undefined {
    const bytes = this.#damaged.has(key) ? undefined : this.#storage.get(key)
    try {
      const record = bytes && decodeRecord(bytes)
      if (record !== undefined && record.key !== key) throw new DecodeError('the record belongs to another key', 0)
      return record
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#onDamage(key, error.message)
      return undefined
    }
  }

  /**
   * Returns whether exactly these bytes are stored. Most pushes are duplicates, and this check is cheaper than hashing.
   */
  holds(record: Uint8Array): boolean {
    const stored = this.#storage.get(peekKey(record) ?? SYNC_STATE_KEY)
    return stored?.length === record.length && areEqual(stored, record)
  }

  /** Yields the keys that start with `prefix`, in order. */
  *keys(prefix: string): Generator<string> {
    for (const [key] of this.#storage.entries(prefix)) {
      if (!key.startsWith(prefix)) return
      if (key !== SYNC_STATE_KEY) yield key
    }
  }

  /** Returns the key of the indexed record with this id. */
  keyOf(id: Uint8Array): string | undefined {
    return this.#keys.get(textOf(id))
  }

  /** Returns the record with this id, or a newer record of the same key. */
  byId(id: Uint8Array): EncodedRecord | undefined {
    const key = this.keyOf(id)
    return key === undefined ? undefined : this.read(key)
  }

  /** Like {@link byId}, but returns the stored bytes without verifying them. */
  bytesById(id: Uint8Array): Uint8Array | undefined {
    const key = this.#keys.get(textOf(id))
    return key === undefined ? undefined : this.#storage.get(key)
  }

  /** Writes changes atomically. Once they are durable, they are indexed and `onDurable` is called. */
  write(changes: readonly Change[], onDurable: () => void): void {
    for (const { key, before, after } of changes) {
      const existed = this.#damaged.delete(key) || before !== undefined
      this.#size += Number(after !== undefined) - Number(existed)
    }
    const batch = changes.map(({ key, after }) => [key, after?.bytes] as const)
    for (const change of changes) this.#unflushed.set(change.key, change)
    this.#storage.write(batch, () => {
      for (const change of changes) {
        this.#replace(change)
        if (this.#unflushed.get(change.key) === change) this.#unflushed.delete(change.key)
      }
      onDurable()
    })
  }

  /** Calls `callback` once all earlier writes are durable. */
  whenFlushed(callback: () => void): void {
    if (this.#unflushed.size === 0) callback()
    else this.write([], callback)
  }

  /** Reindexes a record that a peer still has, in case it expired under a clock that has since been set back. */
  refresh(record: EncodedRecord): void {
    if (this.set.has({ time: 0, id: record.id }) || this.#unflushed.has(record.key)) return
    this.#index(record)
  }

  /** Returns the changes that are due: expired values become tombstones, and old dormant tombstones are purged. */
  expire(): Change[] {
    const now = this.#options.wallMs()
    const due: EncodedRecord[] = []
    for (let next = this.#deadlines.first; next !== undefined && next.atMs <= now; next = this.#deadlines.first) {
      this.#deadlines.delete(next)
      const record = this.read(next.key)
      if (record !== undefined) due.push(record)
    }
    return due.flatMap((record) => this.#expireRecord(record, now))
  }

  get syncState(): SyncState {
    return this.#syncState
  }

  set syncState(syncState: SyncState) {
    this.#syncState = syncState
    const value = new ByteWriter()
    value.integer(syncState.syncedUntilMs)
    value.integer(syncState.sharedUntilMs)
    const stamp = { wallMs: 0, logical: 0, node: 0 }
    const version = { stamp, untilMs: Number.POSITIVE_INFINITY, value: value.toBytes() }
    const { bytes } = encodeRecord({ key: SYNC_STATE_KEY, versions: [version], seen: [stamp] })
    this.#storage.write([[SYNC_STATE_KEY, bytes]], () => undefined)
  }

  #loadSyncState(): SyncState {
    const value = this.read(SYNC_STATE_KEY)?.versions[0]?.value
    if (value === undefined) return this.#syncState
    const reader = new ByteReader(value)
    return { syncedUntilMs: reader.integer('a time'), sharedUntilMs: reader.integer('a time') }
  }

  #expireRecord(record: EncodedRecord, now: number): Change[] {
    const end = expiryTime(record)
    if (now >= end + this.#options.dormantMs) return [{ key: record.key, before: record, after: undefined }]
    this.#replace({ key: record.key, before: record, after: record })
    return now >= end && hasValue(record) ? [{ key: record.key, before: record, after: toTombstone(record) }] : []
  }

  #replace({ before, after }: Change): void {
    if (before !== undefined) this.#unindex(before)
    if (after !== undefined) this.#index(after)
  }

  #index({ key, id, versions }: EncodedRecord): void {
    const end = expiryTime({ versions })
    const isExpired = end <= this.#options.wallMs()
    if (!isExpired) {
      if (this.set.add({ time: 0, id })) this.#count(versions, 1)
      this.#keys.set(textOf(id), key)
    }
    if (end === Number.POSITIVE_INFINITY) return
    const isDone = isExpired && !hasValue({ versions })
    this.#deadlines.add({ atMs: isDone ? end + this.#options.dormantMs : end, key })
  }

  #unindex({ key, id, versions }: EncodedRecord): void {
    const end = expiryTime({ versions })
    if (this.set.delete({ time: 0, id })) this.#count(versions, -1)
    this.#keys.delete(textOf(id))
    this.#deadlines.delete({ atMs: end, key })
    this.#deadlines.delete({ atMs: end + this.#options.dormantMs, key })
  }

  #count(versions: EncodedRecord['versions'], by: number): void {
    if (this.#liveCount !== undefined && hasValue({ versions })) this.#liveCount += by
  }

  #isLive(record: EncodedRecord | undefined): boolean {
    return record !== undefined && this.set.has({ time: 0, id: record.id }) && hasValue(record)
  }

  /** Removes a corrupt record from the set, so that anti-entropy fetches it again, and invalidates the value count. */
  #onDamage(key: string, reason: string): void {
    this.#damaged.add(key)
    this.#liveCount = undefined
    for (const id of eachId(this.set.ids())) {
      if (this.#keys.get(textOf(id)) !== key) continue
      this.set.delete({ time: 0, id })
      this.#keys.delete(textOf(id))
    }
    this.#options.onDamage(key, reason)
  }
}

/** Converts an id to a compact map key, one character per byte. */
function textOf(id: Uint8Array): string {
  return String.fromCharCode(...id)
}
