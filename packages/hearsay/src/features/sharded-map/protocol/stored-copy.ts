/** Reads a stored copy: first its head and an index of its log, and later one shard at a time. */
import { ByteReader, DecodeError } from 'hearsay-common'
import type { Ballot } from '../../../core/ports.ts'
import type { RecordStorage, StorageWrite } from '../../../core/record-storage.ts'
import { MAX_TIME_US } from './change.ts'
import type { LogState, Snapshot } from './disk-log.ts'
import {
  type Clocks,
  encodeRecord,
  type Item,
  PAGE_BYTES,
  pagesOf,
  ROW_BYTES,
  ROW_KEYS,
  RowReader,
  verifyRecord,
} from './disk-rows.ts'
import type { Clock } from './entry.ts'
import { History } from './history.ts'
import { readRecord } from './records.ts'
import { ShardCopy } from './shard-copy.ts'
import { SHARD_COUNT } from './shards.ts'
import { TUNING, type Work } from './work.ts'

/** The storage key of the record that has the member ids and the history of views. It sorts after all other keys. */
const HEAD = 'head'
/** How many bytes of rows are kept while shards are loaded. Any other row is read again for each of its items. */
const MAX_CACHED_BYTES = 32 * 1024 * 1024
/** The cost of loading a byte, and what an item costs besides its bytes. A turn of the event loop loads 8 pages. */
const LOAD_COST = { perByte: TUNING.stepCost / 8 / PAGE_BYTES, itemBytes: 64 } as const

/** A map's data on a disk. The copy outlives its process, and a later process continues to use it. */
export interface StoredCopy {
  readonly storage: RecordStorage
  /** The id of the copy itself, followed by the ids of the members that have written to the copy. */
  readonly ids: readonly number[]
  readonly history: History
  /** How far the map's clock was ahead of this host's wall clock, in microseconds. */
  readonly clockOffsetUs: number
  readonly log: LogState
  /**
   * The shards that are stored in format 1 or 2, each with the number of its records. Such a shard has keys of its own,
   * for a snapshot and for each batch of later steps. It moves to the log when it is next written.
   */
  readonly olderShards: ReadonlyMap<number, number>
  /**
   * The shards that have not been loaded. Each has the positions of its snapshot and its later steps in the log, or none
   * if it has an older format. A position is the row's number times `ROW_BYTES`, plus the item's offset.
   */
  readonly unloaded: Map<number, readonly number[]>
}

/** The rest of a stored record, and the clock from which its TTLs count. */
export interface StoredRecord {
  readonly from: ByteReader
  readonly clock: Clock
}

/** What a {@link ShardLoader} needs from its map. */
export interface LoaderOwner extends Clocks {
  /** Decodes a shard of format 1. */
  readonly readOlder: (snapshot: StoredRecord, log: readonly StoredRecord[]) => ShardCopy
}

/** Checks all records of a storage, and reads its history. @throws {DecodeError} If it is damaged. */
export function* readCopy(storage: RecordStorage, id: number): Work<StoredCopy> {
  const olderShards = yield* indexOlderShards(storage)
  const unloaded = new Map<number, number[]>(olderShards.keys().map((shard) => [shard, []]))
  const log = yield* indexLog(storage, unloaded)
  const content = { storage, log, olderShards, unloaded }
  const head = storage.get(HEAD)
  if (head === undefined) return { ...content, ids: [id], clockOffsetUs: 0, history: new History() }
  const from = verifyRecord(head)
  const ids = Array.from({ length: from.count('ids') }, () => from.integer('an id'))
  const clockOffsetUs = from.double('a clock')
  return { ...content, ids: [id, ...ids.slice(1)], clockOffsetUs, history: History.read(from, Number.MAX_SAFE_INTEGER) }
}

