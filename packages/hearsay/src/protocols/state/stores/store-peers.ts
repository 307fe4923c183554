import { BoundedMap } from '../../../base/bounded-map.ts'
import { sampleItems } from '../../../base/rng.ts'
import type { PeerId } from '../../../core/env.ts'
import type { PeerDiscovery, PeerSampler } from '../../../core/ports.ts'

/** Enough peers to keep the graph of replicas connected. Each one occasionally costs a connection. */
const MAX_PEERS = 32

/** The peers known to have a store open, from which comparison targets are sampled. */
export class StorePeers implements PeerSampler {
  readonly #rendezvous: Pick<PeerDiscovery, 'includes'>
  readonly #isCatchingUp: () => boolean
  readonly #random: () => number
  /** Whether each peer has reported that it is still catching up. */
  readonly #known = new BoundedMap<PeerId, boolean>(MAX_PEERS)

  /** @param isCatchingUp - Returns whether this node is catching up. If so, it prefers peers that have caught up. */
  constructor(rendezvous: Pick<PeerDiscovery, 'includes'>, isCatchingUp: () => boolean, random: () => number) {
    this.#rendezvous = rendezvous
    this.#isCatchingUp = isCatchingUp
    this.#random = random
  }

  /** The peers that are live members. The others are kept, because they may only be partitioned. */
  get live(): readonly PeerId[] {
    return [...this.#known.keys()].filter((peer) => this.#rendezvous.includes(peer))
  }

  /** The live peers that are not known to be catching up. */
  get caughtUp(): readonly PeerId[] {
    return this.live.filter((peer) => this.#known.get(peer) === false)
  }

  get neighbors(): readonly PeerId[] {
    const { caughtUp } = this
    return this.#isCatchingUp() && caughtUp.length > 0 ? caughtUp : this.live
  }

  sample(count: number): PeerId[] {
    return sampleItems(this.neighbors, count, this.#random)
  }

  /** Adds a peer that rendezvous reported as having the store open. */
  add(peer: PeerId): void {
    if (!this.#known.has(peer)) this.#known.set(peer, false)
  }

  /** Adds or updates a peer from one of its own messages. */
  update(peer: PeerId, isCatchingUp: boolean): void {
    this.#known.set(peer, isCatchingUp)
  }

  remove(peer: PeerId): void {
    this.#known.delete(peer)
  }
}
