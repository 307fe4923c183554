import { quantile } from '../../packages/lab/src/experiments/measure.ts'

/** Summary statistics of a list of measurements. */
export interface Summary {
  readonly n: number
  readonly min: number
  readonly median: number
  readonly p95: number
  readonly max: number
}

/** Returns the summary statistics of a non-empty list. */
export function summarize(values: readonly number[]): Summary {
  const at = (share: number): number => quantile(values, share, 'upper') || 0
  return { n: values.length, min: at(0), median: at(0.5), p95: at(0.95), max: at(1) }
}

/** Formats a summary as "min / median / p95 / max", in whole milliseconds. */
export function describeSummary({ n, min, median, p95, max }: Summary): string {
  return `${[min, median, p95, max].map((ms) => Math.round(ms)).join(' / ')} ms (n = ${n})`
}
