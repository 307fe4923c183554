import { exp, ln } from 'hearsay-common'
import { WeightedSampler } from 'hearsay-extras/unstable'
import type { Env, PeerId, PeerSampler } from 'hearsay/core'
import type { SamplerFactory } from './rumor-cluster.ts'
import type { SiteMap } from './two-continents.ts'

/**
 * Returns the weight that site `self` gives each site when it picks a peer. Nearer sites weigh more, following the
 * sorted-list distribution of Demers et al. (section 3.1). The weight of `self` is 0.
 */
export function sortedListWeights(map: SiteMap, self: number, a: number): number[] {
  const distances = Array.from({ length: map.sites }, (_, other) => map.distance(self, other))
  const counts = new Map<number, number>()
  for (const [other, d] of distances.entries()) if (other !== self) counts.set(d, (counts.get(d) ?? 0) + 1)
  const weights = new Map<number, number>()
  let before = 1
  for (const d of [...counts.keys()].sort((one, other) => one - other)) {
    const upTo = before + (counts.get(d) as number)
    weights.set(d, (power(before, 1 - a) - power(upTo, 1 - a)) / (upTo - before))
    before = upTo
  }
  return distances.map((d, other) => (other === self ? 0 : (weights.get(d) as number)))
}

/** Returns weights proportional to d^−a. */
export function powerWeights(map: SiteMap, self: number, a: number): number[] {
  return Array.from({ length: map.sites }, (_, other) => (other === self ? 0 : power(map.distance(self, other), -a)))
}

/**
 * Returns a factory for the production `WeightedSampler`, configured to choose among all nodes with no minimum weight.
 */
export function weightedBy(weightsOf: (self: number) => number[]): SamplerFactory {
  return (env: Env, nodes: number): PeerSampler => {
    const weights = weightsOf(env.self)
    const neighbors = Array.from({ length: nodes }, (_, i) => i as PeerId).filter((peer) => peer !== env.self)
    const allPeers: PeerSampler = { neighbors, sample: () => [] }
    return new WeightedSampler(
      allPeers,
      (peer) => weights[peer] as number,
      () => env.random(),
      { floor: 0 },
    )
  }
}

function power(base: number, exponent: number): number {
  return exp(exponent * ln(base))
}
