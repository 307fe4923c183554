/** The 97.5th percentile of the standard normal distribution, for 95% confidence intervals. */
export const Z95 = 1.959963984540054

/** A confidence interval for a proportion. */
export interface ProportionInterval {
  readonly low: number
  readonly high: number
}

/**
 * Returns the 95% Wilson score interval for `successes` out of `trials` independent trials (Wilson, "Probable
 * inference, the law of succession, and statistical inference", JASA 22, 1927). It remains accurate for few trials and
 * for proportions near 0 or 1.
 */
export function wilsonInterval(successes: number, trials: number): ProportionInterval {
  const proportion = successes / trials
  const square = Z95 * Z95
  const center = (proportion + square / (2 * trials)) / (1 + square / trials)
  const half =
    (Z95 / (1 + square / trials)) * Math.sqrt((proportion * (1 - proportion)) / trials + square / (4 * trials * trials))
  return { low: Math.max(0, center - half), high: Math.min(1, center + half) }
}
