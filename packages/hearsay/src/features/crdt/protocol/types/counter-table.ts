import type { ByteReader, ByteWriter } from 'hearsay-common'
import { sizeOfText } from '../../../../codec/plain-value.ts'
import { addWithinLimit, sumOf, writerWithRoom } from './amount.ts'
import type { ReplicaContext } from './crdt.ts'
import { type WriterState, WriterTable } from './writer-table.ts'

/**
 * The state of the counter types: a table of counts that only increase, with one row per replica. Merging takes the
 * maximum of each count.
 */
export class CounterTable implements WriterState<CounterTable> {
  readonly writers: WriterTable = new WriterTable()
  readonly #rows = new Map<string, Map<string, number>>()
  #version = 0

  /** Increases with every change. Used to invalidate values derived from the counts. */
  get version(): number {
    return this.#version
  }

  /** Returns a replica's count under `name`, or 0. */
  get(replica: string, name: string): number {
    return this.#rows.get(replica)?.get(name) ?? 0
  }

  replicas(): Iterable<string> {
    return this.#rows.keys()
  }

  writtenIds(): Iterable<string> {
    return this.#rows.keys()
  }

  /** Returns all counts of one replica. */
  row(replica: string): Iterable<readonly [name: string, count: number]> {
    return this.#rows.get(replica) ?? []
  }

  /** Raises a stored count to `count`, if it is lower. Returns whether the stored count changed. */
  raise(replica: string, name: string, count: number): boolean {
    if (count <= this.get(replica, name)) return false
    this.#version++
    const row = this.#rows.get(replica)
    if (row === undefined) this.#rows.set(replica, new Map([[name, count]]))
    else row.set(name, count)
    return true
  }

  /** The sum of all counts. */
  get total(): number {
    return sumOf(Array.from(this.entries(), ([, , count]) => count))
  }

  *entries(): Generator<readonly [replica: string, name: string, count: number]> {
    for (const [replica, row] of this.#rows) for (const [name, count] of row) yield [replica, name, count]
  }

  progressOf(writer: string): number {
    let sum = 0
    for (const [, count] of this.row(writer)) sum += count
    return Math.min(sum, Number.MAX_SAFE_INTEGER)
  }

  rebase(from: string, to: string): CounterTable | undefined {
    if (this.progressOf(from) + this.progressOf(to) >= Number.MAX_SAFE_INTEGER) return undefined
    const delta = new CounterTable()
    for (const [name, count] of this.row(from)) delta.raise(to, name, this.get(to, name) + count)
    return delta
  }

  forget(writer: string): void {
    if (this.#rows.delete(writer)) this.#version++
  }

  /**
   * Returns the number of bytes that merging `delta` would add to the table. A new entry counts at its maximum encoded
   * size, so later increments add no bytes.
   */
  growth(delta: CounterTable): number {
    let bytes = 0
    for (const [replica, row] of delta.#rows) {
      const own = this.#rows.get(replica)
      if (own === undefined) bytes += sizeOfText(replica) + 1
      for (const name of row.keys()) if (own?.has(name) !== true) bytes += sizeOfText(name) + 8
    }
    return bytes
  }

  merge(other: CounterTable): boolean {
    let isNew = this.writers.merge(other.writers)
    for (const [replica, name, count] of other.entries()) isNew = this.raise(replica, name, count) || isNew
    return isNew
  }

  writeSummary(into: ByteWriter): void {
    this.write(into)
  }

  since(summary: ByteReader): CounterTable {
    const known = CounterTable.read(summary)
    const delta = new CounterTable()
    for (const [replica, name, count] of this.entries()) {
      if (count > known.get(replica, name)) delta.raise(replica, name, count)
    }
    delta.writers.merge(this.writers, known.writers)
    return delta
  }

  write(into: ByteWriter): void {
    into.integer(this.#rows.size)
    for (const replica of [...this.#rows.keys()].sort()) {
      const row = this.#rows.get(replica) as Map<string, number>
      into.text(replica)
      into.integer(row.size)
      for (const name of [...row.keys()].sort()) {
        into.text(name)
        into.integer(row.get(name) as number)
      }
    }
    this.writers.write(into)
  }

  /** @throws DecodeError */
  static read(from: ByteReader): CounterTable {
    const table = new CounterTable()
    let replica: string | undefined
    for (let left = from.count('replicas'); left > 0; left--) {
      replica = from.nextText('a replica', replica)
      table.#rows.set(replica, readRow(from))
    }
    table.writers.read(from)
    return table
  }
}

/** Increments one of a replica's counts. @throws {HearsayError} `ERR_TOO_LARGE` or `ERR_CLOSED`. */
export function increment(context: ReplicaContext<CounterTable>, name: string, amount: number): void {
  const countOf = (id: string): number => context.state.get(id, name)
  const writer = writerWithRoom(context, amount, countOf)
  const delta = new CounterTable()
  delta.raise(writer, name, countOf(writer) + amount)
  addWithinLimit(context, amount, () => context.apply(delta))
}

function readRow(from: ByteReader): Map<string, number> {
  const row = new Map<string, number>()
  let name: string | undefined
  for (let left = from.count('counts', 1); left > 0; left--) {
    name = from.nextText('the name of a count', name)
    row.set(name, from.integer('a count', 1))
  }
  return row
}
