import type { PeerId } from 'hearsay/core'

/** Tracks how many rumors were recently offered to each peer. A peer may request at most that many payloads. */
export class Offers {
  readonly #keepCycles: number
  readonly #offers = new Map<PeerId, { credit: number; offeredIn: number }>()

  /** @param keepCycles - How many cycles an offer is valid. */
  constructor(keepCycles: number) {
    this.#keepCycles = keepCycles
  }

  get size(): number {
    return this.#offers.size
  }

  /** Records that `count` rumors were offered to a peer. */
  add(peer: PeerId, count: number, cycle: number): void {
    const credit = Math.min(MAX_CREDIT, (this.#offers.get(peer)?.credit ?? 0) + count)
    this.#offers.delete(peer)
    this.#offers.set(peer, { credit, offeredIn: cycle })
    if (this.#offers.size <= MAX_PEERS) return
    const [oldest] = this.#offers.keys()
    if (oldest !== undefined) this.#offers.delete(oldest)
  }

  has(peer: PeerId): boolean {
    return this.#offers.has(peer)
  }

  /**
   * Returns how many of the `requested` payloads the peer may receive, and deducts that number from the peer's credit.
   * A peer gets one credit for each rumor offered to it.
   */
  take(peer: PeerId, requested: number): number {
    const offer = this.#offers.get(peer)
    if (offer === undefined) return 0
    const taken = Math.min(offer.credit, requested)
    offer.credit -= taken
    return taken
  }

  /** Starts a cycle and removes expired offers. */
  startCycle(cycle: number): void {
    for (const [peer, { offeredIn }] of this.#offers) {
      if (cycle - offeredIn <= this.#keepCycles) break // the rest are newer
      this.#offers.delete(peer)
    }
  }
}

const MAX_PEERS = 4096
const MAX_CREDIT = 1024