/** Returns the write that replaces a copy's head. */
export function writeHead({
  ids,
  clockOffsetUs,
  history,
}: Pick<StoredCopy, 'ids' | 'clockOffsetUs' | 'history'>): StorageWrite {
  const record = encodeRecord((into) => {
    for (const number of [ids.length, ...ids]) into.integer(number)
    into.double(clockOffsetUs)
    history.write(into)
  })
  return [HEAD, record]
}

/** Returns the keys of a shard that has `count` records in an older format. */
export function olderKeys(shard: number, count: number): string[] {
  return Array.from({ length: count }, (_, position) => olderKey(shard, position))
}

/** Decodes the shards of a stored copy. */
export class ShardLoader {
  readonly #stored: StoredCopy
  readonly #owner: LoaderOwner
  readonly #rows = new Map<number, Uint8Array>()
  #cachedBytes = 0
  /** How much has been read since the last yield. */
  #stepBytes = 0

  constructor(stored: StoredCopy, owner: LoaderOwner) {
    this.#stored = stored
    this.#owner = owner
  }

  /** Returns a shard that has not been loaded yet, or undefined if the view in which it was stored is obsolete. */
  *read(shard: number, isObsolete: (storedIn: Ballot) => boolean): Work<ShardCopy | undefined> {
    const snapshot = this.#stored.log.snapshots.get(shard)
    if (this.#stepBytes >= PAGE_BYTES) yield this.#takeCost()
    if (snapshot === undefined) return this.#readOlder(shard, isObsolete)
    if (isObsolete(snapshot.view)) return undefined
    const clockAt = this.#clocks()
    let copy: ShardCopy | undefined
    for (const position of this.#stored.unloaded.get(shard) ?? []) {
      if (this.#stepBytes >= PAGE_BYTES) yield this.#takeCost()
      const { body, writtenAt } = this.#itemAt(position)
      const from = new ByteReader(body)
      if (copy === undefined) {
        readView(from)
        copy = ShardCopy.read(from, clockAt(writtenAt))
      } else applySteps(copy, { from, clock: clockAt(writtenAt) })
    }
    return copy
  }

  /** A snapshot of format 2 starts with the bytes 0 and 2. One of format 1 starts with a view number, which is not 0. */
  #readOlder(shard: number, isObsolete: (storedIn: Ballot) => boolean): ShardCopy | undefined {
    const { storage, olderShards } = this.#stored
    const [first, ...rest] = olderKeys(shard, olderShards.get(shard) ?? 0).map((key) => {
      const record = storage.get(key) as Uint8Array
      this.#stepBytes += LOAD_COST.itemBytes + record.length
      return verifyRecord(record)
    }) as [ByteReader, ...ByteReader[]]
    const number = first.integer('a view number')
    const isFormat1 = number > 0
    if (!isFormat1) first.integer('a format', 2, 2)
    if (isObsolete(isFormat1 ? { number, digest: first.integer('a digest') } : readView(first))) return undefined
    const clockAt = this.#clocks()
    const withClock = (from: ByteReader): StoredRecord => ({ from, clock: clockAt(from.double('a time')) })
    const snapshot = withClock(first)
    if (isFormat1) return this.#owner.readOlder(snapshot, rest.map(withClock))
    const copy = ShardCopy.read(snapshot.from, snapshot.clock)
    for (const from of rest) applySteps(copy, withClock(from))
    return copy
  }

  #itemAt(position: number): Item {
    const number = Math.floor(position / ROW_BYTES)
    let row = this.#rows.get(number)
    if (row === undefined) {
      row = this.#stored.storage.get(ROW_KEYS.keyOf(number)) as Uint8Array
      if (row.length <= ROW_BYTES && this.#cachedBytes < MAX_CACHED_BYTES) {
        this.#rows.set(number, row)
        this.#cachedBytes += 4 * LOAD_COST.itemBytes + row.length
      }
    }
    const item = new RowReader(row, position % ROW_BYTES).next()
    this.#stepBytes += LOAD_COST.itemBytes + item.body.length
    return item
  }

