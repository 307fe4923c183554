import type { PeerId } from 'hearsay/core'

/**
 * Tracks which links of a topic's mesh are lazy, as in Plumtree. A lazy link carries only message ids, in both
 * directions. The mesh has several broadcast trees. A link can be lazy in one tree but not in another. Each publisher
 * is assigned to one tree by hash.
 */
export class LazyLinks {
  /** For each peer, the broadcast trees in which the link to that peer is lazy. */
  readonly #lazy = new Map<PeerId, Set<number>>()
  /**
   * The choke messages sent since the last heartbeat. Maps each peer to the broadcast trees for which it was choked.
   */
  readonly #chokesSent = new Map<PeerId, Set<number>>()
  readonly #trees: number

  constructor(trees: number) {
    this.#trees = trees
  }

  /** Returns the index of the broadcast tree that carries a publisher's messages. */
  treeFor(publisher: Uint8Array | undefined): number {
    let hash = 0x811c9dc5 // FNV-1a
    for (const byte of publisher ?? []) hash = Math.imul(hash ^ byte, 0x01000193)
    hash ^= hash >>> 15 // the low bits alone are poorly distributed
    return (hash >>> 0) % this.#trees
  }

  isLazy(peer: PeerId, tree: number): boolean {
    return this.#lazy.get(peer)?.has(tree) === true
  }

  /**
   * Makes the link to `peer` lazy. Returns whether to send a choke message, which asks the peer to send only
   * announcements.
   */
  choke(peer: PeerId, tree: number): boolean {
    this.makeLazy(peer, [tree])
    if (this.#chokesSent.get(peer)?.has(tree) === true) return false
    getOrCreate(this.#chokesSent, peer).add(tree)
    return true
  }

  /** Makes a link lazy in the given trees. */
  makeLazy(peer: PeerId, trees: readonly number[]): void {
    const lazy = getOrCreate(this.#lazy, peer)
    for (const tree of trees.slice(0, this.#trees)) {
      if (Number.isInteger(tree) && tree >= 0 && tree < this.#trees) lazy.add(tree)
    }
  }

  makeEager(peer: PeerId, tree: number): void {
    this.#lazy.get(peer)?.delete(tree)
    this.#chokesSent.get(peer)?.delete(tree)
  }

  /** Forgets which choke messages were sent, so that they can be sent again. Called at each heartbeat. */
  resetChokes(): void {
    this.#chokesSent.clear()
  }

  /** Removes a peer that has left the mesh. */
  remove(peer: PeerId): void {
    this.#lazy.delete(peer)
    this.#chokesSent.delete(peer)
  }
}

function getOrCreate(sets: Map<PeerId, Set<number>>, peer: PeerId): Set<number> {
  const known = sets.get(peer)
  if (known !== undefined) return known
  const created = new Set<number>()
  sets.set(peer, created)
  return created
}
