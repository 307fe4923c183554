import type { Measurement } from '../../../packages/lab/src/experiments/experiment.ts'
import { quantile } from '../../../packages/lab/src/experiments/measure.ts'
import type { Samples } from '../../../packages/lab/src/experiments/plan/measure-settings.ts'
import { predictNext, predictQuantile } from '../../../test/support/prediction.ts'

/** A measurement from a real cluster and the prediction from simulated ones. */
export interface PlanComparison {
  readonly metric: string
  readonly unit: string
  /** The prediction interval. Its `n` is the number of simulated samples. */
  readonly predicted: Measurement
  readonly measured: number
  /** The number of real samples. */
  readonly n: number
  readonly isInside: boolean
}

const TIMES = [
  ['detectMs', 'host failure detected by all'],
  ['killMs', 'process crash detected by all'],
  ['eventMs', 'event delivered to all'],
] as const
const QUANTILES = [
  [0.5, 'median'],
  [0.9, '90th percentile'],
] as const
/** The probability that all measurements fall inside their intervals if the simulation is accurate. */
const LEVEL = 0.95

/**
 * Compares a real cluster with simulated ones. Each prediction interval is for the same statistic and sample size as
 * the measurement. The levels are Bonferroni-corrected, so all intervals hold together in 95% of comparisons.
 */
export function comparePlan(simulated: Samples, real: Samples): PlanComparison[] {
  const times = TIMES.flatMap(([key, metric]) => (real[key].length === 0 ? [] : [{ key, metric }]))
  const level = 1 - (1 - LEVEL) / (times.length * QUANTILES.length + 1)
  const compared = times.flatMap(({ key, metric }) =>
    QUANTILES.map(([share, name]) => {
      const n = real[key].length
      const predicted = predictQuantile(simulated[key], n, share, { level })
      return toComparison(`${metric}, ${name}`, 'ms', predicted, quantile(real[key], share), n)
    }),
  )
  const [bytes = Number.NaN] = real.bytesPerSecond
  return [
    ...compared,
    toComparison('sent per member', 'bytes/s', predictNext(simulated.bytesPerSecond, { level }), bytes, 1),
  ]
}

function toComparison(
  metric: string,
  unit: string,
  predicted: Measurement,
  measured: number,
  n: number,
): PlanComparison {
  const { low = Number.NaN, high = Number.NaN } = predicted
  return { metric, unit, predicted, measured, n, isInside: measured >= low && measured <= high }
}

/** Formats a comparison as one line. */
export function describePlanComparison({ metric, unit, predicted, measured, n, isInside }: PlanComparison): string {
  const { low = Number.NaN, high = Number.NaN } = predicted
  const interval = `${Math.round(low)} … ${Math.round(high)}`
  const verdict = isInside ? 'inside' : 'OUTSIDE'
  return `${metric.padEnd(48)} ${Math.round(measured).toString().padStart(6)} ${unit.padEnd(8)} predicted ${interval.padEnd(14)} ${verdict} (n = ${n}, simulated ${predicted.n})`
}
