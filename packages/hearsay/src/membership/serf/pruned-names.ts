import type { MemberView } from '../../core/ports.ts'

/** A member's state at the time it was pruned. */
interface PrunedMember {
  /** The Lamport time of the leave intent. */
  readonly ltime: number
  readonly incarnation: number
  /** The time on the node's clock, in milliseconds. */
  readonly at: number
}

/**
 * Tombstones for members that an operator has pruned. Without them, a peer that was partitioned or paused during the
 * prune would reintroduce those members through its member table.
 */
export class PrunedNames {
  readonly #members = new Map<string, PrunedMember>()

  /** @param incarnation - The last known incarnation, or `Infinity` if there is none. */
  add(node: string, ltime: number, incarnation: number, now: number): void {
    this.#members.delete(node) // keeps the map in insertion order
    const [oldest] = this.#members.keys()
    if (oldest !== undefined && this.#members.size >= MAX_NAMES) this.#members.delete(oldest)
    this.#members.set(node, { ltime, incarnation, at: now })
  }

  has(node: string): boolean {
    return this.#members.has(node)
  }

  /** Returns whether an alive record may predate the prune. Only a running member raises its incarnation. */
  isStale({ node, incarnation }: MemberView): boolean {
    return incarnation <= (this.#members.get(node)?.incarnation ?? -1)
  }

  /** Removes a member's tombstone and returns whether there was one. */
  clear(node: string): boolean {
    return this.#members.delete(node)
  }

  /** Removes the tombstone if the member joined after it was pruned. */
  clearIfLater(node: string, ltime: number): boolean {
    return ltime > (this.#members.get(node)?.ltime ?? Number.POSITIVE_INFINITY) && this.#members.delete(node)
  }

  /** Yields the prunes that a peer has missed, given the status times in its state. */
  *missedBy(statusLtimes: ReadonlyMap<string, number>): Iterable<{ readonly node: string; readonly ltime: number }> {
    for (const [node, { ltime }] of this.#members) {
      if ((statusLtimes.get(node) ?? ltime) < ltime) yield { node, ltime }
    }
  }

  expire(olderThan: number): void {
    for (const [node, { at }] of this.#members) if (at < olderThan) this.#members.delete(node)
  }
}

/** Bounds memory against a flood of invented names. */
const MAX_NAMES = 4096
