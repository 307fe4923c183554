import type { PeerId } from '../../../../core/env.ts'

/**
 * Decides which links to prune from the broadcast tree when several messages are in flight. It chooses one message, and
 * prunes only the links that delivered duplicates of that message.
 *
 * A duplicate reveals a cycle, which must be cut exactly once. Pruning for two messages could cut the same cycle twice,
 * and split the tree. All nodes therefore choose the same message: the one with the lowest rank. The choice becomes
 * final when `settleMs` passes without a lower-ranked message.
 */
export class PruneScheduler {
  readonly #settleMs: number
  #rank = Number.POSITIVE_INFINITY
  #id = 0
  #from: PeerId | undefined
  #since = 0
  readonly #duplicateSenders = new Set<PeerId>()

  /** @param settleMs - The chosen message becomes final after this long without a lower-ranked message. */
  constructor(settleMs: number) {
    this.#settleMs = settleMs
  }

  /**
   * The id of the message that decides which links to prune. A link is pruned if it delivers a duplicate of this
   * message.
   */
  get id(): number {
    return this.#id
  }

  /** When the candidate arrived, in milliseconds. */
  get since(): number {
    return this.#since
  }

  /** The peer that delivered the candidate first. */
  get from(): PeerId | undefined {
    return this.#from
  }

  /** Records a new message. Returns true if it becomes the message chosen for pruning. */
  add(rank: number, id: number, from: PeerId, now: number): boolean {
    if (rank >= this.#rank) return false
    this.#rank = rank
    this.#id = id
    this.#from = from
    this.#since = now
    this.#duplicateSenders.clear()
    return true
  }

  /** Records a duplicate. */
  addDuplicate(rank: number, from: PeerId): void {
    if (rank === this.#rank) this.#duplicateSenders.add(from)
  }

  /**
   * Returns the milliseconds until pruning starts. Until then, a message with a lower rank can still replace the
   * candidate.
   */
  remainingMs(now: number): number {
    return this.#since + this.#settleMs - now
  }

  /** Locks in the chosen message, and returns the peers that sent duplicates of it. */
  settle(): readonly PeerId[] {
    this.#rank = Number.POSITIVE_INFINITY
    const senders = [...this.#duplicateSenders]
    this.#duplicateSenders.clear()
    return senders
  }
}
