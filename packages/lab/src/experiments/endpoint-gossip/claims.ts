import type { Claim } from '../experiment.ts'

/** Claims derived from Cassandra's rules and from our pilot runs. */
export const endpointGossipClaims: readonly Claim[] = [
  {
    id: 'messages',
    text: 'Without failures: three messages per exchange, with one exchange per second plus an occasional one with a seed',
    measure: 'messages, per node per second',
    published: 3,
    provenance: 'formula',
    band: { min: 3, max: 4 },
  },
  {
    id: 'spreading',
    text: 'A new value reaches all 300 nodes slightly sooner than it would with exchanges at random times',
    measure: 'time to spread a value',
    published: 6.26,
    unit: 's',
    provenance: 'formula',
    band: { min: 4.5, max: 6.3 },
  },
  {
    id: 'one-cluster',
    text: 'Nodes that know only the seeds form one cluster within 15 s (maximum)',
    measure: 'time to form the cluster',
    provenance: 'pilot',
    unit: 's',
    band: { max: 15 },
  },
  convictionClaim('first', 21, 2),
  convictionClaim('median', 24.1, 1),
  convictionClaim('last', 27.1, 2),
  {
    id: 'no-false-conviction',
    text: 'No live node is convicted (number of convictions)',
    measure: 'false convictions',
    published: 0,
    provenance: 'pilot',
    band: { max: 0 },
  },
]

function convictionClaim(which: string, published: number, tolerance: number): Claim {
  return {
    id: `conviction-${which}`,
    text: `φ 8, 100 nodes, one crash: time until the ${which} conviction (mean)`,
    measure: `conviction, ${which}`,
    published,
    unit: 's',
    provenance: 'pilot',
    band: { min: published - tolerance, max: published + tolerance },
  }
}
