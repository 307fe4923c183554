import { RecentMap } from '../../../base/recent-map.ts'
import { drawn } from '../../../base/rng.ts'
import type { PeerId } from '../../../core/env.ts'
import type { Meetings, PeerSampler } from '../../../core/ports.ts'

/** Enough for a graph of all who have the store that does not fall apart; each costs a connection now and then. */
const MAX_PARTNERS = 32

/** Others that have a store open, as far as this node has heard: whom to compare with. */
export class Partners implements PeerSampler {
  readonly #meetings: Pick<Meetings, 'includes'>
  readonly #isBehind: () => boolean
  readonly #random: () => number
  /** Each with whether it said that it is behind itself. */
  readonly #known = new RecentMap<PeerId, boolean>(MAX_PARTNERS)

  /** @param isBehind whether this node has yet to hear what others have: then it turns to those who have, if any */
  constructor(meetings: Pick<Meetings, 'includes'>, isBehind: () => boolean, random: () => number) {
    this.#meetings = meetings
    this.#isBehind = isBehind
    this.#random = random
  }

  /** Those who live. The others stay known: they may be behind a cut. */
  get live(): readonly PeerId[] {
    return [...this.#known.keys()].filter((peer) => this.#meetings.includes(peer))
  }

  /** Those of them who may have what others have. */
  get steady(): readonly PeerId[] {
    return this.live.filter((peer) => this.#known.get(peer) === false)
  }

  get neighbours(): readonly PeerId[] {
    const { steady } = this
    return this.#isBehind() && steady.length > 0 ? steady : this.live
  }

  sample(count: number): PeerId[] {
    return drawn(this.neighbours, count, this.#random)
  }

  /** Somebody else says that a peer has the store open. */
  meet(peer: PeerId): void {
    if (!this.#known.has(peer)) this.#known.set(peer, false)
  }

  /** A peer has said so itself. */
  hear(peer: PeerId, isBehind: boolean): void {
    this.#known.set(peer, isBehind)
  }

  remove(peer: PeerId): void {
    this.#known.delete(peer)
  }
}
