import { exp, ln1p, LOG10_E } from 'hearsay-common'

/**
 * Returns -log10 of the logistic approximation of the normal upper tail at `z`, as in Akka and Pekko: the tail is e/(1
 * + e) with e = exp(-z(1.5976 + 0.070566 z²)). It is computed in log space, so it neither saturates at 323 nor loses
 * precision near 0.
 */
export function logisticPhi(z: number): number {
  const exponent = z * (1.5976 + 0.070566 * z * z)
  return LOG10_E * (Math.max(0, exponent) + ln1p(exp(-Math.abs(exponent))))
}
