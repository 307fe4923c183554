import type { Measurement } from '../../experiment.ts'

/** Wraps a computed value as a measurement with no sampling error. */
export function exactly(value: number): Measurement {
  return { value }
}
