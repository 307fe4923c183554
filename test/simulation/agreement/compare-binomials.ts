import { Rng } from 'hearsay-common'
import { binomial } from '../../../packages/lab/src/population/index.ts'
import { binomialProbabilities, chiSquare, chiSquareLimit, meanAndError } from './statistics.ts'

/** Covers both algorithms, the boundary between them, and probabilities on both sides of 1/2. */
const CASES: readonly (readonly [trials: number, p: number])[] = [
  [7, 0.3],
  [40, 0.2],
  [1000, 0.0099],
  [1000, 0.0101],
  [25, 0.45],
  [300, 0.5],
  [300, 0.93],
  [100_000, 0.001],
  [5000, 0.37],
]

/**
 * Runs a chi-square test of samples against the exact distribution. Returns the statistic divided by its limit for each
 * case.
 */
export function binomialAgreement(samples: number, seed: number): { label: string; distance: number }[] {
  return CASES.map(([trials, p]) => {
    const rng = new Rng(seed)
    const seen: number[] = []
    for (let i = 0; i < samples; i++) {
      const k = binomial(() => rng.next(), trials, p)
      seen[k] = (seen[k] ?? 0) + 1
    }
    const expectedCount = binomialProbabilities(trials, p).map((probability) => probability * samples)
    const { statistic, degrees } = chiSquare(seen, expectedCount)
    return { label: `binomial(${trials}, ${p})`, distance: statistic / chiSquareLimit(degrees) }
  })
}

/**
 * Checks the mean and variance for 10^12 trials. Returns each deviation divided by the limit of 3.9 standard errors (p
 * = 10^-4).
 */
export function hugeBinomialAgreement(samples: number, seed: number): { label: string; distance: number }[] {
  return [1e-6, 0.25, 0.5, 0.999].flatMap((p) => {
    const rng = new Rng(seed)
    const trials = 1e12
    const scale = Math.sqrt(trials * p * (1 - p))
    const z = Array.from({ length: samples }, () => (binomial(() => rng.next(), trials, p) - trials * p) / scale)
    const first = meanAndError(z)
    const second = meanAndError(z.map((value) => value * value))
    return [
      { label: `mean of binomial(1e12, ${p})`, distance: Math.abs(first.mean) / first.error / 3.9 },
      { label: `variance of binomial(1e12, ${p})`, distance: Math.abs(second.mean - 1) / second.error / 3.9 },
    ]
  })
}
