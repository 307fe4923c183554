import type { StudyClaim } from './study.ts'

/**
 * Creates a claim about the measurement `id`. If the claim is `unsourced`, its `text` is prefixed with "An unsourced
 * report claims ".
 */
export function claim(
  provenance: StudyClaim['provenance'],
  id: string,
  band: StudyClaim['band'],
  text: string,
): StudyClaim {
  const prefix = provenance === 'unsourced' ? 'An unsourced report claims ' : ''
  return { id, measure: id, provenance, band, text: prefix + text }
}
