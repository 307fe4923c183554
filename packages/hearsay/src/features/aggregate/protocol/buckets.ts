import { exp, ln } from 'hearsay-common'
import type { Bucket } from './messages.ts'

/**
 * The number of histogram buckets per doubling of the value. With 8, every value is within 4.4% of its bucket's
 * midpoint. Index 0 holds values near zero, and negative indexes hold negative values. Source: Masson, Rim, Lee,
 * "DDSketch", VLDB 2019. The bounds match OpenTelemetry's exponential histogram at scale 3.
 */
const PER_OCTAVE = 8
const LN2 = 0.6931471805599453
/** The natural logarithm of 2^-30 (about 10^-9). Magnitudes up to 2^-30 count as zero. */
const LN_MIN = -30 * LN2

/** The highest bucket index. Its bucket holds all values of 2^50 (about 10^15) or more. */
export const MAX_INDEX: number = 80 * PER_OCTAVE

/** Returns the index of the bucket that holds `value`. */
export function bucketIndex(value: number): number {
  if (value === 0) return 0
  const index = Math.ceil(((ln(Math.abs(value)) - LN_MIN) / LN2) * PER_OCTAVE)
  return Math.sign(value) * Math.min(MAX_INDEX, Math.max(0, index))
}

/**
 * Returns the value that represents a bucket. Its relative error is the same at the bucket's lower and upper bounds.
 */
export function bucketMidpoint(index: number): number {
  if (index === 0) return 0
  const upper = exp(LN_MIN + (Math.abs(index) / PER_OCTAVE) * LN2)
  return (Math.sign(index) * 2 * upper) / (1 + GROWTH)
}

const GROWTH = exp(LN2 / PER_OCTAVE)

/** Returns the midpoint of the bucket that contains the given quantile, or NaN if there are no buckets. */
export function quantileOf(buckets: readonly Bucket[], fraction: number): number {
  const sorted = [...buckets].sort((a, b) => a.index - b.index)
  let left = fraction * buckets.reduce((sum, { weight }) => sum + weight, 0)
  const bucket = sorted.find(({ weight }) => (left -= weight) <= 0) ?? sorted.at(-1)
  return bucket === undefined ? Number.NaN : bucketMidpoint(bucket.index)
}
