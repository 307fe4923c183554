import type { StudyClaim } from './study.ts'

/**
 * Creates a claim about the measurement `id`. An `unsourced` claim gets the prefix "The notes claim, without a source,
 * " before its `text`.
 */
export function claim(
  provenance: StudyClaim['provenance'],
  id: string,
  band: StudyClaim['band'],
  text: string,
): StudyClaim {
  const prefix = provenance === 'unsourced' ? 'The notes claim, without a source, ' : ''
  return { id, measure: id, provenance, band, text: prefix + text }
}
