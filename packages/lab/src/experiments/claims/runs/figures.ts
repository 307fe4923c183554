import type { Measurement } from '../../experiment.ts'

/** Wraps a computed value, which has no sampling error, as a measurement. */
export function exactly(value: number): Measurement {
  return { value }
}
