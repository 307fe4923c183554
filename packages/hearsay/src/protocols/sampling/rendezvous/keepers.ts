import { SipHash } from '../../../base/siphash.ts'
import { encodeUtf8 } from '../../../base/utf8.ts'
import type { PeerId } from '../../../core/env.ts'

/**
 * The members that keep the list of an interest: those whose names, hashed with it, come first. Whoever knows the same
 * members finds the same ones without asking, and when one goes, only its lists move (rendezvous hashing: Thaler and
 * Ravishankar, "Using Name-Based Mappings to Increase Hit Rates", IEEE/ACM Transactions on Networking 6(1), 1998).
 */
export class Keepers {
  readonly #hash: SipHash
  readonly #most: number
  /** Lowest score first. */
  readonly #first: { readonly peer: PeerId; readonly score: number }[] = []

  /** @param interest at least 16 bytes that look random, such as a hash */
  constructor(interest: Uint8Array, most: number) {
    this.#hash = new SipHash(interest.subarray(0, 16))
    this.#most = most
  }

  get peers(): PeerId[] {
    return this.#first.map(({ peer }) => peer)
  }

  /** A member is there. @returns whether it is one of them, and was not before */
  offer(name: string, peer: PeerId): boolean {
    if (this.#first.some((keeper) => keeper.peer === peer)) return false
    const score = this.#hash.hash48(encodeUtf8(name))
    const place = this.#first.findIndex((keeper) => score < keeper.score)
    const at = place === -1 ? this.#first.length : place
    if (at >= this.#most) return false
    this.#first.splice(at, 0, { peer, score })
    this.#first.length = Math.min(this.#first.length, this.#most)
    return true
  }
}
