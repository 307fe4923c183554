import type { PeerId } from '../../core/env.ts'
import type { OpenStore, StoreComparison } from '../../protocols/state/index.ts'
import type { ComparisonInfo, StoreInfo } from './store-api.ts'

/** How a store stands. @param nameOf names members */
export function storeInfo({ name, store, partners, traffic }: OpenStore, nameOf: (peer: PeerId) => string): StoreInfo {
  const { live } = partners
  const { comparison } = store
  return {
    name,
    size: store.size,
    digest: store.digest,
    partners: live.map(nameOf).sort(),
    ...traffic,
    comparison: comparison && comparisonInfo(comparison, nameOf),
    fetched: store.fetched,
    differing: store.divergences
      .filter(({ peer }) => live.includes(peer))
      .map((divergence) => ({ ...comparisonInfo(divergence, nameOf), since: divergence.sinceMs })),
  }
}

/** A comparison as the application sees it. */
export function comparisonInfo(
  { peer, beganMs, missingHere, missingThere }: StoreComparison,
  nameOf: (peer: PeerId) => string,
): ComparisonInfo {
  return { with: nameOf(peer), at: beganMs, missingHere, missingThere }
}
