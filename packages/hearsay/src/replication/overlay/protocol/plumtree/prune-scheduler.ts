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

  /** @param settleMs - How long the choice of message must stay unchanged before it is final. */
  constructor(settleMs: number) {
    this.#settleMs = settleMs
  }

  /** The id of the message chosen for pruning. A link is pruned if it delivers a duplicate of this message. */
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

  /** Records a new message. Returns true if pruning is now based on this message. */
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

  /** Returns how much longer to wait for a lower-ranked message before pruning, in milliseconds. */
  remainingMs(now: number): number {
    return this.#since + this.#settleMs - now
  }

  /** Makes the choice of message final. Returns the peers that sent duplicates of the chosen message. */
  settle(): readonly PeerId[] {
    this.#rank = Number.POSITIVE_INFINITY
    const senders = [...this.#duplicateSenders]
    this.#duplicateSenders.clear()
    return senders
  }
}
