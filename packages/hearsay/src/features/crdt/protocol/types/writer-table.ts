import type { ByteReader, ByteWriter } from 'hearsay-common'
import type { CrdtState } from './crdt.ts'

/** The latest transfer of a writer id. */
export interface WriterTransfer {
  /**
   * The number of times that the id has been transferred. Only the id's current holder is allowed to increment this
   * number.
   */
  readonly generation: number
  /** The replica that may reuse this writer id. Empty while the id is in use. */
  readonly holder: string
  /**
   * The writer's {@link WriterState.progressOf} value at the time of the transfer. The new holder must catch up to this
   * value before it reuses the id.
   */
  readonly progress: number
}

/** A CRDT state that keeps data per writer id. A replica can reuse the writer id of a closed replica. */
export interface WriterState<Self> extends CrdtState<Self> {
  readonly writers: WriterTable
  /**
   * Returns a number that measures how many of `writer`'s updates this state has. The number must be lower in a state
   * that lacks some of the updates than in a state that has them all.
   */
  progressOf(writer: string): number
  /**
   * Returns a delta that copies the updates of writer `from` to writer `to`. Returns undefined if a counter would
   * overflow.
   */
  rebase(from: string, to: string): Self | undefined
  /**
   * Erases a writer's updates locally, without replicating the change. Call it only if no other replica has seen any
   * update by `writer`.
   */
  forget(writer: string): void
}

/** Returns whether a state supports the reuse of writer ids. */
export function isWriterState<S extends CrdtState<S>>(state: S): state is S & WriterState<S> {
  return 'writers' in state && state.writers instanceof WriterTable
}

/**
 * Tracks writer ids that have been transferred, and which replica now holds each one. In a merge, the most recent
 * transfer (highest `generation`) wins.
 */
export class WriterTable {
  /**
   * The latest transfer of each writer id. The map is created on demand, because it would be empty in nearly every
   * delta.
   */
  #transfers: Map<string, WriterTransfer> | undefined

  get isEmpty(): boolean {
    return this.#transfers === undefined
  }

  get(writer: string): WriterTransfer | undefined {
    return this.#transfers?.get(writer)
  }

  entries(): Iterable<readonly [writer: string, transfer: WriterTransfer]> {
    return this.#transfers ?? []
  }

  /** Records a transfer unless a later one is known. Returns whether the table changed. */
  record(writer: string, transfer: WriterTransfer): boolean {
    if (!isLater(transfer, this.get(writer))) return false
    this.#transfers ??= new Map()
    this.#transfers.set(writer, transfer)
    return true
  }

  /**
   * Merges the writer-id transfers from `other` into this table. Skips transfers that are already in `known`. Returns
   * whether this table changed.
   */
  merge(other: WriterTable, known?: WriterTable): boolean {
    let isNew = false
    for (const [writer, transfer] of other.entries()) {
      if (isLater(transfer, known?.get(writer))) isNew = this.record(writer, transfer) || isNew
    }
    return isNew
  }

  write(into: ByteWriter): void {
    const entries = [...this.entries()].sort(([a], [b]) => (a < b ? -1 : 1))
    into.integer(entries.length)
    for (const [writer, { generation, holder, progress }] of entries) {
      into.text(writer)
      into.integer(generation)
      into.text(holder)
      if (holder !== '') into.integer(progress)
    }
  }

  /** Reads data that {@link write} produced, and adds it to this table. Returns this table. @throws {DecodeError} */
  read(from: ByteReader): this {
    let writer: string | undefined
    for (let left = from.count('writer ids'); left > 0; left--) {
      writer = from.nextText('a writer id', writer)
      const generation = from.integer('the generation of a writer id', 1)
      const holder = from.text('the holder of a writer id')
      this.record(writer, {
        generation,
        holder,
        progress: holder === '' ? 0 : from.integer('the progress of a writer'),
      })
    }
    return this
  }
}

/**
 * Returns whether transfer `a` wins over `b`. Ties are broken so that replicas converge, although only a faulty peer
 * can cause a tie.
 */
function isLater(a: WriterTransfer, b: WriterTransfer | undefined): boolean {
  if (b === undefined) return true
  if (a.generation !== b.generation) return a.generation > b.generation
  return a.holder === b.holder ? a.progress > b.progress : a.holder > b.holder
}
