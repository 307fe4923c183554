import { BoundedMap } from '../../../base/bounded-map.ts'
import type { PeerId } from '../../../core/env.ts'
import type { Divergence, StoreComparison } from './comparison.ts'

/** Matches the number of peers that a store tracks. */
const MAX_PEERS = 32

/** Tracks the peers whose replicas differed at the last comparison, and since when. */
export class DivergenceTracker {
  readonly #byPeer = new BoundedMap<PeerId, Divergence>(MAX_PEERS)

  get all(): readonly Divergence[] {
    return [...this.#byPeer.values()]
  }

  note(comparison: StoreComparison): void {
    const { peer, startedAtMs, missingLocally, missingRemotely } = comparison
    if (missingLocally + missingRemotely === 0) this.#byPeer.delete(peer)
    else this.#byPeer.set(peer, { ...comparison, sinceMs: this.#byPeer.get(peer)?.sinceMs ?? startedAtMs })
  }
}
