import { ByteReader, ByteWriter, DecodeError, Slab } from 'hearsay-common'
import { crc32 } from '../../../codec/index.ts'
import { invariant } from '../../../core/invariant.ts'
import type { Ballot } from '../../../core/ports.ts'
import type { RecordStorage, StorageWrite } from '../../../core/record-storage.ts'
import { History } from './history.ts'
import { type LinkRecord, readRecord, writeRecord } from './records.ts'
import { MAX_TIME_US } from './change.ts'
import type { Clock } from './entry.ts'
import { ShardCopy } from './shard-copy.ts'
import type { Shard } from './shard.ts'
import type { ShardTable } from './shard-table.ts'
import { SHARD_COUNT } from './shards.ts'
import { TUNING, until, type Work } from './work.ts'

/** The storage key of the record that has the member ids and the history of views. It sorts after the shards' keys. */
const HEAD = 'head'
const CHECKSUM_BYTES = 4
/**
 * The format of a shard's snapshot and its log. A snapshot starts with the byte 0 and this number. Format 1 has neither,
 * and starts with a view number, which is never 0.
 */
const FORMAT = 2
/** How many bytes of records are read in one step. */
const PAGE_BYTES = 64 * 1024
/** The most changes that may wait to be appended to a shard's log. With more, a new snapshot is written instead. */
const MAX_STEPS = 1024
/** A log may exceed its snapshot by the cost of this many records, so that a small shard needs few snapshots too. */
const FREE_RECORDS = 8
/**
 * The most member ids that a stored copy keeps. The limit is needed because each start of a process adds an id, and old
 * ids are cleared only when a view change finishes.
 */
const MAX_IDS = 256
/** The memory of the records on their way to a storage, which copies what it keeps. */
const SLAB = new Slab()

/** A write or a first read, which can be appended to a shard's log. */
type Step = Extract<LinkRecord, { readonly type: 'change' | 'used' }>

/** The records that follow a shard's snapshot. */
interface Log {
  /**
   * The view in which the snapshot was written, or undefined if an earlier process wrote it. The first change in a
   * later view writes a new snapshot instead of extending the log.
   */
  readonly view: Ballot | undefined
  /**
   * The memory that the shard's entries used at the snapshot. Once the shard has shrunk to half of that, a new snapshot
   * is written to free disk space.
   */
  readonly bytes: number
  length: number
  /** How many more bytes the log may grow before a new snapshot replaces it. */
  room: number
}

/** A map's data on a disk. The copy outlives its process, and a later process continues to use it. */
export interface StoredCopy {
  readonly storage: RecordStorage
  /** The id of the copy itself, followed by the ids of the members that have written to the copy. */
  readonly ids: readonly number[]
  readonly history: History
  /** How far the map's clock was ahead of this host's wall clock, in microseconds. */
  readonly clockOffsetUs: number
}

/** The copies of a map in this node's data directory. */
export interface Directory {
  /** Whether the directory has a copy that has been set aside as damaged. */
  readonly hasDamagedCopy: boolean
  /** See `Replica.group`. */
  group(): string
  /**
   * Passes each copy that is not in use to `Replication.adopt()`.
   * @param known - The ids of the copies to skip. The search adds those that it finds empty. It must lock a copy to look
   *   at it, so two members that looked again and again could forever take each other for a process outside the view.
   * @param onDone - Is told whether a process outside the view has a copy open.
   */
  search(known: Set<number>, onDone: (isBusy: boolean) => void): void
  /** Empties and closes a copy that was taken over from an ended process, so that another process can reuse it. */
  release(copy: StoredCopy): void
}

/** The services that a {@link Disk} needs from its map. */
export interface DiskOwner {
  /** The id of this member. */
  readonly id: number
  elapsed(): number
  wallClock(): number
  /** Returns the map's clock, in microseconds. */
  time(): number
  /** Asks for a call of {@link Disk.flush}. */
  wake(): void
  /** Asks for a call of {@link Disk.onTick}. */
  wakeLater(): unknown
  /** Decodes a shard of format 1. */
  readonly readOlder: (snapshot: StoredRecord, log: readonly StoredRecord[]) => ShardCopy
}

