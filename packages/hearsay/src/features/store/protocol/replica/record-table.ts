import { ByteWriter, DecodeError } from 'hearsay-common'
import { invariant } from '../../../../core/invariant.ts'
import type { RecordStorage, StorageWrite } from '../../../../core/record-storage.ts'
import { hasChecksum, readChecked, withChecksum } from '../../../../core/record-checksum.ts'
import { DeletionHistory } from './deletion-history.ts'
import { FirstSync } from './first-sync.ts'
import { ALL_KEYS, FIRST_KEY, isBelow, type KeyRange, METADATA_KEYS } from './keys.ts'
import { lastExpiry } from './merge.ts'
import { STORE_DEFAULTS } from './options.ts'
import { RangeIndex, Totals } from './range-index.ts'
import {
  decodeIfIntact,
  decodeRecord,
  type EncodedRecord,
  encodeRecord,
  hasValue,
  latestStamp,
  peekExpiry,
  type StoreRecord,
} from './record.ts'
import type { StorageMac } from './storage-mac.ts'
import { MemoryStorage } from './storage.ts'

/**
 * A change to one key's record. `before` is undefined if the record is new, and `after` is undefined if it is removed.
 */
export interface Change {
  readonly key: string
  readonly before: EncodedRecord | undefined
  readonly after: EncodedRecord | undefined
  /**
   * Set only for a session write. Until the write's dependencies arrive, sessions see this record instead of `after`.
   */
  readonly shown?: EncodedRecord
}

/** The result of verifying a storage in strict mode. */
export interface VerifiedStorage {
  /** The keys whose stored records failed signature verification. These records count as corrupt. */
  readonly unverified: readonly string[]
  /** The MAC of all stored records except those in `unverified`. */
  readonly mac: StorageMac
}

/** Options for a {@link RecordTable}. */
export interface RecordTableOptions {
  /** The storage for the records. If undefined, they are kept in memory. */
  readonly storage: RecordStorage | undefined
  readonly tombstoneMs: number
  /** The result of verifying the storage. Present only in strict mode. */
  readonly strict?: Partial<VerifiedStorage> | undefined
  /** Called when a stored record turns out to be corrupt. */
  readonly onDamage: (key: string, reason: string) => void
}

/** The size limits for one page of results from {@link storedKeys}. */
const PAGE_RECORDS = 64
const PAGE_BYTES = 262_144
/** The number of records that {@link RecordTable.expire} reads per call. Such a call takes about 10 ms. */
const EXPIRY_BUDGET = 8192
/** The delay before retrying a tombstone purge that the deletion history has refused. */
const PURGE_RETRY_MS = 5000

/** This node's records: their storage, their index and their deletion history. */
export class RecordTable {
  readonly storage: RecordStorage
  readonly index: RangeIndex
  readonly history: DeletionHistory
  readonly firstSync: FirstSync
  readonly #options: RecordTableOptions
  readonly #damaged: Set<string>
  /** Damaged keys that the index still counts. */
  readonly #newlyDamaged: string[] = []
  /** The totals of all records. They are saved with each write, so they are available before the index has loaded. */
  #totals: Totals
  #unflushed = 0
  /** The retry time of the last tombstone purge that was postponed. */
  #retryAtMs = 0
  /** The number of changes since {@link checkInvariants} last read the storage. */
  #unchecked = Number.POSITIVE_INFINITY

