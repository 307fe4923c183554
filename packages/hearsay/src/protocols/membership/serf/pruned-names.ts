import type { MemberView } from '../../../core/ports.ts'

/** How a member was when it was pruned. */
interface PrunedMember {
  /** Lamport time of the intent. */
  readonly ltime: number
  readonly incarnation: number
  /** Milliseconds of the node's clock. */
  readonly at: number
}

/**
 * Members that an operator has pruned, for as long as others may know them still. Somebody who was cut off or stopped
 * meanwhile brings them along with his member table, and without this memory they would come back from the dead.
 */
export class PrunedNames {
  readonly #members = new Map<string, PrunedMember>()

  /** @param incarnation the last that is known; infinite if none is */
  add(node: string, ltime: number, incarnation: number, now: number): void {
    this.#members.delete(node) // the oldest stand first
    const [oldest] = this.#members.keys()
    if (oldest !== undefined && this.#members.size >= MAX_NAMES) this.#members.delete(oldest)
    this.#members.set(node, { ltime, incarnation, at: now })
  }

  has(node: string): boolean {
    return this.#members.has(node)
  }

  /** Whether a member that is said to be alive may be the one that was pruned: only itself raises its incarnation. */
  isDoubtful({ node, incarnation }: MemberView): boolean {
    return incarnation <= (this.#members.get(node)?.incarnation ?? -1)
  }

  /** The member lives. @returns whether it was pruned */
  absolve(node: string): boolean {
    return this.#members.delete(node)
  }

  /** The same, if it has joined after it was pruned. */
  absolveIfLater(node: string, ltime: number): boolean {
    return ltime > (this.#members.get(node)?.ltime ?? Number.POSITIVE_INFINITY) && this.#members.delete(node)
  }

  /** Those that somebody has not heard to be pruned. @param statusLtimes what he knows of members */
  *unheard(statusLtimes: ReadonlyMap<string, number>): Iterable<{ readonly node: string; readonly ltime: number }> {
    for (const [node, { ltime }] of this.#members) {
      if ((statusLtimes.get(node) ?? ltime) < ltime) yield { node, ltime }
    }
  }

  expire(olderThan: number): void {
    for (const [node, { at }] of this.#members) if (at < olderThan) this.#members.delete(node)
  }
}

/** Names come from the network; a flood of invented ones must not fill the memory. */
const MAX_NAMES = 4096