  /** Returns a function from the wall-clock time of a record to a clock that counts the record's TTLs from then. */
  #clocks(): (writtenAt: number) => Clock {
    const elapsed = this.#owner.elapsed()
    const wallClock = this.#owner.wallClock()
    return (writtenAt) => ({
      now: elapsed - Math.max(0, wallClock - writtenAt),
      maxVersion: 2 * MAX_TIME_US,
      maxView: Number.MAX_SAFE_INTEGER,
    })
  }

  #takeCost(): number {
    const cost = LOAD_COST.perByte * this.#stepBytes
    this.#stepBytes = 0
    return cost
  }
}

/** Verifies the rows of the log, and adds the positions of each shard's items to `positions`. @throws {DecodeError} */
function* indexLog(storage: RecordStorage, positions: Map<number, number[]>): Work<LogState> {
  const snapshots = new Map<number, Snapshot>()
  let firstRow: number | undefined
  let nextRow = 0
  let start = 0
  let garbageBytes = 0
  let garbageSince = Number.POSITIVE_INFINITY
  for (const page of pagesOf(storage, ROW_KEYS)) {
    for (const [key, record] of page) {
      const row = ROW_KEYS.rowOf(key)
      if (row === undefined || (firstRow !== undefined && row !== nextRow)) throw missingRow(nextRow)
      firstRow ??= row
      nextRow = row + 1
      verifyRecord(record, row)
      for (const reader = new RowReader(record); !reader.isAtEnd; ) {
        const position = row * ROW_BYTES + reader.offset
        const { kind, shard, writtenAt, body } = reader.next()
        if (kind === 'start') {
          start = new ByteReader(body).integer('a row')
          continue
        }
        const garbage = kind === 'step' ? body.length : (snapshots.get(shard)?.bytes ?? 0)
        garbageBytes += garbage
        if (garbage > 0) garbageSince = Math.min(garbageSince, writtenAt)
        // A step has no snapshot before it if a compaction has removed that. A later item then replaces the step.
        if (kind === 'step') positions.get(shard)?.push(position)
        else for (const index of [snapshots, positions]) index.delete(shard)
        if (kind !== 'snapshot') continue
        snapshots.set(shard, { row, bytes: body.length, view: readView(new ByteReader(body)) })
        positions.set(shard, [position])
      }
    }
    yield page.length
  }
  if ((firstRow ?? 0) !== start) throw missingRow(start)
  return { firstRow: start, nextRow, snapshots, garbageBytes, garbageSince }
}

/** Verifies the records of formats 1 and 2, and counts those of each shard. @throws {DecodeError} */
function* indexOlderShards(storage: RecordStorage): Work<Map<number, number>> {
  const counts = new Map<number, number>()
  for (const page of pagesOf(storage, { from: '', to: ROW_KEYS.from })) {
    for (const [key, record] of page) {
      const shard = Number.parseInt(key, 10)
      const count = counts.get(shard) ?? 0
      if (key !== olderKey(shard, count)) throw new DecodeError(`the record ${key} belongs to no shard`, 0)
      verifyRecord(record)
      counts.set(shard, count + 1)
    }
    yield page.length
  }
  return counts
}

function olderKey(shard: number, position: number): string {
  const key = String(shard).padStart(String(SHARD_COUNT).length, '0')
  return position === 0 ? key : `${key}/${String(position).padStart(8, '0')}`
}

function readView(from: ByteReader): Ballot {
  return { number: from.integer('a view number'), digest: from.integer('a digest') }
}

function applySteps(copy: ShardCopy, { from, clock }: StoredRecord): void {
  while (!from.isAtEnd) {
    const step = readRecord(from, clock)
    if (step.type === 'change') copy.apply(step.change)
    if (step.type === 'used') copy.markUsed(step.key)
  }
}

function missingRow(number: number): DecodeError {
  return new DecodeError(`row ${number} of the log is missing`, 0)
}
