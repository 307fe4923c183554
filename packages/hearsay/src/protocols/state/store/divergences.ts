import { RecentMap } from '../../../base/recent-map.ts'
import type { PeerId } from '../../../core/env.ts'
import type { Divergence, StoreComparison } from './comparison.ts'

/** As many as a store has partners. */
const MAX_PEERS = 32

/** With whom this node's copy was not equal when they were last compared, and since when. */
export class Divergences {
  readonly #byPeer = new RecentMap<PeerId, Divergence>(MAX_PEERS)

  get all(): readonly Divergence[] {
    return [...this.#byPeer.values()]
  }

  note(comparison: StoreComparison): void {
    const { peer, beganMs, missingHere, missingThere } = comparison
    if (missingHere + missingThere === 0) this.#byPeer.delete(peer)
    else this.#byPeer.set(peer, { ...comparison, sinceMs: this.#byPeer.get(peer)?.sinceMs ?? beganMs })
  }
}
