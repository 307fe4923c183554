import type { ByteReader } from '../encoding/byte-reader.ts'
import type { ByteWriter } from '../encoding/byte-writer.ts'
import type { State } from './crdt.ts'

/**
 * Counts that only rise, each written by one replica: the state behind everything that counts. Of two copies of a count
 * the greater is the newer.
 */
export class Tally implements State<Tally> {
  readonly #rows = new Map<string, Map<string, number>>()
  #version = 0

  /** Another one after each change: what was worked out of the counts holds as long as it is the same. */
  get version(): number {
    return this.#version
  }

  /** What a replica has counted under a name; 0 if nothing. */
  get(replica: string, name: string): number {
    return this.#rows.get(replica)?.get(name) ?? 0
  }

  replicas(): Iterable<string> {
    return this.#rows.keys()
  }

  /** What one replica has counted, by name. */
  row(replica: string): Iterable<readonly [name: string, count: number]> {
    return this.#rows.get(replica) ?? []
  }

  /** Raises a count, never lowers it. @returns whether it was lower */
  raise(replica: string, name: string, count: number): boolean {
    if (count <= this.get(replica, name)) return false
    this.#version++
    const row = this.#rows.get(replica)
    if (row === undefined) this.#rows.set(replica, new Map([[name, count]]))
    else row.set(name, count)
    return true
  }

  /** The change that adds to a count. @throws RangeError beyond 2^53 */
  adding(replica: string, name: string, amount: number): Tally {
    const count = this.get(replica, name) + amount
    if (!Number.isSafeInteger(count)) throw new RangeError(`replica ${replica} cannot count to ${count}`)
    const delta = new Tally()
    delta.raise(replica, name, count)
    return delta
  }

  *entries(): Generator<readonly [replica: string, name: string, count: number]> {
    for (const [replica, row] of this.#rows) for (const [name, count] of row) yield [replica, name, count]
  }

  merge(other: Tally): boolean {
    let isNew = false
    for (const [replica, name, count] of other.entries()) isNew = this.raise(replica, name, count) || isNew
    return isNew
  }

  writeOutline(into: ByteWriter): void {
    this.write(into)
  }

  since(outline: ByteReader): Tally {
    const known = Tally.read(outline)
    const news = new Tally()
    for (const [replica, name, count] of this.entries()) {
      if (count > known.get(replica, name)) news.raise(replica, name, count)
    }
    return news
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
  }

  /** @throws DecodeError */
  static read(from: ByteReader): Tally {
    const tally = new Tally()
    let replica: string | undefined
    for (let left = from.count('replicas'); left > 0; left--) {
      replica = from.nextText('a replica', replica)
      tally.#rows.set(replica, readRow(from))
    }
    return tally
  }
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
