import type { Claim } from '../experiment.ts'

const PUSH_SUM: readonly Claim[] = [
  roundsClaim('1e-2', 20.8),
  roundsClaim('1e-4', 34.7),
  roundsClaim('1e-8', 60.9),
  {
    id: 'push-sum-slope',
    text: 'Push-sum takes O(log n + log 1/ε) rounds: additional rounds per digit of precision',
    measure: 'push-sum, rounds per digit',
    unit: 'rounds',
    provenance: 'pilot',
    band: { min: 6.5, max: 7 },
  },
  {
    id: 'mass-conserved',
    text: 'The sums over all nodes are conserved (maximum relative change)',
    measure: 'push-sum, change of the sums',
    published: 0,
    provenance: 'guarantee',
    band: { max: 1e-12 },
  },
]

const AVERAGING: readonly Claim[] = [
  factorClaim('matching', 'perfect matchings, 1/4', 0.25, 0.002),
  factorClaim('random', 'random pairs, 1/e', 0.3679, 0.004),
  factorClaim('sequential, first cycle', 'each node initiates one exchange, first cycle, 1/(2√e)', 0.3033, 0.003),
  {
    ...factorClaim('sequential', 'each node initiates one exchange, ten cycles in a fixed node order', 0.295, 0.004),
    provenance: 'pilot',
  },
  {
    id: 'count',
    text: 'COUNT: one node starts with 1; after 30 cycles every node estimates the size of 100,000 (maximum relative error)',
    measure: 'count, maximum error',
    published: 0.02,
    provenance: 'pilot',
    band: { max: 0.02 },
  },
]

const LAYER: readonly Claim[] = [
  layerClaim('push-pull', '10 % message loss: after 30 cycles every node counts the cluster to within 0.1 %', 0.001),
  {
    ...layerClaim('push-sum', '10 % message loss, without responses', 0.5),
    informative: 'push-sum has no responses by definition, so lost mass is never recovered; no source gives a figure',
  },
]

/** Claims from the papers and from our pilot runs. */
export const aggregationClaims: readonly Claim[] = [...PUSH_SUM, ...AVERAGING, ...LAYER]

function roundsClaim(error: string, published: number): Claim {
  return {
    id: `push-sum-${error}`,
    text: `Push-sum, 1000 nodes: rounds until every node is within ${Number(error)}`,
    measure: `push-sum, rounds to ${error}`,
    published,
    unit: 'rounds',
    provenance: 'pilot',
    band: { min: published - 0.8, max: published + 0.8 },
  }
}

function factorClaim(pairing: string, text: string, published: number, tolerance: number): Claim {
  return {
    id: `variance-${pairing.replace(/\W+/g, '-')}`,
    text: `Share of the variance that remains after one averaging cycle: ${text}`,
    measure: `variance left, ${pairing}`,
    published,
    provenance: 'formula',
    band: { min: published - tolerance, max: published + tolerance },
  }
}

function layerClaim(method: string, text: string, max: number): Claim {
  return {
    id: `layer-${method}`,
    text: `Production layer, ${method}, ${text}`,
    measure: `layer, ${method}, maximum error`,
    provenance: 'pilot',
    band: { max },
  }
}