/** The rest of a stored record, and the clock from which its TTLs count. */
export interface StoredRecord {
  readonly from: ByteReader
  readonly clock: Clock
}

/**
 * Writes a member's shards to its storage. Each shard has a snapshot. It is followed by a log of later changes, so
 * that the cost of a write does not depend on the shard's size. One batch is written at a time, and the shards that
 * change meanwhile form the next batch. See README.md.
 */
export class Disk {
  readonly directory: Directory
  /** Whether the batch that is on its way has failed, and is being retried, or hangs. */
  hasFailed = false
  /** For how many ticks that batch has been on its way. */
  waitedTicks = 0
  /**
   * The latest view (numbered member list) that all of its members have recorded. No shard is written until this is
   * set, because each snapshot names its view.
   */
  view: Ballot | undefined
  /** Whether the changes that only mark a copy with a view are stored too. See README.md. */
  storesMarks = false
  /** While the disk is parked: the dropped shards that stay on it. See {@link park}. */
  #kept: Set<number> | undefined
  readonly #storage: RecordStorage
  readonly #table: ShardTable
  readonly #owner: DiskOwner
  #ids: readonly number[]
  readonly #adopted: StoredCopy[] = []
  /** The stored copies that are not fully loaded, each with the storage key at which loading continues. */
  readonly #unread = new Map<StoredCopy, string>()
  /** The shards with unwritten changes. The value lists the steps to log, or is undefined if a snapshot is needed. */
  readonly #changed = new Map<number, Step[] | undefined>()
  readonly #logs = new Map<number, Log>()
  #head: Uint8Array | undefined
  #waiting: (() => unknown)[] = []
  #writing: { readonly shards: Set<number>; readonly waiting: (() => unknown)[] } | undefined
  #isUrgent = false
  /** Whether this member's id would survive a crash. It never becomes false again. */
  #hasStoredId = false

  constructor(own: StoredCopy, directory: Directory, table: ShardTable, owner: DiskOwner) {
    this.directory = directory
    this.#storage = own.storage
    this.#table = table
    this.#owner = owner
    this.#ids = [...own.ids.filter((_, i) => i === 0 || i > own.ids.length - MAX_IDS), owner.id]
    this.#unread.set(own, '')
  }

