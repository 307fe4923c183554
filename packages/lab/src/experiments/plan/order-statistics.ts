import { Z95 } from 'hearsay-common'
import type { Measurement } from '../experiment.ts'
import { quantile } from '../measure.ts'

/**
 * Returns a quantile with a distribution-free 95 % interval from order statistics. The number of samples below the
 * true quantile is binomial, here in the normal approximation (David and Nagaraja, Order Statistics, 2003, 7.1). Where
 * there are too few samples to bound one side, that end is infinite: a dozen samples, for example, give no upper bound
 * on the 99th percentile.
 */
export function quantileOf(values: readonly number[], fraction: number): Measurement {
  const n = values.length
  if (n === 0) return { value: Number.NaN, n }
  const sorted = values.toSorted((a, b) => a - b)
  const half = Z95 * Math.sqrt(n * fraction * (1 - fraction))
  const at = (rank: number): number | undefined => sorted[rank - 1]
  return {
    value: quantile(sorted, fraction),
    low: at(Math.floor(n * fraction - half)) ?? Number.NEGATIVE_INFINITY,
    high: at(Math.ceil(n * fraction + half) + 1) ?? Number.POSITIVE_INFINITY,
    n,
  }
}

/**
 * Returns events per unit of time, with a 95 % interval for a Poisson count (Garwood's limits in Byar's approximation).
 * A count of 0 has an upper limit of 3.7.
 */
export function rateOf(count: number, time: number): Measurement {
  const above = count + 1
  const byar = (k: number, z: number): number => k * (1 - 1 / (9 * k) + z / (3 * Math.sqrt(k))) ** 3
  const low = count === 0 ? 0 : byar(count, -Z95)
  return { value: count / time, low: low / time, high: byar(above, Z95) / time, n: count }
}
