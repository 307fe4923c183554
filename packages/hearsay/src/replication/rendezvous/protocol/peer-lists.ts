import { BoundedMap, toHex } from 'hearsay-common'
import type { PeerId } from '../../../core/env.ts'

/** A tracker's lists of registered peers, one list per interest. Each registration has an expiry time. */
export class PeerLists {
  readonly #lists: BoundedMap<string, BoundedMap<PeerId, number>>
  readonly #maxListed: number

  constructor(maxInterests: number, maxListed: number) {
    this.#lists = new BoundedMap(maxInterests)
    this.#maxListed = maxListed
  }

  /** Adds or renews a registration. Eviction removes the least recently renewed registrations first. */
  add(interest: Uint8Array, peer: PeerId, expiresAt: number): void {
    const key = toHex(interest)
    const list = this.#lists.get(key) ?? new BoundedMap(this.#maxListed)
    list.delete(peer)
    list.set(peer, expiresAt)
    this.#lists.delete(key)
    this.#lists.set(key, list)
  }

  remove(interest: Uint8Array, peer: PeerId): void {
    const key = toHex(interest)
    const list = this.#lists.get(key)
    list?.delete(peer)
    if (list?.size === 0) this.#lists.delete(key)
  }

  /** Returns whether a peer is registered for any interest. */
  includes(peer: PeerId): boolean {
    return [...this.#lists.values()].some((list) => list.has(peer))
  }

  /** Returns the peers whose registration has not expired. */
  peersFor(interest: Uint8Array, now: number): PeerId[] {
    const list = this.#lists.get(toHex(interest))
    return [...(list?.entries() ?? [])].filter(([, expiresAt]) => expiresAt > now).map(([peer]) => peer)
  }
}
