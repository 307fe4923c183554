import type { Band, Claim, Experiment, Measurement, Measurements } from './experiment.ts'

/**
 * The outcome of a claim. Only `passes` and `fails` affect whether a run succeeds. A claim gets one of the other
 * verdicts if it is only informative, or if its figure has no verified source.
 */
export type Verdict = 'passes' | 'fails' | 'met' | 'missed' | 'not comparable' | 'informative'

/** A claim with its measurement and verdict. */
export interface EvaluatedClaim {
  readonly claim: Claim
  readonly measured: Measurement
  readonly verdict: Verdict
  /** Whether the measured value is in the claim's accepted range, regardless of the verdict. */
  readonly isInBand: boolean
}

/** Checks every claim of an experiment against the measurements. @throws Error if a measurement is missing */
export function evaluateClaims(
  experiment: Pick<Experiment, 'id' | 'claims'>,
  measurements: Measurements,
): EvaluatedClaim[] {
  return experiment.claims.map((claim) => {
    const measured = measurements[claim.measure]
    if (measured === undefined) throw new Error(`${experiment.id}: missing measurement "${claim.measure}"`)
    const isInBand = contains(claim.band, measured.value)
    return { claim, measured, isInBand, verdict: verdictOf(claim, isInBand) }
  })
}

function verdictOf({ provenance, informative }: Claim, isInBand: boolean): Verdict {
  if (provenance === 'memory' || provenance === 'unsourced') {
    if (informative !== undefined) return 'not comparable'
    return isInBand ? 'met' : 'missed'
  }
  if (informative !== undefined) return 'informative'
  return isInBand ? 'passes' : 'fails'
}

function contains({ min = Number.NEGATIVE_INFINITY, max = Number.POSITIVE_INFINITY }: Band, value: number): boolean {
  return value >= min && value <= max
}
