import type { Measurement, Measurements } from './experiment.ts'
import { maxOf, minOf } from './measure.ts'

/**
 * Merges independent runs into one set of measurements.
 *
 * Means are averaged. For a minimum or maximum, the most extreme value is kept. A mean's confidence interval is
 * computed from the runs' own intervals, because there are too few runs to estimate it from their spread.
 *
 * @throws Error if a measurement from the first run is missing in another run.
 */
export function combine(runs: readonly Measurements[]): Measurements {
  const [first] = runs
  if (first === undefined) throw new Error('there are no runs to combine')
  if (runs.length === 1) return first
  return Object.fromEntries(
    Object.keys(first).map((name) => [name, combineOne(runs.map((run) => requireMeasurement(run, name)))]),
  )
}

function requireMeasurement(run: Measurements, name: string): Measurement {
  const measured = run[name]
  if (measured === undefined) throw new Error(`measurement "${name}" is missing from some runs`)
  return measured
}

function combineOne(runs: readonly Measurement[]): Measurement {
  const n = runs.reduce((sum, run) => sum + (run.n ?? 0), 0)
  const { extreme } = runs[0] as Measurement
  if (extreme !== undefined) {
    const { value } = (extreme === 'min' ? minOf : maxOf)(runs.map((run) => run.value))
    return { value, extreme, ...(n === 0 ? {} : { n }) }
  }
  const value = runs.reduce((sum, run) => sum + run.value, 0) / runs.length
  const low = combinedHalfWidth(runs.map((run) => (run.low === undefined ? undefined : run.value - run.low)))
  const high = combinedHalfWidth(runs.map((run) => (run.high === undefined ? undefined : run.high - run.value)))
  return {
    value,
    ...(low === undefined ? {} : { low: value - low }),
    ...(high === undefined ? {} : { high: value + high }),
    ...(n === 0 ? {} : { n }),
  }
}

/**
 * Returns the half-width of the confidence interval for a mean of independent inputs. `distances` holds each input's
 * half-width. Returns `undefined` if a half-width is missing.
 */
function combinedHalfWidth(distances: readonly (number | undefined)[]): number | undefined {
  let sum = 0
  for (const distance of distances) {
    if (distance === undefined) return undefined
    sum += distance * distance
  }
  return Math.sqrt(sum) / distances.length
}
