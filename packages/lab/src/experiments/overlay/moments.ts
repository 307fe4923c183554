/** Returns the population standard deviation. */
export function standardDeviation(values: readonly number[]): number {
  const mean = meanValue(values)
  return Math.sqrt(meanValue(values.map((value) => (value - mean) * (value - mean))))
}

/** Returns the fraction of values that lie near the mean. `tolerance` is relative to the mean. */
export function shareNearMean(values: readonly number[], tolerance: number): number {
  const mean = meanValue(values)
  return values.filter((value) => Math.abs(value - mean) <= tolerance * mean).length / values.length
}

function meanValue(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length
}
