import { invariant } from '../../../core/invariant.ts'
import type { Ballot } from '../../../core/ports.ts'
import type { StorageWrite } from '../../../core/record-storage.ts'
import { DiskLog, type Step } from './disk-log.ts'
import { GroupCommit } from './group-commit.ts'
import type { History } from './history.ts'
import type { ShardCopy } from './shard-copy.ts'
import type { ShardTable } from './shard-table.ts'
import { type LoaderOwner, olderKeys, ShardLoader, type StoredCopy, writeHead } from './stored-copy.ts'
import { TUNING, until, type Work } from './work.ts'

/**
 * The most member ids that a stored copy keeps. The limit is needed because each start of a process adds an id, and old
 * ids are cleared only when a view change finishes.
 */
const MAX_IDS = 256
/**
 * Multiples of `TUNING.diskBatchBytes`. Once the waiting steps exceed `steps`, as behind a full disk, further changes only
 * mark their shards. A batch takes `compaction` of a compaction's snapshots, or else twice the size of its changes.
 */
const BATCH_SHARES = { steps: 8, compaction: 1 / 8 } as const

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
export interface DiskOwner extends LoaderOwner {
  /** The id of this member. */
  readonly id: number
  /** Returns the map's clock, in microseconds. */
  time(): number
  /** Asks for a call of {@link Disk.flush}. */
  wake(): void
  /** Asks for a call of {@link Disk.onTick}. */
  wakeLater(): unknown
  /** Asks for a call of {@link Disk.flush} after a delay, unless an earlier such request is still open. */
  wakeAfter(delayMs: number): void
  /** The same, for a few milliseconds, and whatever other request is open. */
  wakeShortly(delayMs: number): void
}

