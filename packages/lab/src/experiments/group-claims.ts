import type { EvaluatedClaim, Verdict } from './evaluate-claims.ts'
import type { Claim, Provenance } from './experiment.ts'

/** The kinds of claims. Reports list and count each kind separately, and never add them up. */
export type ClaimKind = 'guarantee' | 'published' | 'formula' | 'guard' | 'unchecked'

/** The number of claims of one kind, by outcome. */
export interface ClaimCounts {
  /** The claims that pass, or are met. */
  readonly inRange: number
  /** The claims that fail, or are missed. */
  readonly outOfRange: number
  /** The claims that are informative or not comparable. */
  readonly undecided: number
}

/** A section of a report, with the claims of one kind. */
export interface ClaimGroup {
  readonly kind: ClaimKind
  readonly title: string
  readonly explanation: string
  readonly claims: readonly EvaluatedClaim[]
  readonly counts: ClaimCounts
}

/** The kind of claim that each provenance counts as. */
export const KINDS: Readonly<Record<Provenance, ClaimKind>> = {
  guarantee: 'guarantee',
  source: 'published',
  formula: 'formula',
  pilot: 'guard',
  memory: 'unchecked',
  unsourced: 'unchecked',
}

const GROUPS: readonly (readonly [ClaimKind, string, string])[] = [
  ['guarantee', 'Guarantees', 'These must hold with any parameters and seed.'],
  ['published', 'Published figures', 'A pass reproduces a result in a paper or specification.'],
  ['formula', 'Formulas', 'A pass means that the measurement matches a formula.'],
  ['guard', 'Regression guards', 'We chose these ranges, or took them from earlier runs. A pass reproduces nothing.'],
  [
    'unchecked',
    'Figures without a checked source',
    'A figure is met if the measurement is in the accepted range. That describes this model, and does not verify the figure.',
  ],
]

/** Groups claims by their kind, and omits empty groups. */
export function groupClaims(all: readonly EvaluatedClaim[]): ClaimGroup[] {
  return GROUPS.map(([kind, title, explanation]) => {
    const claims = all.filter(({ claim }) => KINDS[claim.provenance] === kind)
    const count = (...verdicts: Verdict[]): number => claims.filter(({ verdict }) => verdicts.includes(verdict)).length
    const counts = {
      inRange: count('passes', 'met'),
      outOfRange: count('fails', 'missed'),
      undecided: count('informative', 'not comparable'),
    }
    return { kind, title, explanation, claims, counts }
  }).filter(({ claims }) => claims.length > 0)
}

/** Returns the totals of a group as text, such as "Regression guards: 3 of 4 pass, 1 undecided". */
export function describeGroup({ kind, title, counts: { inRange, outOfRange, undecided } }: ClaimGroup): string {
  const decided = inRange + outOfRange
  const parts = [
    ...(decided === 0 ? [] : [`${inRange} of ${decided} ${kind === 'unchecked' ? 'met' : 'pass'}`]),
    ...(undecided === 0 ? [] : [`${undecided} undecided`]),
  ]
  return `${title}: ${parts.join(', ')}`
}

/** Returns the verdict as text. If the claim is only informative, appends "in range" or "out of range". */
export function describeVerdict({ verdict, isInBand }: EvaluatedClaim): string {
  if (verdict !== 'informative' && verdict !== 'not comparable') return verdict
  return `${verdict}, ${isInBand ? 'in' : 'out of'} range`
}

/**
 * Returns the unit to show beside a claim's text. A guarantee without a unit gets "violations", because its measurement
 * counts how often the guarantee was broken.
 */
export function unitOf({ unit, provenance, band }: Claim): string | undefined {
  return unit ?? (provenance === 'guarantee' && band.max === 0 ? 'violations' : undefined)
}
