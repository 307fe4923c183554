import type { ByteReader } from '../encoding/byte-reader.ts'
import type { ByteWriter } from '../encoding/byte-writer.ts'

/** How one history stands to another. Of two that are concurrent, each has what the other lacks. */
export type Causality = 'equal' | 'before' | 'after' | 'concurrent'

/**
 * How many events of each replica somebody has seen, none left out (Parker et al., "Detection of mutual inconsistency in
 * distributed systems", IEEE TSE 1983).
 */
export class VersionVector {
  readonly #counts: Map<string, number>

  /** @param counts none of them 0 */
  constructor(counts: Iterable<readonly [replica: string, count: number]> = []) {
    this.#counts = new Map(counts)
  }

  /** Whose events there are, in order. */
  replicas(): string[] {
    return [...this.#counts.keys()].sort()
  }

  get(replica: string): number {
    return this.#counts.get(replica) ?? 0
  }

  /** Counts the next event of a replica. @returns its number */
  advance(replica: string): number {
    const next = this.get(replica) + 1
    this.#counts.set(replica, next)
    return next
  }

  /** Adds what another has seen. */
  merge(other: VersionVector): void {
    for (const [replica, count] of other.#counts) this.#counts.set(replica, Math.max(count, this.get(replica)))
  }

  /** Whether everything that the other has seen has been seen here. */
  covers(other: VersionVector): boolean {
    return [...other.#counts].every(([replica, count]) => this.get(replica) >= count)
  }

  /** "before" means that the other has seen all of this, and more. */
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
