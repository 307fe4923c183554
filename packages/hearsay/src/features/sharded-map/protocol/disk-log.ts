import { ByteWriter } from 'hearsay-common'
import type { Ballot } from '../../../core/ports.ts'
import type { StorageWrite } from '../../../core/record-storage.ts'
import { type Clocks, ROW_KEYS, RowWriter } from './disk-rows.ts'
import { type LinkRecord, writeRecord } from './records.ts'
import type { ShardCopy } from './shard-copy.ts'
import { TUNING } from './work.ts'

/** A compaction starts at the latest this long after an item has become garbage, so that deleted values leave the log. */
const MAX_GARBAGE_AGE_MS = 3_600_000
/** A batch removes at most this many rows more than it adds. */
const MAX_REMOVED_ROWS = 1024
const MAX_SCRATCH_BYTES = 64 * 1024
const EMPTY = new Uint8Array(0)

/** Holds the body of an item until the item is appended. */
let scratch = new ByteWriter()

/** A write or a first read. */
export type Step = Extract<LinkRecord, { readonly type: 'change' | 'used' }>

/** A shard's latest snapshot in a log. */
export interface Snapshot {
  readonly row: number
  readonly bytes: number
  /** The view in which the shard was last changed. */
  readonly view: Ballot
}

/** What a process finds in a log that it opens. */
export interface LogState {
  readonly firstRow: number
  readonly nextRow: number
  /** By shard, in the order of their rows. */
  readonly snapshots: ReadonlyMap<number, Snapshot>
  /** The size of the steps and of the replaced snapshots. */
  readonly garbageBytes: number
  /** The wall-clock time of the first item that has made garbage, or Infinity. */
  readonly garbageSince: number
}

/**
 * The log of a member's own stored copy. Snapshots and steps are appended at its end. A compaction appends a new
 * snapshot of each shard, the oldest first, and removes the rows behind them (Rosenblum and Ousterhout, "The Design and
 * Implementation of a Log-Structured File System", 1992).
 */
export class DiskLog {
  readonly #clocks: Clocks
  readonly #rows: RowWriter
  readonly #snapshots: Map<number, Snapshot>
  #firstRow: number
  /** The latest compaction removes the rows before this one. */
  #compactedRow = 0
  /** The garbage that the latest compaction does not remove, and the time of its oldest part. */
  #garbageBytes: number
  #garbageSince: number
  /** The most memory that the member's entries have used since the latest compaction began. */
  #peakMemory = 0

  constructor(state: LogState, clocks: Clocks) {
    this.#clocks = clocks
    this.#rows = new RowWriter(state.nextRow, clocks)
    this.#snapshots = new Map(state.snapshots)
    this.#firstRow = state.firstRow
    this.#garbageBytes = state.garbageBytes
    const ageMs = Math.max(0, clocks.wallClock() - state.garbageSince)
    this.#garbageSince = state.garbageBytes > 0 ? clocks.elapsed() - ageMs : Number.POSITIVE_INFINITY
  }

  /** The size of the items that wait for the next batch, in bytes. */
  get batchBytes(): number {
    return this.#rows.length
  }

  get isCompacting(): boolean {
    return this.#firstRow < this.#compactedRow
  }

  /** When the age of the garbage calls for a compaction, on the clock `elapsed`. It is Infinity without garbage. */
  get compactionDeadline(): number {
    return this.#garbageSince + MAX_GARBAGE_AGE_MS
  }

  /** Appends a step. The log must have a snapshot of its shard, and all changes since then. */
  appendStep(step: Step): void {
    const now = this.#clocks.elapsed()
    writeRecord(scratch.clear(), step, now)
    const body = takeScratch()
    this.#rows.append('step', step.shard, body, now)
    this.#addGarbage(body.length, now)
  }

  appendSnapshot(shard: number, copy: ShardCopy, view: Ballot): void {
    const now = this.#clocks.elapsed()
    scratch.clear()
    scratch.integer(view.number)
    scratch.integer(view.digest)
    copy.write(scratch, now)
    const body = takeScratch()
    this.#forget(shard, now)
    this.#snapshots.set(shard, { row: this.#rows.append('snapshot', shard, body, now), bytes: body.length, view })
  }

  appendDrop(shard: number): void {
    if (!this.#snapshots.has(shard)) return
    const now = this.#clocks.elapsed()
    this.#forget(shard, now)
    this.#rows.append('drop', shard, EMPTY, now)
  }

  /**
   * Begins a compaction if the garbage outweighs the entries' memory, or is too old. Like the work of a compaction, that
   * memory grows with the number of entries as well as their size.
   * @param memory - What the member's entries use. A removal is a small step, so only this shows how much it has freed.
   */
  compactIfDue(memory: number, now: number): void {
    this.#peakMemory = Math.max(this.#peakMemory, memory)
    if (this.isCompacting || this.#garbageBytes === 0) return
    const freedBytes = this.#peakMemory - memory
    const isWasteful = this.#garbageBytes + freedBytes > Math.max(memory, TUNING.diskGarbageBytes)
    if (!isWasteful && now < this.compactionDeadline) return
    this.#compactedRow = this.#rows.endRow()
    this.#garbageBytes = 0
    this.#garbageSince = Number.POSITIVE_INFINITY
    this.#peakMemory = memory
  }

  /** Yields the snapshots that the running compaction has yet to replace. */
  *uncompacted(): Generator<readonly [shard: number, snapshot: Snapshot]> {
    for (const entry of this.#snapshots) {
      if (entry[1].row >= this.#compactedRow) return
      yield entry
    }
  }

  /** Adds the writes of the next batch to `writes`, in the order of their keys. */
  takeBatch(writes: StorageWrite[]): void {
    if (this.isCompacting) this.#truncate(writes)
    this.#rows.takeBatch(writes, this.#firstRow)
  }

  /** Removes rows that precede every shard's snapshot. */
  #truncate(writes: StorageWrite[]): void {
    const [oldest] = this.uncompacted()
    const maxRows = MAX_REMOVED_ROWS + Math.ceil(this.batchBytes / 1024)
    const end = Math.min(oldest?.[1].row ?? this.#compactedRow, this.#firstRow + maxRows)
    if (end === this.#firstRow) return
    for (const removal of ROW_KEYS.removals(this.#firstRow, end)) writes.push(removal)
    this.#firstRow = end
    scratch.clear().integer(end)
    this.#rows.append('start', 0, takeScratch(), 0)
  }

  #forget(shard: number, now: number): void {
    const snapshot = this.#snapshots.get(shard)
    if (snapshot === undefined) return
    this.#snapshots.delete(shard)
    if (snapshot.row >= this.#compactedRow) this.#addGarbage(snapshot.bytes, now)
  }

  #addGarbage(bytes: number, now: number): void {
    this.#garbageBytes += bytes
    this.#garbageSince = Math.min(this.#garbageSince, now)
  }
}

/** Returns the bytes in {@link scratch}, which are valid until its next use. Lets go of a buffer that has grown large. */
function takeScratch(): Uint8Array {
  const body = scratch.view()
  if (body.length > MAX_SCRATCH_BYTES) scratch = new ByteWriter()
  return body
}
