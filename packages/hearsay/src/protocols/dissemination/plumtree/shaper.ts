import type { PeerId } from '../../../core/env.ts'

/**
 * Which message shapes the tree next. A message that comes twice closes a cycle of links, which is to be cut once. Of two
 * messages that are on their way at the same time each may be found twice at another place, and then the cycle is cut
 * twice and the tree falls apart; under a steady load for ever. So of the messages that come close together one cuts
 * links, the same one everywhere: the one of the least rank, which is known when for a while none of a lesser one has
 * come. As ranks are numbers that begin with their source, it is always the same source whose messages shape the tree.
 */
export class Shaper {
  readonly #settleMs: number
  #rank = Number.POSITIVE_INFINITY
  #id = 0
  #from: PeerId | undefined
  #since = 0
  readonly #again = new Set<PeerId>()

  /** @param settleMs for how long none of a lesser rank has come */
  constructor(settleMs: number) {
    this.#settleMs = settleMs
  }

  /** The number of the message that shapes the tree, unless one of a lesser rank comes. */
  get id(): number {
    return this.#id
  }

  /** When it came, ms. */
  get since(): number {
    return this.#since
  }

  /** Who brought it first. */
  get from(): PeerId | undefined {
    return this.#from
  }

  /** A message has come for the first time. @returns whether it takes the place of another one, or of none */
  add(rank: number, id: number, from: PeerId, now: number): boolean {
    if (rank >= this.#rank) return false
    this.#rank = rank
    this.#id = id
    this.#from = from
    this.#since = now
    this.#again.clear()
    return true
  }

  /** A message has come again. */
  repeat(rank: number, from: PeerId): void {
    if (rank === this.#rank) this.#again.add(from)
  }

  /** How long one of a lesser rank may still come, ms. */
  remainingMs(now: number): number {
    return this.#since + this.#settleMs - now
  }

  /** It is decided: the next message is another one's turn. @returns from whom it came again */
  settle(): readonly PeerId[] {
    this.#rank = Number.POSITIVE_INFINITY
    const again = [...this.#again]
    this.#again.clear()
    return again
  }
}
