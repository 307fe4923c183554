import { toHex } from '../../../base/hex.ts'
import { RecentMap } from '../../../base/recent-map.ts'
import type { PeerId } from '../../../core/env.ts'

/** The lists that a node keeps for others: who has which interest, and until when it is taken to have it. */
export class GuestLists {
  readonly #lists: RecentMap<string, RecentMap<PeerId, number>>
  readonly #maxListed: number

  constructor(maxInterests: number, maxListed: number) {
    this.#lists = new RecentMap(maxInterests)
    this.#maxListed = maxListed
  }

  /** The latest stands last. */
  add(interest: Uint8Array, peer: PeerId, until: number): void {
    const key = toHex(interest)
    const list = this.#lists.get(key) ?? new RecentMap(this.#maxListed)
    list.delete(peer)
    list.set(peer, until)
    this.#lists.delete(key)
    this.#lists.set(key, list)
  }

  remove(interest: Uint8Array, peer: PeerId): void {
    const key = toHex(interest)
    const list = this.#lists.get(key)
    list?.delete(peer)
    if (list?.size === 0) this.#lists.delete(key)
  }

  /** Who is on a list now. */
  of(interest: Uint8Array, now: number): PeerId[] {
    const list = this.#lists.get(toHex(interest))
    return [...(list?.entries() ?? [])].filter(([, until]) => until > now).map(([peer]) => peer)
  }
}
