import { encodeUtf8, SipHash } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'

/**
 * Selects the trackers for an interest. A tracker is a member that stores the interest's peer list. Each member's name
 * is hashed with the interest, and the lowest hashes win. Nodes with the same member list therefore select the same
 * trackers.
 *
 * This is rendezvous hashing (Thaler and Ravishankar, "Using Name-Based Mappings to Increase Hit Rates", IEEE/ACM
 * Transactions on Networking 6(1), 1998).
 */
export class TrackerSet {
  readonly #hash: SipHash
  readonly #count: number
  /** The selected trackers, lowest score first. */
  readonly #selected: { readonly peer: PeerId; readonly score: number }[] = []

  /** @param interest - At least 16 uniformly distributed bytes, such as a hash. */
  constructor(interest: Uint8Array, count: number) {
    this.#hash = new SipHash(interest.subarray(0, 16))
    this.#count = count
  }

  get peers(): PeerId[] {
    return this.#selected.map(({ peer }) => peer)
  }

  /** Offers a member as a candidate tracker. Returns whether the member was newly selected. */
  offer(name: string, peer: PeerId): boolean {
    if (this.#selected.some((tracker) => tracker.peer === peer)) return false
    const score = this.#hash.hash48(encodeUtf8(name))
    const index = this.#selected.findIndex((tracker) => score < tracker.score)
    const at = index === -1 ? this.#selected.length : index
    if (at >= this.#count) return false
    this.#selected.splice(at, 0, { peer, score })
    this.#selected.length = Math.min(this.#selected.length, this.#count)
    return true
  }
}
