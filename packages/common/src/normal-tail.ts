import { exp } from './exponential.ts'
import { ln, ln1p, LOG10_E } from './logarithm.ts'

/**
 * Returns log10 of P(N > z) for a standard normal N, with bit-identical results on every engine. It works in log space,
 * so it also handles probabilities that are too small for a double (z above about 38). The relative error is below
 * 10^-13.
 */
export function log10UpperTail(z: number): number {
  if (z === Number.POSITIVE_INFINITY) return Number.NEGATIVE_INFINITY
  if (z < 0) return LOG10_E * ln1p(-upperTail(-z))
  return LOG10_E * (z < FRACTION_THRESHOLD ? ln(0.5 - center(z)) : lnDensity(z) - ln(continuedFraction(z)))
}

/** ln √(2π). */
const LN_ROOT_2PI = 0.9189385332046728
/** For z above this value, {@link continuedFraction} is faster and more precise than the series in {@link center}. */
const FRACTION_THRESHOLD = 2.5

/** Returns P(N > z) for z ≥ 0. */
function upperTail(z: number): number {
  if (z < FRACTION_THRESHOLD) return 0.5 - center(z)
  return z > 40 ? 0 : exp(lnDensity(z)) / continuedFraction(z)
}

/**
 * Returns P(0 < N < z). It multiplies the density by the series z + z³/3 + z⁵/(3·5) + … (Abramowitz and Stegun
 * 26.2.11). All terms are positive.
 */
function center(z: number): number {
  const square = z * z
  let term = z
  let sum = z
  for (let odd = 3; term > sum * 1e-17; odd += 2) {
    term *= square / odd
    sum += term
  }
  return exp(lnDensity(z)) * sum
}

/**
 * Returns the density divided by the upper tail, using Laplace's continued fraction z + 1/(z + 2/(z + 3/(z + …)))
 * (Abramowitz and Stegun 26.2.14). After n steps the error is about e^(-2z√n), so 360/z² steps keep it below 2^-52.
 */
function continuedFraction(z: number): number {
  let fraction = z
  for (let n = 8 + Math.ceil(360 / (z * z)); n >= 1; n--) fraction = z + n / fraction
  return fraction
}

function lnDensity(z: number): number {
  return -0.5 * z * z - LN_ROOT_2PI
}
