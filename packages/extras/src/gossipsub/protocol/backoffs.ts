import type { PeerId } from 'hearsay/core'

/** The times until which peers must not be grafted on one topic (gossipsub v1.1, "Prune backoff"). */
export class PruneBackoffs {
  readonly #until = new Map<PeerId, number>()

  get size(): number {
    return this.#until.size
  }

  /** Sets a peer's backoff, unless it already has a longer one. */
  set(peer: PeerId, until: number): void {
    const known = this.#until.get(peer)
    if (known !== undefined && known >= until) return
    if (known === undefined && this.#until.size >= MAX_PEERS) return // far more peers than a mesh ever sees
    this.#until.set(peer, until)
  }

  /** Returns the remaining backoff in milliseconds, or 0 if the peer may be grafted. */
  remainingMs(peer: PeerId, now: number): number {
    const until = this.#until.get(peer)
    return until === undefined ? 0 : Math.max(0, until - now)
  }

  /** Removes expired backoffs. */
  expire(now: number): void {
    for (const [peer, until] of this.#until) if (until <= now) this.#until.delete(peer)
  }
}

const MAX_PEERS = 10_000
