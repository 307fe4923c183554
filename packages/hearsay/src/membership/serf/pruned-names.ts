import type { MemberView } from '../../core/ports.ts'

/** A member's state at the time it was pruned. */
interface PrunedMember {
  /** The Lamport time of the leave intent. */
  readonly ltime: number
  readonly incarnation: number
  /** The instance id of the process that was pruned, if it is known. */
  readonly instance: number | undefined
  /** When the member was pruned, in milliseconds on the node's clock. */
  readonly at: number
}

/**
 * Tombstones for members that an operator has pruned. Without them, a peer with an outdated member list could add those
 * members again.
 */
export class PrunedNames {
  readonly #members = new Map<string, PrunedMember>()

  /** @param incarnation - The last known incarnation, or `Infinity` if there is none. */
  add(node: string, ltime: number, incarnation: number, now: number, instance?: number): void {
    this.#members.delete(node) // keeps the map in insertion order
    const [oldest] = this.#members.keys()
    if (oldest !== undefined && this.#members.size >= MAX_NAMES) this.#members.delete(oldest)
    this.#members.set(node, { ltime, incarnation, instance, at: now })
  }

  has(node: string): boolean {
    return this.#members.has(node)
  }

  /**
   * Returns whether an alive record could predate the member's pruning. That is the case if the member's incarnation
   * has not increased since the pruning, and it has not restarted. Returns `false` if the member was never pruned.
   */
  isStale({ node, incarnation }: MemberView, instance: number | undefined): boolean {
    const pruned = this.#members.get(node)
    return pruned !== undefined && incarnation <= pruned.incarnation && (pruned.instance ?? instance) === instance
  }

  /** Removes a member's tombstone and returns whether there was one. */
  clear(node: string): boolean {
    return this.#members.delete(node)
  }

  /**
   * Removes a pruned member's tombstone if the member has rejoined since the pruning. `ltime` is the time of the join.
   */
  clearIfLater(node: string, ltime: number): boolean {
    return ltime > (this.#members.get(node)?.ltime ?? Number.POSITIVE_INFINITY) && this.#members.delete(node)
  }

  /**
   * Yields the pruned members that a peer has not yet removed. `statusLtimes` holds the peer's Lamport time for each
   * member.
   */
  *missedBy(statusLtimes: ReadonlyMap<string, number>): Iterable<{ readonly node: string; readonly ltime: number }> {
    for (const [node, { ltime }] of this.#members) {
      if ((statusLtimes.get(node) ?? ltime) < ltime) yield { node, ltime }
    }
  }

  expire(olderThan: number): void {
    for (const [node, { at }] of this.#members) if (at < olderThan) this.#members.delete(node)
  }
}

/** The maximum number of tombstones. This limits memory use if a peer sends many fake member names. */
const MAX_NAMES = 4096
