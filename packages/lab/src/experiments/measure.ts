import { wilsonInterval, Z95 } from 'hearsay-common'
import type { Measurement } from './experiment.ts'

/** Returns the mean of independent samples, with a 95 % confidence interval from the normal approximation. */
export function meanOf(values: readonly number[]): Measurement {
  const n = values.length
  const mean = values.reduce((sum, value) => sum + value, 0) / n
  if (n < 2) return { value: mean, n }
  const variance = values.reduce((sum, value) => sum + (value - mean) * (value - mean), 0) / (n - 1)
  const half = Z95 * Math.sqrt(variance / n)
  return { value: mean, low: mean - half, high: mean + half, n }
}

/**
 * Returns the proportion of successful trials and its 95% Wilson interval. This kind of interval stays accurate near 0
 * and 1.
 */
export function proportionOf(hits: number, trials: number): Measurement {
  return { value: hits / trials, ...wilsonInterval(hits, trials), n: trials }
}

/**
 * Returns the nearest-rank quantile for a `fraction` from 0 to 1, or NaN if the list is empty.
 *
 * @param tie - Which value to return if the quantile falls exactly between two values. This happens for the median of a
 *   list of even length.
 */
export function quantile(values: readonly number[], fraction: number, tie: 'lower' | 'upper' = 'lower'): number {
  const sorted = values.toSorted((a, b) => a - b)
  const position = fraction * sorted.length
  const index = tie === 'lower' ? Math.ceil(position) - 1 : Math.floor(position)
  return sorted[Math.min(sorted.length - 1, Math.max(0, index))] ?? Number.NaN
}

/**
 * Returns the minimum of a non-empty list, as a measurement. When runs are combined, this measurement keeps their
 * minimum instead of their mean.
 */
export function minOf(values: readonly number[]): Measurement {
  return { value: Math.min(...values), n: values.length, extreme: 'min' }
}

/**
 * Returns the maximum of a non-empty list as a measurement. Across repeated runs, the measurement keeps the maximum
 * instead of the mean.
 */
export function maxOf(values: readonly number[]): Measurement {
  return { value: Math.max(...values), n: values.length, extreme: 'max' }
}

/** Yields to the event loop. @throws The signal's reason if it has aborted */
export async function yieldToEventLoop(signal: AbortSignal): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve))
  signal.throwIfAborted()
}
