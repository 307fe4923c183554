const BARS = '▁▂▃▄▅▆▇█'

/** Draws one bar character per value. A full bar stands for the largest value, but never for less than `minScale`. */
export function sparkline(values: readonly number[], minScale = 1): string {
  const scale = Math.max(minScale, ...values)
  return values.map((value) => BARS[Math.round((Math.max(0, value) / scale) * (BARS.length - 1))]).join('')
}