  /** The ids of the copies that this member has open, and of the members that have written them. */
  get ids(): number[] {
    return [...this.#ids, ...this.#adopted.flatMap(({ ids }) => ids)]
  }

  /** Whether this member may be an owner in a view that takes writes: its id is stored, and its disk works. */
  get isWritable(): boolean {
    return this.#hasStoredId && !this.hasFailed
  }

  get isWriting(): boolean {
    return this.#writing !== undefined
  }

  /**
   * Starts or stops keeping the stored history and the dropped shards, as a crash would. A machine that has handed all
   * of its keys over then still has a copy, for a backup or a takeover.
   */
  park(isParked: boolean): void {
    const kept = this.#kept
    this.#kept = isParked && this.view !== undefined ? (kept ?? new Set()) : undefined
    if (this.#kept === undefined) for (const id of kept ?? []) this.onChange(id)
  }

  /** Call it when all members have recorded a view. */
  enter(view: Ballot): void {
    if (this.#kept !== undefined) return
    invariant(view.number > (this.view?.number ?? 0), 'the views of a disk follow each other')
    invariant(this.#unread.size === 0, 'a stored shard is loaded before a snapshot can replace it')
    this.view = view
    this.#schedule(false)
  }

  adopt(copy: StoredCopy): void {
    this.#adopted.push(copy)
    this.#unread.set(copy, '')
  }

  /**
   * Empties the copies that this member has taken over from ended processes. Call it only at the end of a view change,
   * when the shards' holders have stored the content of those copies.
   */
  release(history: History): void {
    invariant(this.#unread.size === 0, 'a copy is emptied only after it has been loaded')
    this.#ids = this.#ids.filter((id, i) => i === 0 || history.has(id))
    for (const copy of this.#adopted.splice(0)) this.directory.release(copy)
  }

  /**
   * Reads the stored shards, and passes each one that is not obsolete to `restore`. That callback returns whether it
   * has changed the shard in memory.
   */
  *load(history: History, restore: (id: number, copy: ShardCopy) => boolean): Work {
    for (const [stored, start] of this.#unread) {
      const isOwn = stored.storage === this.#storage
      const isObsolete = history.obsoleteIn(stored.ids)
      for (const page of pagesOf(stored.storage, start)) {
        for (const { id, records } of page) {
          const [snapshot, ...log] = records.map((record) => new ByteReader(record.subarray(CHECKSUM_BYTES)))
          const from = snapshot as ByteReader
          const hasFormat = records[0]?.[CHECKSUM_BYTES] === 0
          if (hasFormat) readFormat(from)
          const isDropped = isObsolete(id, { number: from.integer('a view number'), digest: from.integer('a digest') })
          const isRestored = !isDropped && restore(id, this.#readShard(hasFormat, from, log))
          if (isOwn && log.length > 0) this.#logs.set(id, { view: undefined, bytes: 0, length: log.length, room: 0 })
          if (isOwn ? isDropped : isRestored) this.onChange(id)
          this.#unread.set(stored, keyOf(id + 1))
        }
        yield TUNING.stepCost / 8
      }
      this.#unread.delete(stored)
    }
  }

  /**
   * Schedules a shard to be written. Call it when the shard has changed, or has been dropped. With `isLazy`, the change
   * waits for the next batch or tick.
   * @param step - The change. Without it, the shard is written as a whole.
   */
  onChange(id: number, isLazy = false, step?: Step): void {
    const steps = this.#changed.has(id) ? this.#changed.get(id) : this.#logs.has(id) ? [] : undefined
    this.#changed.set(id, step && steps && steps.push(step) <= MAX_STEPS ? steps : undefined)
    this.#schedule(isLazy)
  }

  /** Like {@link onChange}, for an owner's write. */
  onWrite(record: Extract<Step, { readonly type: 'change' }>, isLazy: boolean): void {
    if (this.storesMarks || record.change.kind !== 'mark') this.onChange(record.shard, isLazy, record)
  }

  /** Returns whether a stored copy that has not been loaded has shards from outside a history. */
  hasStranger(history: History): boolean {
    const isStranger = ({ history: stored, ids, storage }: StoredCopy): boolean =>
      history.isStrangerTo(stored, ids) && pagesOf(storage, '').next().done === false
    return [...this.#unread.keys()].some(isStranger)
  }

  /** Returns whether a shard has changes that would not survive a crash. */
  isBehind(id: number): boolean {
    return this.#changed.has(id) || this.#writing?.shards.has(id) === true
  }

  /** Calls `onStored` once all changes so far would survive a crash. */
  afterStored(onStored: () => unknown, isLazy = false): void {
    if (this.#changed.size > 0 || this.#head !== undefined) {
      this.#waiting.push(onStored)
      this.#schedule(isLazy)
    } else if (this.#writing === undefined) onStored()
    else this.#writing.waiting.push(onStored)
  }

  /**
   * Stores the history, after all changes so far. Returns whether that has succeeded.
   * @param mayFail - Whether to stop waiting if the disk fails.
   */
  *record(history: History, mayFail = true): Work<boolean> {
    if (this.#kept !== undefined) return false
    let isStored = false
    this.#head = encode((into) => {
      for (const number of [this.#ids.length, ...this.#ids]) into.integer(number)
      into.double(this.#owner.time() - 1000 * this.#owner.wallClock())
      history.write(into)
    })
    this.afterStored(() => {
      isStored = true
      this.#hasStoredId = true
    })
    yield* until(() => isStored || (mayFail && this.hasFailed))
    return isStored
  }

  onTick(): void {
    this.waitedTicks += Number(this.isWriting)
    this.#isUrgent ||= this.#changed.size > 0
  }

  flush(): void {
    if (this.#isUrgent && this.#writing === undefined) this.#write(TUNING.diskBatchBytes)
  }

  /** Writes the remaining changes to the disk. No member has been told yet that those changes are stored. */
  close(): void {
    this.#write(Number.POSITIVE_INFINITY)
  }

  #schedule(isLazy: boolean): void {
    this.#isUrgent ||= !isLazy
    if (isLazy) this.#owner.wakeLater()
    else this.#owner.wake()
  }

  #write(maxBytes: number): void {
    const { view } = this
    const batch: StorageWrite[] = []
    const shards = new Set<number>()
    let bytes = 0
    for (const [id, steps] of this.#changed) {
      if (view === undefined || bytes >= maxBytes) break
      this.#changed.delete(id)
      if (this.#table.get(id) === undefined && this.#kept?.add(id)) continue
      for (const write of (steps && this.#append(id, steps)) ?? this.#snapshot(id, view)) {
        batch.push(write)
        bytes += TUNING.diskRecordBytes + (write[1]?.length ?? 0)
      }
      shards.add(id)
    }
    this.#isUrgent = view !== undefined && this.#changed.size > 0
    if (!this.#isUrgent && this.#head !== undefined) batch.push([HEAD, this.#head])
    const writing = { shards, waiting: this.#isUrgent ? [] : this.#waiting.splice(0) }
    if (!this.#isUrgent) this.#head = undefined
    if (batch.length + writing.waiting.length === 0) return
    this.#writing = writing
    this.#storage.write(batch, () => {
      this.#writing = undefined
      this.hasFailed = false
      this.waitedTicks = 0
      for (const onStored of writing.waiting) onStored()
      this.#owner.wake()
    })
  }

  /**
   * Returns the write that appends `steps` to a shard's log, or undefined if the shard needs a new snapshot instead.
   */
  #append(id: number, steps: readonly Step[]): StorageWrite[] | undefined {
    const log = this.#logs.get(id)
    if (log === undefined || log.view !== this.view || 2 * (this.#table.get(id)?.bytes ?? 0) < log.bytes)
      return undefined
    const record = encode((into) => {
      into.double(this.#owner.wallClock())
      for (const step of steps) writeRecord(into, step, this.#owner.elapsed())
    })
    log.room -= TUNING.diskRecordBytes + record.length
    return log.room < 0 ? undefined : [[keyOf(id, ++log.length), record]]
  }

  /** Returns the writes that replace a shard's snapshot, and delete its log. */
  #snapshot(id: number, view: Ballot): StorageWrite[] {
    const shard = this.#table.get(id)
    const record = shard && encode((into) => this.#writeShard(into, shard, view))
    const { length = 0 } = this.#logs.get(id) ?? {}
    if (record && record.length > TUNING.diskRecordBytes)
      this.#logs.set(id, {
        view,
        bytes: shard.bytes,
        length: 0,
        room: record.length + FREE_RECORDS * TUNING.diskRecordBytes,
      })
    else this.#logs.delete(id)
    return [[keyOf(id), record], ...Array.from({ length }, (_, i): StorageWrite => [keyOf(id, i + 1), undefined])]
  }

  /**
   * Encodes a shard's snapshot. The snapshot includes the writes that have not committed yet, so that the owner can
   * store them while the backups do.
   */
  #writeShard(into: ByteWriter, { copy, pending }: Shard, { number, digest }: Ballot): void {
    const changes = pending?.map(({ change }) => change)
    const latest = changes ? copy.with(changes) : copy
    for (const field of [0, FORMAT, number, digest]) into.integer(field)
    into.double(this.#owner.wallClock())
    latest.write(into, this.#owner.elapsed())
  }

  #readShard(hasFormat: boolean, snapshot: ByteReader, log: readonly ByteReader[]): ShardCopy {
    const first = { from: snapshot, clock: this.#readClock(snapshot) }
    const rest = log.map((from) => ({ from, clock: this.#readClock(from) }))
    if (!hasFormat) return this.#owner.readOlder(first, rest)
    const copy = ShardCopy.read(first.from, first.clock)
    for (const { from, clock } of rest) {
      while (!from.isAtEnd) {
        const step = readRecord(from, clock)
        if (step.type === 'change') copy.apply(step.change)
        if (step.type === 'used') copy.markUsed(step.key)
      }
    }
    return copy
  }

  /** Reads the wall-clock time at which a record was written, and returns a clock that counts its TTLs from then. */
  #readClock(from: ByteReader): Clock {
    const ageMs = Math.max(0, this.#owner.wallClock() - from.double('a time'))
    return { now: this.#owner.elapsed() - ageMs, maxVersion: 2 * MAX_TIME_US, maxView: Number.MAX_SAFE_INTEGER }
  }
}

/** Checks all records of a storage, and reads its history. @throws {DecodeError} If it is damaged. */
export function* readCopy(storage: RecordStorage, id: number): Work<StoredCopy> {
  const head = storage.get(HEAD)
  for (const page of pagesOf(storage, '')) {
    for (const { records } of page) records.forEach(verify)
    yield page.length
  }
  if (head === undefined) return { storage, ids: [id], clockOffsetUs: 0, history: new History() }
  const from = verify(head)
  const ids = Array.from({ length: from.count('ids') }, () => from.integer('an id'))
  const clockOffsetUs = from.double('a clock')
  return { storage, ids: [id, ...ids.slice(1)], clockOffsetUs, history: History.read(from, Number.MAX_SAFE_INTEGER) }
}

/**
 * Returns the key of a shard's snapshot, or of a record in its log. The keys sort in the order in which they are read.
 */
function keyOf(id: number, position = 0): string {
  const key = String(id).padStart(String(SHARD_COUNT).length, '0')
  return position === 0 ? key : `${key}/${String(position).padStart(8, '0')}`
}

/** Yields the shards, each with its snapshot and its log. The storage may change between two pages. */
function* pagesOf(storage: RecordStorage, start: string): Generator<{ id: number; records: Uint8Array[] }[]> {
  for (let from = start; ; ) {
    const page: { id: number; records: Uint8Array[] }[] = []
    let bytes = 0
    for (const [key, record] of storage.entries(from, HEAD)) {
      const id = Number.parseInt(key, 10)
      const last = page.at(-1)
      if (key >= HEAD || (id !== last?.id && bytes >= PAGE_BYTES)) break
      if (id !== last?.id && key !== keyOf(id)) throw new DecodeError(`the record ${key} belongs to no shard`, 0)
      if (id === last?.id) last.records.push(record)
      else page.push({ id, records: [record] })
      bytes += record.length
    }
    if (page.length === 0) return
    from = keyOf((page.at(-1)?.id as number) + 1)
    yield page
  }
}

function readFormat(from: ByteReader): void {
  from.byte('the start of a snapshot')
  from.integer('a format', FORMAT, FORMAT)
}

function encode(write: (into: ByteWriter) => void): Uint8Array {
  const into = new ByteWriter(SLAB)
  for (let i = 0; i < CHECKSUM_BYTES; i++) into.byte(0)
  write(into)
  const record = into.toBytes()
  const checksum = crc32(record, CHECKSUM_BYTES)
  for (let i = 0; i < CHECKSUM_BYTES; i++) record[i] = checksum >>> (24 - 8 * i) // big-endian
  return record
}

function verify(record: Uint8Array): ByteReader {
  const body = record.subarray(CHECKSUM_BYTES)
  const from = new ByteReader(body)
  const isIntact = body.length > 0 && new DataView(record.buffer, record.byteOffset).getUint32(0) === crc32(body)
  return isIntact ? from : from.fail('a record has a wrong checksum')
}
