import type { Claim, Provenance } from '../experiment.ts'

/** Creates a claim that a measurement equals `published`, within `tolerance`. */
export function near(
  measure: string,
  text: string,
  published: number,
  tolerance: number,
  provenance: Provenance,
  unit?: string,
): Claim {
  const band = { min: published - tolerance, max: published + tolerance }
  const claim = { id: measure, text, measure, published, provenance, band }
  return unit === undefined ? claim : { ...claim, unit }
}
