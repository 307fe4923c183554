import type { Band, Measurement } from './experiment.ts'

/**
 * Formats a number with four significant digits (seven from 1000 up). Very large and very small numbers use exponential
 * notation.
 */
export function formatNumber(value: number): string {
  const size = Math.abs(value)
  if (needsExponent(size)) return formatRounded(Number(value.toPrecision(3)))
  return formatRounded(Number(value.toPrecision(size >= 1000 ? 7 : 4)))
}

/** Formats an already rounded number with all its digits. */
export function formatRounded(value: number): string {
  return needsExponent(Math.abs(value)) ? value.toExponential().replace('e+', 'e') : String(value)
}

/** Whether a magnitude is easier to read in exponential notation. */
function needsExponent(size: number): boolean {
  return Number.isFinite(size) && size !== 0 && (size < 0.001 || size >= 1e7)
}

/** Formats a value with its unit. Returns an empty string if there is no value. */
export function formatQuantity(value: number | undefined, unit: string | undefined): string {
  if (value === undefined) return ''
  return unit === undefined ? formatNumber(value) : `${formatNumber(value)} ${unit}`
}

/**
 * Formats a band as `1.9 to 2.1`, `at least 2` or `at most 5`. Narrow bands get more digits, so that their ends differ.
 */
export function formatBand({ min, max }: Band): string {
  if (min !== undefined && max !== undefined) {
    const decimals = decimalsFor(max - min)
    return [min, max].map((end) => formatRounded(Number(end.toFixed(decimals)))).join(' to ')
  }
  if (min !== undefined) return `at least ${formatNumber(min)}`
  return max === undefined ? 'anything' : `at most ${formatNumber(max)}`
}

/** Returns the number of decimals that shows two significant digits of `width`. */
function decimalsFor(width: number): number {
  return width > 0 ? Math.min(20, Math.max(0, 1 - Math.floor(Math.log10(width)))) : 4
}

/** Formats a confidence interval as `1.95 to 2.05`. Returns an empty string if there is none. */
export function formatInterval({ low, high }: Measurement): string {
  return low === undefined || high === undefined ? '' : `${formatNumber(low)} to ${formatNumber(high)}`
}