/**
 * Writes a member's shards to its stored copy. A change is appended to the copy's log as a step, so that its cost does
 * not depend on the shard's size. One batch is written at a time, and the changes that arrive meanwhile form the next
 * batch. See README.md.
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
  readonly #storage: StoredCopy['storage']
  readonly #log: DiskLog
  /** See `StoredCopy.olderShards`. */
  readonly #olderShards: Map<number, number>
  readonly #table: ShardTable
  readonly #owner: DiskOwner
  #ids: readonly number[]
  readonly #adopted: StoredCopy[] = []
  /** The stored copies that are not fully loaded. */
  readonly #unread = new Set<StoredCopy>()
  /**
   * The shards whose next change can be a step: this process has written a snapshot in the current view, and every
   * change since then.
   */
  readonly #extensible = new Set<number>()
  /** The shards that wait for a snapshot, or for their removal. */
  readonly #outdated = new Set<number>()
  /** The shards that have changes in the log's next batch. */
  #batched = new Set<number>()
  #head: StorageWrite | undefined
  #waiting: (() => unknown)[] = []
  #writing: { readonly shards: Set<number>; readonly waiting: (() => unknown)[] } | undefined
  readonly #groupCommit = new GroupCommit()
  #isUrgent = false
  /** Whether this member's id would survive a crash. It never becomes false again. */
  #hasStoredId = false

  constructor(own: StoredCopy, directory: Directory, table: ShardTable, owner: DiskOwner) {
    this.directory = directory
    this.#storage = own.storage
    this.#log = new DiskLog(own.log, owner)
    this.#olderShards = new Map(own.olderShards)
    this.#table = table
    this.#owner = owner
    this.#ids = [...own.ids.filter((_, i) => i === 0 || i > own.ids.length - MAX_IDS), owner.id]
    this.#unread.add(own)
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
    this.#extensible.clear()
    this.#schedule(false)
  }

  adopt(copy: StoredCopy): void {
    this.#adopted.push(copy)
    this.#unread.add(copy)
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
    for (const stored of this.#unread) {
      const isOwn = stored.storage === this.#storage
      const isObsolete = history.obsoleteIn(stored.ids)
      const loader = new ShardLoader(stored, this.#owner)
      for (const id of stored.unloaded.keys()) {
        const copy = yield* loader.read(id, (storedIn) => isObsolete(id, storedIn))
        const isRestored = copy !== undefined && restore(id, copy)
        if (isOwn ? copy === undefined : isRestored) this.onChange(id)
        stored.unloaded.delete(id)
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
    const hasRoom = this.#log.batchBytes < BATCH_SHARES.steps * TUNING.diskBatchBytes
    if (step !== undefined && hasRoom && this.#extensible.has(id)) {
      this.#log.appendStep(step)
      this.#batched.add(id)
    } else {
      this.#extensible.delete(id)
      this.#outdated.add(id)
    }
    this.#schedule(isLazy)
  }

  /** Like {@link onChange}, for an owner's write. */
  onWrite(record: Extract<Step, { readonly type: 'change' }>, isLazy: boolean): void {
    if (this.storesMarks || record.change.kind !== 'mark') this.onChange(record.shard, isLazy, record)
  }

  /** Returns whether a stored copy that has not been loaded has shards from outside a history. */
  hasStranger(history: History): boolean {
    const isStranger = ({ history: stored, ids, log, olderShards }: StoredCopy): boolean =>
      history.isStrangerTo(stored, ids) && log.snapshots.size + olderShards.size > 0
    return this.#unread.values().some(isStranger)
  }

  /** Returns whether a shard has changes that would not survive a crash. */
  isBehind(id: number): boolean {
    return this.#batched.has(id) || this.#outdated.has(id) || this.#writing?.shards.has(id) === true
  }

  /** Calls `onStored` once all changes so far would survive a crash. */
  afterStored(onStored: () => unknown, isLazy = false): void {
    if (this.#changedShards() > 0 || this.#head !== undefined) {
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
    const clockOffsetUs = this.#owner.time() - 1000 * this.#owner.wallClock()
    this.#head = writeHead({ ids: this.#ids, clockOffsetUs, history })
    this.afterStored(() => {
      isStored = true
      this.#hasStoredId = true
    })
    yield* until(() => isStored || (mayFail && this.hasFailed))
    return isStored
  }

  onTick(): void {
    this.waitedTicks += Number(this.isWriting)
    this.#isUrgent ||= this.#changedShards() > 0
  }

  flush(): void {
    if (this.#writing !== undefined) return
    const delayMs = this.#isUrgent ? this.#groupCommit.delayFor(this.#changedShards(), this.#owner.elapsed()) : 0
    if (delayMs > 0) return this.#owner.wakeShortly(delayMs)
    const mayCompact = this.#mayCompact
    if (mayCompact) this.#planCompaction()
    const isCompacting = mayCompact && this.#log.isCompacting
    if (this.#isUrgent || isCompacting) this.#write(TUNING.diskBatchBytes, isCompacting)
  }

  /** Writes the remaining changes to the disk. No member has been told yet that those changes are stored. */
  close(): void {
    this.#write(Number.POSITIVE_INFINITY, false)
  }

  #changedShards(): number {
    return this.#batched.size + this.#outdated.size
  }

  /** A compaction takes the shards from memory, which lacks them before they are loaded, and once they are parked. */
  get #mayCompact(): boolean {
    return this.view !== undefined && (this.#kept?.size ?? 0) === 0
  }

  #schedule(isLazy: boolean): void {
    this.#isUrgent ||= !isLazy
    if (isLazy) this.#owner.wakeLater()
    else this.#owner.wake()
  }

  #planCompaction(): void {
    const log = this.#log
    const now = this.#owner.elapsed()
    log.compactIfDue(this.#table.bytes, now)
    const delayMs = Math.ceil(log.compactionDeadline - now)
    if (delayMs > 0 && delayMs < Number.POSITIVE_INFINITY) this.#owner.wakeAfter(delayMs)
  }

  #write(maxBytes: number, isCompacting: boolean): void {
    const { view } = this
    const log = this.#log
    const batch: StorageWrite[] = []
    const limit = log.batchBytes + maxBytes
    for (const id of this.#outdated) {
      if (view === undefined || log.batchBytes >= limit) break
      this.#writeChanged(id, view, batch)
    }
    if (isCompacting) this.#compact()
    log.takeBatch(batch)
    this.#isUrgent = view !== undefined && this.#outdated.size > 0
    if (!this.#isUrgent && this.#head !== undefined) batch.push(this.#head)
    const writing = { shards: this.#batched, waiting: this.#isUrgent ? [] : this.#waiting.splice(0) }
    this.#batched = new Set()
    if (!this.#isUrgent) this.#head = undefined
    if (batch.length + writing.waiting.length === 0) return
    this.#writing = writing
    this.#groupCommit.onBegun(writing.shards.size, this.#owner.elapsed())
    this.#storage.write(batch, () => {
      this.#writing = undefined
      this.hasFailed = false
      this.waitedTicks = 0
      this.#groupCommit.onStored(!this.#isUrgent, this.#owner.elapsed())
      for (const onStored of writing.waiting) onStored()
      this.#owner.wake()
    })
  }

  /** Writes an outdated shard as a whole, and adds the removal of its records of an older format to `batch`. */
  #writeChanged(id: number, view: Ballot, batch: StorageWrite[]): void {
    this.#outdated.delete(id)
    if (!this.#writeShard(id, view)) return
    if (this.#table.get(id) !== undefined) this.#extensible.add(id)
    this.#batched.add(id)
    for (const key of olderKeys(id, this.#olderShards.get(id) ?? 0)) batch.push([key, undefined])
    this.#olderShards.delete(id)
  }

  /**
   * Adds a part of the running compaction to the batch. A new snapshot names the same view as the one that it replaces.
   * With a later view, a shard that is about to be dropped would not count as obsolete after a crash.
   */
  #compact(): void {
    const log = this.#log
    const limit = log.batchBytes + Math.max(BATCH_SHARES.compaction * TUNING.diskBatchBytes, 2 * log.batchBytes)
    for (const [id, { view }] of log.uncompacted()) {
      if (log.batchBytes >= limit || !this.#mayCompact) break
      if (this.#outdated.has(id)) this.#writeChanged(id, this.view as Ballot, [])
      else this.#writeShard(id, view)
    }
  }

  /**
   * Appends a shard's snapshot, or its removal. The snapshot includes the writes that have not committed yet, so that the
   * owner can store them while the backups do. Returns false if the shard has been dropped, but stays on a parked disk.
   */
  #writeShard(id: number, view: Ballot): boolean {
    const shard = this.#table.get(id)
    if (shard === undefined && this.#kept !== undefined) {
      this.#kept.add(id)
      return false
    }
    const changes = shard?.pending?.map(({ change }) => change)
    if (shard === undefined) this.#log.appendDrop(id)
    else this.#log.appendSnapshot(id, changes ? shard.copy.with(changes) : shard.copy, view)
    return true
  }
}
