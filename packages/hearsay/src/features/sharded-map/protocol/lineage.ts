import type { ByteReader, ByteWriter } from 'hearsay-common'
import { type Change, type Dot, readDot, writeDot } from './change.ts'
import type { Clock } from './entry.ts'

/** A lineage remembers this many owners. A copy that is older than all of them counts as changed on another side. */
const MAX_OWNERS = 16
/** The most owners that are accepted from another member. A merge keeps those of both copies until the next owner writes. */
const MAX_RECEIVED = 1024
const NONE: readonly Dot[] = []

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
  /** The last write, whose version is 0 if there was none. */
  #writer = 0
  #version = 0
  /** The last write of each earlier owner, oldest first. No writer id is repeated. */
  #earlier: readonly Dot[] = NONE

  /** @param owners - The last write of each owner, oldest first. */
  static of(owners: readonly Dot[], writtenIn: number, startsAfter: number): Lineage {
    const versions = new Map<number, number>()
    for (const { writer, version } of owners) {
      const highest = Math.max(version, versions.get(writer) ?? 0)
      versions.delete(writer)
      versions.set(writer, highest)
    }
    const lineage = new Lineage()
    lineage.#setOwners([...versions].slice(-MAX_RECEIVED).map(([writer, version]) => ({ writer, version })))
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
    return { writer: this.#writer, version: this.#version }
  }

  get owners(): Dot[] {
    return this.#isEmpty() ? [] : [...this.#earlier, this.lastWrite]
  }

  /** Returns whether the copy has had a write, and so also all that came before that. */
  includes({ writer, version }: Dot): boolean {
    return version === 0 || this.owners.some((owner) => owner.writer === writer && owner.version >= version)
  }

  add(write: Change): void {
    const isFirst = this.#isEmpty()
    if (isFirst) this.startsAfter = write.startsAfter ?? 0
    this.writtenIn = write.view
    if (isFirst || write.writer === this.#writer) {
      this.#writer = write.writer
      this.#version = write.version
    } else this.#setOwners(Lineage.of([...this.owners.slice(1 - MAX_OWNERS), write], 0, 0).owners)
  }

  clone(): Lineage {
    return Lineage.of(this.owners, this.writtenIn, this.startsAfter)
  }

  write(into: ByteWriter): void {
    const { owners } = this
    into.integer(owners.length)
    for (const owner of owners) writeDot(into, owner)
    into.integer(this.writtenIn)
    into.integer(this.startsAfter)
  }

  #isEmpty(): boolean {
    return this.#version === 0 && this.#earlier.length === 0
  }

  #setOwners(owners: readonly Dot[]): void {
    this.#writer = owners.at(-1)?.writer ?? 0
    this.#version = owners.at(-1)?.version ?? 0
    this.#earlier = owners.length > 1 ? owners.slice(0, -1) : NONE
  }
}
