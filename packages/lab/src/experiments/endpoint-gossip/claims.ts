import type { Claim } from '../experiment.ts'

/** What Cassandra's rules and our pilots of them say. */
export const endpointGossipClaims: readonly Claim[] = [
  {
    id: 'messages',
    text: 'Nothing fails: three messages for each exchange, one exchange a second and now and then one with a seed',
    measure: 'messages, per node and second',
    published: 3,
    provenance: 'formula',
    band: { least: 3, most: 4 },
  },
  {
    id: 'spreading',
    text: 'A new value reaches all of 300 nodes a little sooner than if all called at random moments: then after H(299) · 299/300 on average',
    measure: 'until all know a value',
    published: 6.26,
    unit: 's',
    provenance: 'formula',
    band: { least: 4.5, most: 6.3 },
  },
  {
    id: 'one-cluster',
    text: 'Nodes that know nobody but the seeds are one cluster within 15 s (greatest)',
    measure: 'until all know all',
    provenance: 'pilot',
    unit: 's',
    band: { most: 15 },
  },
  convictionClaim('first', 21, 2),
  convictionClaim('median', 24.1, 1),
  convictionClaim('last', 27.1, 2),
  {
    id: 'no-false-conviction',
    text: 'Nobody is convicted who lives (convictions)',
    measure: 'false convictions',
    published: 0,
    provenance: 'pilot',
    band: { most: 0 },
  },
]

function convictionClaim(which: string, published: number, off: number): Claim {
  return {
    id: `conviction-${which}`,
    text: `φ 8, 100 nodes: one crashes, and the ${which} of the others convicts it (mean)`,
    measure: `conviction, ${which}`,
    published,
    unit: 's',
    provenance: 'pilot',
    band: { least: published - off, most: published + off },
  }
}
