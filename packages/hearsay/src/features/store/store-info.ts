import type { PeerId } from '../../core/env.ts'
import type { StoreComparison } from './protocol/replica/comparison.ts'
import type { MultiplexedStore } from './protocol/multiplexed-store.ts'
import type { ComparisonInfo, StoreInfo } from './store-api.ts'

/** Builds the public status of a store. `nameOf` maps a peer id to its member name. */
export function storeInfo(
  { name, replica: store, peers, recordsSent, recordsReceived, crossRegionRecords, isCatchingUp }: MultiplexedStore,
  nameOf: (peer: PeerId) => string,
): Omit<StoreInfo, 'mayWrite'> {
  const live = peers.live.map(({ id }) => id)
  const { comparison } = store
  return {
    name,
    size: store.size,
    isComplete: store.isComplete && !isCatchingUp,
    tombstones: store.tombstones,
    quarantined: store.quarantineSize,
    digest: store.digest,
    peers: live.map(nameOf).sort(),
    recordsSent,
    recordsReceived,
    crossRegionRecords,
    comparison: comparison && comparisonInfo(comparison, nameOf),
    fetched: store.fetched,
    divergent: store.divergences
      .filter(({ peer }) => live.includes(peer))
      .map((divergence) => ({ ...comparisonInfo(divergence, nameOf), since: divergence.sinceMs })),
  }
}

/** Converts a comparison to its public form. */
export function comparisonInfo(
  { peer, startedAtMs, missingLocally, missingRemotely }: StoreComparison,
  nameOf: (peer: PeerId) => string,
): ComparisonInfo {
  return { with: nameOf(peer), at: startedAtMs, missingLocally, missingRemotely }
}
