import { exp } from '../../../base/exponential.ts'
import { ln } from '../../../base/logarithm.ts'
import type { Bucket } from './messages.ts'

/**
 * Buckets whose bounds grow by 2^(1/8), so that any value is within 4.4 % of its bucket's middle (Masson, Rim, Lee,
 * "DDSketch", VLDB 2019, with the bounds of OpenTelemetry's exponential histogram at scale 3). Number 0 is for what is
 * nearly 0; values below it have the negative numbers.
 */
const PER_OCTAVE = 8
const LN2 = 0.6931471805599453
/** ln of 2^-30 (10^-9), up to which a value counts as 0. */
const LN_LEAST = -30 * LN2

/** The greatest number of a bucket: of values from 2^50 (10^15) on. */
export const MAX_INDEX: number = 80 * PER_OCTAVE

/** The number of a value's bucket. */
export function bucketOf(value: number): number {
  if (value === 0) return 0
  const index = Math.ceil(((ln(Math.abs(value)) - LN_LEAST) / LN2) * PER_OCTAVE)
  return Math.sign(value) * Math.min(MAX_INDEX, Math.max(0, index))
}

/** The value that is off by the same share from both bounds of a bucket. */
export function middleOf(index: number): number {
  if (index === 0) return 0
  const upper = exp(LN_LEAST + (Math.abs(index) / PER_OCTAVE) * LN2)
  return (Math.sign(index) * 2 * upper) / (1 + GROWTH)
}

const GROWTH = exp(LN2 / PER_OCTAVE)

/** The middle of the bucket in which the value lies that a share of all values do not exceed. */
export function quantileOf(buckets: readonly Bucket[], share: number): number {
  const sorted = [...buckets].sort((a, b) => a.index - b.index)
  let left = share * buckets.reduce((sum, { weight }) => sum + weight, 0)
  const bucket = sorted.find(({ weight }) => (left -= weight) <= 0) ?? sorted.at(-1)
  return bucket === undefined ? Number.NaN : middleOf(bucket.index)
}
