const BARS = '▁▂▃▄▅▆▇█'

/** Values as bars of one character each, the greatest of them or `least` as the highest one. */
export function sparkline(values: readonly number[], least = 1): string {
  const most = Math.max(least, ...values)
  return values.map((value) => BARS[Math.round((Math.max(0, value) / most) * (BARS.length - 1))]).join('')
}
