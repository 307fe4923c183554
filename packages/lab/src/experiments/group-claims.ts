import type { EvaluatedClaim } from './evaluate-claims.ts'
import type { Provenance } from './experiment.ts'

/** A section of a report. It has a title, an explanation and a list of claims. The claims come from similar sources. */
export interface ClaimGroup {
  readonly title: string
  readonly explanation: string
  readonly claims: readonly EvaluatedClaim[]
}

const GROUPS: readonly (readonly [readonly Provenance[], string, string])[] = [
  [['guarantee'], 'Guarantees', 'These must hold with any parameters and seed.'],
  [['source'], 'Published figures', 'A pass reproduces a figure in a paper or specification.'],
  [['formula'], 'Formulas', 'A pass means that the measurement matches a formula.'],
  [['pilot'], 'Regression guards', 'These ranges come from earlier runs of this code. A pass confirms nothing else.'],
  [
    ['memory', 'unsourced'],
    'Figures without a checked source',
    'A figure is met if the measurement is in the accepted range. That describes this model, and does not verify the figure.',
  ],
]

/** Groups claims by their provenance, and omits empty groups. */
export function groupClaims(all: readonly EvaluatedClaim[]): ClaimGroup[] {
  return GROUPS.map(([provenances, title, explanation]) => ({
    title,
    explanation,
    claims: all.filter(({ claim }) => provenances.includes(claim.provenance)),
  })).filter(({ claims }) => claims.length > 0)
}

/** Returns the verdict as text. If the claim is only informative, appends "in range" or "out of range". */
export function describeVerdict({ verdict, isInBand }: EvaluatedClaim): string {
  if (verdict !== 'informative' && verdict !== 'not comparable') return verdict
  return `${verdict}, ${isInBand ? 'in' : 'out of'} range`
}
