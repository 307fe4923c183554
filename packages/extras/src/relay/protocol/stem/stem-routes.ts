import { BoundedMap, randomFloat, randomInt } from 'hearsay-common'
import type { PeerId, PeerSampler } from 'hearsay/core'

/**
 * Chooses the next hop for stem messages. During an epoch, all messages from one neighbor take the same route. An
 * observer therefore learns nothing new from further messages. Source: Fanti et al., "Dandelion++: Lightweight
 * Cryptocurrency Networking with Formal Anonymity Guarantees", SIGMETRICS 2018, section 4, algorithm 1.
 */
export class StemRoutes {
  readonly #sampler: PeerSampler
  readonly #random: () => number
  readonly #count: number
  #fluffs = false
  #peers: PeerId[] = []
  #routes = new BoundedMap<PeerId, PeerId>(MAX_ROUTES)

  /** @param count - The number of stem peers. */
  constructor(sampler: PeerSampler, count: number, random: () => number) {
    this.#sampler = sampler
    this.#count = count
    this.#random = random
  }

  /** Whether this node broadcasts (fluffs) stem messages in this epoch, instead of forwarding them. */
  get fluffs(): boolean {
    return this.#fluffs
  }

  /** The neighbors to which this node forwards stem messages in this epoch. */
  get peers(): readonly PeerId[] {
    return this.#peers
  }

  /** Starts a new epoch. */
  renew(fluffProbability: number): void {
    this.#fluffs = randomFloat(this.#random) < fluffProbability
    this.#peers = []
    this.#routes = new BoundedMap(MAX_ROUTES)
    this.#fill()
  }

  /**
   * Returns the next hop for stem messages received from `from`, or `undefined` if there is none. For a locally created
   * message, pass this node's own id.
   */
  next(from: PeerId): PeerId | undefined {
    const known = this.#routes.get(from)
    if (known !== undefined) return known
    if (this.#peers.length === 0) this.#fill()
    const others = this.#peers.filter((peer) => peer !== from) // sending it back would be a loop
    const chosen = others[randomInt(this.#random, others.length)]
    if (chosen !== undefined) this.#routes.set(from, chosen)
    return chosen
  }

  /**
   * Removes a neighbor that has left. If that neighbor was a next hop for stem messages, another neighbor replaces it.
   */
  forget(peer: PeerId): void {
    this.#routes.delete(peer)
    for (const [from, to] of [...this.#routes.entries()]) if (to === peer) this.#routes.delete(from)
    const at = this.#peers.indexOf(peer)
    if (at === -1) return
    this.#peers.splice(at, 1)
    this.#fill(peer)
  }

  #fill(exclude?: PeerId): void {
    const others = this.#sampler.neighbors.filter((peer) => peer !== exclude && !this.#peers.includes(peer))
    while (this.#peers.length < this.#count && others.length > 0) {
      this.#peers.push(...others.splice(randomInt(this.#random, others.length), 1))
    }
  }
}

/** The maximum number of stored routes. It is higher than any node's neighbor count. */
const MAX_ROUTES = 1000
