import type { ByteReader, ByteWriter } from 'hearsay-common'

/** The causal relation of two histories. They are concurrent if each has an event that the other lacks. */
export type Causality = 'equal' | 'before' | 'after' | 'concurrent'

/**
 * Identifies a version of some data by the number of updates from each replica. Comparing two vectors shows which
 * version is newer, or that the versions conflict. See Parker et al., "Detection of mutual inconsistency in distributed
 * systems", IEEE TSE 1983.
 *
 * @example
 * const ours = new VersionVector()
 * ours.advance('web-1')
 * const theirs = new VersionVector([['web-2', 1]])
 * console.log(ours.compare(theirs)) // 'concurrent'
 * ours.merge(theirs)
 * console.log(ours.compare(theirs)) // 'after'
 */
export class VersionVector {
  readonly #counts: Map<string, number>

  /** @param counts - Initial counts, such as the parsed result of {@link toJSON}. Each must be a positive integer. */
  constructor(counts: Iterable<readonly [replica: string, count: number]> = []) {
    this.#counts = new Map(counts)
  }

  /** Returns the sorted ids of the replicas that have events. */
  replicas(): string[] {
    return [...this.#counts.keys()].sort()
  }

  /** Returns a replica's event count, or 0 if the replica has no events. */
  get(replica: string): number {
    return this.#counts.get(replica) ?? 0
  }

  /** Increments a replica's count and returns the new value. */
  advance(replica: string): number {
    const next = this.get(replica) + 1
    this.#counts.set(replica, next)
    return next
  }

  /** Takes the element-wise maximum with another vector. */
  merge(other: VersionVector): void {
    for (const [replica, count] of other.#counts) this.#counts.set(replica, Math.max(count, this.get(replica)))
  }

  /** Returns whether this vector includes every event of `other`. */
  covers(other: VersionVector): boolean {
    return [...other.#counts].every(([replica, count]) => this.get(replica) >= count)
  }

  /** Returns the causal relation to `other`. "before" means that `other` strictly includes this vector. */
  compare(other: VersionVector): Causality {
    if (this.covers(other)) return other.covers(this) ? 'equal' : 'after'
    return other.covers(this) ? 'before' : 'concurrent'
  }

  /** Returns the counts, sorted by replica, in the form that the constructor accepts. */
  toJSON(): [replica: string, count: number][] {
    return this.replicas().map((replica) => [replica, this.get(replica)])
  }

  /** Writes the vector in the binary format that hearsay's CRDTs use. */
  write(into: ByteWriter): void {
    into.integer(this.#counts.size)
    for (const replica of this.replicas()) {
      into.text(replica)
      into.integer(this.get(replica))
    }
  }

  /** @throws DecodeError */
  static read(from: ByteReader): VersionVector {
    const counts: [string, number][] = []
    for (let left = from.count('replicas'); left > 0; left--) {
      counts.push([from.nextText('a replica', counts.at(-1)?.[0]), from.integer('its count', 1)])
    }
    return new VersionVector(counts)
  }
}
