import type { Measurement } from '../experiment.ts'

/** Returns `part` as a percentage of `whole`, or 0 if `whole` is 0. */
export function ratio(part: number, whole: number): Measurement {
  return { value: whole === 0 ? 0 : (100 * part) / whole }
}
