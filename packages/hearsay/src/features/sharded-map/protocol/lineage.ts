import type { ByteReader, ByteWriter } from 'hearsay-common'
import { type Change, type Dot, readDot } from './change.ts'
import type { Clock } from './entry.ts'

/** A lineage remembers this many owners. A copy that is older than all of them counts as changed on another side. */
const MAX_OWNERS = 16
/** The most owners that are accepted from another member. A merge keeps those of both copies until the next owner writes. */
const MAX_RECEIVED = 1024

/**
 * The owners that have run clients' writes on a copy, like the timelines of PostgreSQL. It tells whether one copy of a
 * shard descends from another. Expiries and evictions are no part of it, so a side without clients changes nothing.
 */
export class Lineage {
  /** The number of the view of the last write. */
  writtenIn = 0
  /**
   * If the copy began empty because the shard's holders were missing: the number of the last view with those holders.
   * Otherwise 0.
   */
  startsAfter = 0
  /** A flat list of pairs, oldest first: a writer id, and the version of that writer's last write. No id is repeated. */
  #owners: number[] = []

  /** @param owners - The last write of each owner, oldest first. */
  static of(owners: readonly Dot[], writtenIn: number, startsAfter: number): Lineage {
    const versions = new Map<number, number>()
    for (const { writer, version } of owners) {
      const highest = Math.max(version, versions.get(writer) ?? 0)
      versions.delete(writer)
      versions.set(writer, highest)
    }
    const lineage = new Lineage()
    lineage.#owners = ([] as number[]).concat(...[...versions].slice(-MAX_RECEIVED)) // without spare capacity
    lineage.writtenIn = writtenIn
    lineage.startsAfter = startsAfter
    return lineage
  }

  /** @throws {DecodeError} */
  static read(from: ByteReader, clock: Clock): Lineage {
    const length = from.integer('the number of owners', 0, MAX_RECEIVED)
    const owners = Array.from({ length }, () => readDot(from, clock))
    const writtenIn = from.integer('a view number', 0, clock.maxView)
    return Lineage.of(owners, writtenIn, from.integer('a view number', 0, clock.maxView))
  }

  /** Its version is 0 if no client has written. */
  get lastWrite(): Dot {
    return { writer: this.#owners.at(-2) ?? 0, version: this.#owners.at(-1) ?? 0 }
  }

  get owners(): Dot[] {
    const owners = this.#owners
    return owners.flatMap((writer, i) => (i % 2 === 0 ? { writer, version: owners[i + 1] as number } : []))
  }

  /** Returns whether the copy has had a write, and so also all that came before that. */
  includes({ writer, version }: Dot): boolean {
    return version === 0 || this.owners.some((owner) => owner.writer === writer && owner.version >= version)
  }

  add(write: Change): void {
    const last = this.#owners.length - 2
    if (last < 0) this.startsAfter = write.startsAfter ?? 0
    this.writtenIn = write.view
    if (last >= 0 && this.#owners[last] === write.writer) this.#owners[last + 1] = write.version
    else this.#owners = Lineage.of([...this.owners.slice(1 - MAX_OWNERS), write], 0, 0).#owners
  }

  clone(): Lineage {
    const clone = Object.assign(new Lineage(), this)
    clone.#owners = [...this.#owners]
    return clone
  }

  write(into: ByteWriter): void {
    into.integer(this.#owners.length / 2)
    for (const number of this.#owners) into.integer(number)
    into.integer(this.writtenIn)
    into.integer(this.startsAfter)
  }
}
