import type { StoreComparison } from '../store/comparison.ts'
import type { StorePeers } from './store-peers.ts'

/**
 * Decides when a newly opened store has caught up. A peer that is itself catching up may lack records, so a comparison
 * with one counts only if no other peer appears before the timeout.
 */
export class CatchUpTracker {
  readonly #peers: StorePeers
  #last: StoreComparison | undefined
  #isWaitingForPeers = true
  #hasCompared = false

  /** @param last - The most recent earlier comparison, which does not count. */
  constructor(peers: StorePeers, last: StoreComparison | undefined) {
    this.#peers = peers
    this.#last = last
  }

  /** Call after each message from a peer. Returns whether the store has now caught up. */
  onMessage(last: StoreComparison | undefined, isPeerCatchingUp: boolean): boolean {
    if (last === this.#last) return false
    this.#last = last
    this.#hasCompared = true
    return !isPeerCatchingUp || (!this.#isWaitingForPeers && this.#peers.caughtUp.length === 0)
  }

  /** Call when the discovery timeout elapses. Returns whether there is no peer left to wait for. */
  onTimeout(): boolean {
    this.#isWaitingForPeers = false
    return this.#peers.caughtUp.length === 0 && (this.#hasCompared || this.#peers.live.length === 0)
  }
}