  constructor(options: RecordTableOptions) {
    const { storage = new MemoryStorage(), tombstoneMs, strict } = options
    this.storage = storage
    this.#options = options
    this.#damaged = new Set(strict?.unverified)
    this.history = new DeletionHistory(storage, tombstoneMs, strict !== undefined)
    this.index = new RangeIndex({
      scan: (range) => this.scan(range),
      deadlineOf: (record) => deadlineOf(record, tombstoneMs),
    })
    this.#totals = loadTotals(storage) ?? new Totals()
    const maxSyncMs = strict ? Math.min(tombstoneMs, STORE_DEFAULTS.tombstoneMs) : tombstoneMs
    this.firstSync = new FirstSync(storage, maxSyncMs, this.#totals.count > 0)
  }

  /** The totals of all records. A value that has expired still counts as `live` until the next expiry pass. */
  get totals(): Readonly<Totals> {
    this.dropDamaged()
    return this.#totals
  }

  /** Returns the totals of the records in a range. The index must be loaded. */
  totalsOf(range: KeyRange): Readonly<Totals> {
    this.dropDamaged()
    return range.from <= FIRST_KEY && range.to === '' ? this.#totals : this.index.totalsOf(range)
  }

  /**
   * Adds the next batch of stored records to the index, and calls `visit` for each record. A batch is about `budget`
   * bytes.
   */
  load(budget: number, visit: (record: EncodedRecord) => void): void {
    this.index.load(budget, visit)
    if (this.index.isLoaded) this.#totals = this.index.totalsOf(ALL_KEYS)
  }

  /** Returns whether a key's stored record is corrupt. Anti-entropy might repair the record later. */
  isDamaged(key: string): boolean {
    return this.#damaged.size > 0 && this.#damaged.has(key)
  }

  /** Returns a key's record, or undefined if it is absent or corrupt. */
  read(key: string): EncodedRecord | undefined {
    const bytes = key < FIRST_KEY || this.index.isPastEnd(key) ? undefined : this.storage.get(key)
    return bytes && this.#decode(key, bytes)
  }

  /** Yields the intact records in a range, in key order. Do not write to the table during the iteration. */
  *scan({ from, to }: KeyRange): Generator<EncodedRecord> {
    for (const [key, bytes] of this.#entries(from, to)) {
      if (!isBelow(key, to)) return
      const record = this.#decode(key, bytes)
      if (record !== undefined) yield record
    }
  }

  /**
   * Like {@link scan}, but verifies only the checksums and does not decode the records. This is several times faster.
   */
  *scanBytes({ from, to }: KeyRange): Generator<readonly [key: string, bytes: Uint8Array]> {
    for (const entry of this.#entries(from, to)) {
      const key = entry[0]
      if (!isBelow(key, to)) return
      if (!hasChecksum(entry[1]))
        this.#decode(key, entry[1]) // reports the damage
      else if (!this.isDamaged(key)) yield entry
    }
  }

  /**
   * Yields the keys that start with `prefix` and sort after `after`, in order. Writes are allowed during the iteration.
   */
  *keys(prefix: string, after = ''): Generator<string> {
    const from = after > prefix ? after : prefix
    for (const key of storedKeys(this.storage, from < FIRST_KEY ? FIRST_KEY : from)) {
      if (!key.startsWith(prefix)) return
      if (key !== after) yield key
    }
  }

  /**
   * Writes changes atomically. The changes are readable immediately.
   * @param rows - Other rows to write in the same transaction.
   */
  write(changes: readonly Change[], onDurable: () => void, rows: StorageWrite[] = []): void {
    this.dropDamaged()
    const mac = this.#options.strict?.mac
    for (const { key, before, after } of changes) {
      invariant(key >= FIRST_KEY && (after?.key ?? key) === key, 'a record is stored under its own key')
      if (before !== undefined) mac?.update(before.bytes, -1)
      if (after !== undefined) mac?.update(after.bytes, 1)
      if (this.#damaged.size > 0) this.#damaged.delete(key)
      if (before !== undefined) this.#totals.remove(before)
      if (after !== undefined) this.#totals.add(after)
      if (before !== undefined && after !== undefined) this.history.onReplaced(before, after)
      this.index.update(key, before, after)
      rows.push([key, after?.bytes])
    }
    this.#unchecked += changes.length
    if (this.#options.storage === undefined) {
      const { count, live } = this.#totals // a damaged disk could make these wrong
      invariant(live >= 0 && live <= count, 'only stored records are replaced')
    } else {
      this.history.save(rows)
      this.firstSync.save(rows)
      if (changes.length > 0) rows.push([METADATA_KEYS.totals, encodeTotals(this.#totals)])
      if (changes.length > 0 && mac !== undefined) rows.push(mac.row)
    }
    if (rows.length === 0) return this.whenFlushed(onDurable)
    this.#unflushed++
    this.storage.write(rows, () => {
      this.#unflushed--
      onDurable()
    })
    this.index.finishUpdates()
  }

  /** Calls `callback` once all earlier writes are durable. The call may be synchronous. */
  whenFlushed(callback: () => void): void {
    if (this.#unflushed === 0) callback()
    else this.storage.write([], callback)
  }

  /** Returns whether {@link expire} may have work to do. */
  hasDue(nowMs: number): boolean {
    if (nowMs < this.#retryAtMs - 2 * PURGE_RETRY_MS) {
      this.#retryAtMs = 0
      this.index.resetDeadlines()
    }
    return this.index.hasDue(nowMs)
  }

  /** Finds expired values, and tombstones that are due to be purged. Returns one batch of the resulting changes. */
  expire(nowMs: number): Change[] {
    const changes: Change[] = []
    this.index.visitDue(nowMs, EXPIRY_BUDGET, ({ from, to }) => {
      let next = Number.POSITIVE_INFINITY
      for (const [key, bytes] of this.#entries(from, to)) {
        if (!isBelow(key, to)) break
        const expiryMs = peekExpiry(bytes) // most records are not due, and decoding them would be most of the cost
        next = Math.min(
          next,
          expiryMs > nowMs ? expiryMs : this.#expireRecord(this.#decode(key, bytes), nowMs, changes),
        )
      }
      return next
    })
    return changes
  }

  /**
   * Compares the index and the totals with the storage. Reading it is slow, so a large table does that only after a
   * share of its records has changed.
   */
  checkInvariants(): void {
    if (!this.index.isLoaded || this.#newlyDamaged.length > 0 || this.#unchecked <= this.#totals.count / 16) return
    this.#unchecked = 0
    const rows = [...this.#entries(FIRST_KEY, '')].filter(([key]) => !this.isDamaged(key))
    const records = rows.flatMap(([key, bytes]) => decodeIfIntact(bytes, key) ?? [])
    if (records.length < rows.length) return // no read has come across the damage yet
    invariant(this.#totals.equals(this.index.checkInvariants(records)), 'the digest matches the stored records')
  }

  /** Adds a record's expiry or purge to `changes`, if either is due. Returns when to check the record again. */
  #expireRecord(before: EncodedRecord | undefined, nowMs: number, changes: Change[]): number {
    const deadline = before === undefined ? Number.POSITIVE_INFINITY : deadlineOf(before, this.#options.tombstoneMs)
    if (before === undefined || deadline > nowMs) return deadline
    const after = this.asOf(before, nowMs)
    if (after === before) return (this.#retryAtMs = nowMs + PURGE_RETRY_MS)
    invariant(countUnexpired(after, nowMs) === countUnexpired(before, nowMs), 'expiry removes only expired values')
    changes.push({ key: before.key, before, after })
    return Number.POSITIVE_INFINITY
  }

  /** Returns the record with its expired values removed, as of `nowMs`. Returns undefined if nothing remains. */
  asOf(record: EncodedRecord, nowMs: number): EncodedRecord | undefined {
    if (deadlineOf(record, this.#options.tombstoneMs) > nowMs) return record
    if (neededUntil(record) <= nowMs) return undefined
    const current = withoutExpired(record, nowMs)
    const isDue = !hasValue(current) && purgeTime(current, this.#options.tombstoneMs) <= nowMs
    if (!isDue || !this.history.mayPurge(current)) return current
    this.history.onPurged(current)
    return undefined
  }

  /** Removes corrupt records from the index, so that anti-entropy fetches them again. Not to be called during a scan. */
  dropDamaged(): void {
    if (this.#newlyDamaged.length === 0) return
    while (this.#newlyDamaged.length > 0) for (const key of this.#newlyDamaged.splice(0)) this.index.refresh(key)
    if (this.index.isLoaded) this.#totals = this.index.totalsOf(ALL_KEYS)
  }

  /** Returns the storage's entries in a range. The result can also include entries after `to`. */
  #entries(from: string, to: string): Iterable<readonly [key: string, bytes: Uint8Array]> {
    return this.storage.entries(from < FIRST_KEY ? FIRST_KEY : from, to === '' ? undefined : to)
  }

  #decode(key: string, bytes: Uint8Array): EncodedRecord | undefined {
    if (this.isDamaged(key)) return undefined
    try {
      return decodeRecord(bytes, key)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#damaged.add(key)
      this.#newlyDamaged.push(key)
      this.#options.onDamage(key, error.message)
      return undefined
    }
  }
}

/**
 * Yields a storage's keys, starting at `from`. The keys are read in pages, so writes are allowed during the iteration.
 */
export function* storedKeys(storage: RecordStorage, from: string): Generator<string> {
  for (let next: string | undefined = from; next !== undefined; ) {
    const page: string[] = []
    const start: string = next
    let size = 0
    next = undefined
    for (const [key, bytes] of storage.entries(start)) {
      if (page.length === PAGE_RECORDS || size > PAGE_BYTES) {
        next = key
        break
      }
      page.push(key)
      size += bytes.length
    }
    yield* page
  }
}

/** The totals can be negative until the index has loaded, if those on the disk were damaged. */
function encodeTotals({ count, live, sum }: Totals): Uint8Array {
  const out = new ByteWriter()
  out.integer(Math.max(0, count))
  out.integer(Math.max(0, live))
  out.integer(sum)
  return withChecksum(out)
}

function loadTotals(storage: RecordStorage): Totals | undefined {
  const bytes = storage.get(METADATA_KEYS.totals)
  return (
    bytes &&
    readChecked(bytes, (from) =>
      Object.assign(new Totals(), {
        count: from.integer('count'),
        live: from.integer('live'),
        sum: from.integer('sum'),
      }),
    )
  )
}

/**
 * Returns the earliest expiry time of a record's values. For a tombstone, returns the time at which it can be purged.
 */
function deadlineOf(record: StoreRecord, tombstoneMs: number): number {
  let first: number | undefined
  for (const { value, untilMs } of record.versions) if (value !== undefined) first = Math.min(first ?? untilMs, untilMs)
  return first ?? purgeTime(record, tombstoneMs)
}

/**
 * Returns the time at which a tombstone can be purged: when it is `tombstoneMs` old, or when all the values that it
 * replaced have expired, whichever comes first.
 */
function purgeTime(record: StoreRecord, tombstoneMs: number): number {
  return Math.min(neededUntil(record), latestStamp(record).wallMs + tombstoneMs)
}

function countUnexpired(record: StoreRecord | undefined, nowMs: number): number {
  let count = 0
  if (record !== undefined) for (const { value, untilMs } of record.versions) if (value && untilMs > nowMs) count++
  return count
}

/** Returns the record with its expired values removed. Returns the same object if nothing has expired. */
function withoutExpired(record: EncodedRecord, nowMs: number): EncodedRecord {
  if (!record.versions.some(({ value, untilMs }) => value !== undefined && untilMs <= nowMs)) return record
  const versions = record.versions.map((one) => (one.untilMs <= nowMs ? { ...one, value: undefined } : one))
  return encodeRecord({ ...record, versions })
}

/** Returns the latest expiry time among a record's current and replaced versions. */
function neededUntil({ versions, replacedUntilMs }: StoreRecord): number {
  return Math.max(replacedUntilMs, lastExpiry(versions))
}
