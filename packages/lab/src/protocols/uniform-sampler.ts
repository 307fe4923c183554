import type { PeerId, PeerSampler } from 'hearsay/core'
import type { Membership } from 'hearsay/unstable'

/** The number of random picks per requested peer. If the picks yield too few peers, the sampler scans all members. */
const TRIES = 4

/**
 * Samples peers uniformly from the full member list.
 */
export class UniformSampler implements PeerSampler {
  readonly #membership: Pick<Membership, 'node' | 'liveCount' | 'members' | 'randomLive'>

  constructor(membership: Pick<Membership, 'node' | 'liveCount' | 'members' | 'randomLive'>) {
    this.#membership = membership
  }

  /** All live members except this node. Takes O(n) time for n members. */
  get neighbors(): readonly PeerId[] {
    const peers: PeerId[] = []
    for (const { node, peer, state } of this.#membership.members()) {
      const isLive = state === 'alive' || state === 'suspect'
      if (isLive && node !== this.#membership.node) peers.push(peer)
    }
    return peers
  }

  sample(count: number): PeerId[] {
    if (count >= this.#membership.liveCount - 1) return [...this.neighbors].slice(0, count)
    const sampled = new Set<PeerId>()
    for (let tries = TRIES * count; tries > 0 && sampled.size < count; tries--) {
      const peer = this.#membership.randomLive()
      if (peer !== undefined) sampled.add(peer)
    }
    for (const peer of sampled.size < count ? this.neighbors : []) if (sampled.size < count) sampled.add(peer)
    return [...sampled]
  }
}
