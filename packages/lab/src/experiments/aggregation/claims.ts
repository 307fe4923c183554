import type { Claim } from '../experiment.ts'

const PUSH_SUM: readonly Claim[] = [
  roundsClaim('1e-2', 20.8),
  roundsClaim('1e-4', 34.7),
  roundsClaim('1e-8', 60.9),
  {
    id: 'push-sum-slope',
    text: 'Push-sum: rounds are O(log n + log 1/ε); more of them for each further digit',
    measure: 'push-sum, rounds per digit',
    unit: 'rounds',
    provenance: 'pilot',
    band: { least: 6.5, most: 7 },
  },
  {
    id: 'mass-is-kept',
    text: 'The sums over all nodes stay what they were (greatest relative change)',
    measure: 'push-sum, change of the sums',
    published: 0,
    provenance: 'formula',
    band: { most: 1e-12 },
  },
]

const AVERAGING: readonly Claim[] = [
  factorClaim('matching', 'perfect matchings, 1/4', 0.25, 0.002),
  factorClaim('random', 'random pairs, 1/e', 0.3679, 0.004),
  factorClaim('sequential, first cycle', 'each node begins one exchange, first cycle, 1/(2√e)', 0.3033, 0.003),
  {
    ...factorClaim('sequential', 'the same over ten cycles; the order of the nodes is always the same', 0.295, 0.004),
    provenance: 'pilot',
  },
  {
    id: 'count',
    text: 'COUNT: one node begins with 1; after 30 cycles every node knows the size of 100,000 (greatest relative error)',
    measure: 'count, greatest error',
    published: 0.02,
    provenance: 'pilot',
    band: { most: 0.02 },
  },
]

const LAYER: readonly Claim[] = [
  layerClaim(
    'push-pull',
    'a tenth of all messages lost: every node counts all nodes within 1 ‰ after 30 cycles',
    0.001,
  ),
  {
    ...layerClaim('push-sum', 'the same without answers', 0.5),
    informative: 'push-sum has no answers by definition, so that what is lost is missing; no source gives a figure',
  },
]

/** What the papers and our pilots say. */
export const aggregationClaims: readonly Claim[] = [...PUSH_SUM, ...AVERAGING, ...LAYER]

function roundsClaim(error: string, published: number): Claim {
  return {
    id: `push-sum-${error}`,
    text: `Push-sum, 1000 nodes: rounds until everybody is within ${error}`,
    measure: `push-sum, rounds to ${error}`,
    published,
    unit: 'rounds',
    provenance: 'pilot',
    band: { least: published - 0.8, most: published + 0.8 },
  }
}

function factorClaim(how: string, text: string, published: number, off: number): Claim {
  return {
    id: `variance-${how.replace(/\W+/g, '-')}`,
    text: `What a cycle of averaging leaves of the variance: ${text}`,
    measure: `variance left, ${how}`,
    published,
    provenance: 'formula',
    band: { least: published - off, most: published + off },
  }
}

function layerClaim(method: string, text: string, most: number): Claim {
  return {
    id: `layer-${method}`,
    text: `The layer that ships, ${method}, ${text}`,
    measure: `layer, ${method}, greatest error`,
    provenance: 'pilot',
    band: { most },
  }
}
