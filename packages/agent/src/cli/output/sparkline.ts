const BARS = '▁▂▃▄▅▆▇█'

/** Draws one bar character per value. A full bar represents the largest value or `minScale`, whichever is greater. */
export function sparkline(values: readonly number[], minScale = 1): string {
  const scale = Math.max(minScale, ...values)
  return values.map((value) => BARS[Math.round((Math.max(0, value) / scale) * (BARS.length - 1))]).join('')
}
