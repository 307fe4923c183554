import type { Band, Measurement } from './experiment.ts'

/**
 * Formats a number with four significant digits. Numbers from 1000 up get seven digits. Very large and very small
 * numbers use exponential notation.
 */
export function formatNumber(value: number): string {
  const size = Math.abs(value)
  if (needsExponent(size)) return formatRounded(Number(value.toPrecision(3)))
  return formatRounded(Number(value.toPrecision(size >= 1000 ? 7 : 4)))
}

/** Formats a number without dropping any digits. The number must already be rounded. */
export function formatRounded(value: number): string {
  return needsExponent(Math.abs(value)) ? value.toExponential().replace('e+', 'e') : String(value)
}

/** Whether a magnitude is easier to read in exponential notation. */
function needsExponent(size: number): boolean {
  return Number.isFinite(size) && size !== 0 && (size < 0.001 || size >= 1e7)
}

/** Formats a value with its unit. Values of 1000 or more have no decimals. Returns an empty string for `undefined`. */
export function formatQuantity(value: number | undefined, unit?: string): string {
  if (value === undefined) return ''
  const { factor, suffix } = displayOf(unit)
  const shown = value * factor
  return formatNumber(Math.abs(shown) >= 1000 ? Math.round(shown) : shown) + suffix
}

/**
 * Formats a band as `1.9 to 2.1`, `at least 2` or `at most 5`. Narrow bands get more digits, so that the two bounds do
 * not look equal.
 */
export function formatBand({ min, max }: Band, unit?: string): string {
  if (min !== undefined && max !== undefined) {
    const { factor, suffix } = displayOf(unit)
    const decimals = decimalsFor((max - min) * factor)
    return [min, max].map((end) => formatRounded(Number((end * factor).toFixed(decimals)))).join(' to ') + suffix
  }
  if (min === Number.MIN_VALUE) return `above ${formatQuantity(0, unit)}`
  if (min !== undefined) return `at least ${formatQuantity(min, unit)}`
  return max === undefined ? 'anything' : `at most ${formatQuantity(max, unit)}`
}

/** Returns the factor and suffix for displaying a unit. The unit `fraction` is shown as a percentage. */
function displayOf(unit: string | undefined): { factor: number; suffix: string } {
  if (unit === 'fraction') return { factor: 100, suffix: ' %' }
  return { factor: 1, suffix: unit === undefined ? '' : ` ${unit}` }
}

/** Returns how many decimals are needed to show two significant digits of `width`. */
function decimalsFor(width: number): number {
  return width > 0 ? Math.min(20, Math.max(0, 1 - Math.floor(Math.log10(width)))) : 4
}

/** Formats a confidence interval as `1.95 to 2.05`. Returns an empty string if there is none. */
export function formatInterval({ low, high }: Measurement, unit?: string): string {
  if (low === undefined || high === undefined) return ''
  return `${formatQuantity(low * displayOf(unit).factor)} to ${formatQuantity(high, unit)}`
}
