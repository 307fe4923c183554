import type { ByteReader } from '../encoding/byte-reader.ts'
import type { ByteWriter } from '../encoding/byte-writer.ts'

/** The causal relation of two histories. They are concurrent if each has an event that the other lacks. */
export type Causality = 'equal' | 'before' | 'after' | 'concurrent'

/**
 * The number of consecutive events observed from each replica (Parker et al., "Detection of mutual inconsistency in
 * distributed systems", IEEE TSE 1983).
 */
export class VersionVector {
  readonly #counts: Map<string, number>

  /** @param counts - Initial counts, all positive. */
  constructor(counts: Iterable<readonly [replica: string, count: number]> = []) {
    this.#counts = new Map(counts)
  }

  /** Returns the ids of the replicas that have events, sorted. */
  replicas(): string[] {
    return [...this.#counts.keys()].sort()
  }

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
