const THREE_DIGITS = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 })
const WHOLE = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 })
const TIME = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' })

/** Rounds a number to three significant digits for display. Digits before the decimal point are never dropped. */
export function number(value: number): string {
  if (typeof value !== 'number' || Number.isNaN(value)) return '–' // a field that a newer agent no longer sends
  return (Math.abs(value) >= 100 ? WHOLE : THREE_DIGITS).format(Math.abs(value) < 1e-6 ? 0 : value)
}

/** Formats a number with its unit: `quantity(12.34, 'ms')` is "12.3 ms". */
export function quantity(value: number, unit: string): string {
  return `${number(value)} ${unit}`.trim()
}

/** Formats milliseconds in the most readable unit, from "0.25 ms" to "3 days". */
export function duration(ms: number): string {
  const size = Math.abs(ms)
  if (size < 1000) return quantity(ms, 'ms')
  if (size < 120_000) return quantity(ms / 1000, 's')
  if (size < 7_200_000) return quantity(Math.round(ms / 60_000), 'min')
  return size < 172_800_000 ? quantity(Math.round(ms / 3_600_000), 'h') : count(Math.round(ms / 86_400_000), 'day')
}

/** Formats a size, such as "1.5 KiB". */
export function bytes(size: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, size || 0)) / 10))
  return quantity(size / 1024 ** power, ['B', 'KiB', 'MiB', 'GiB', 'TiB'][power] as string)
}

/** Formats a count with its noun, such as "1 member" or "1,200 members". */
export function count(value: number, noun: string, plural = `${noun}s`): string {
  return quantity(value, value === 1 ? noun : plural)
}

/** Formats a fraction from 0 to 1 as a percentage, such as "99.5%". */
export function percent(fraction: number): string {
  return `${number(fraction * 100)}%`
}

/** Formats a rate: `rate(12, 'packets')` is "12 packets/s". */
export function rate(perSecond: number, unit: string): string {
  return quantity(perSecond, `${unit}/s`)
}

/** Formats milliseconds since the epoch as a local time, such as "14:05:09". */
export function timeOfDay(at: number): string {
  return Number.isNaN(new Date(at).getTime()) ? 'invalid time' : TIME.format(at)
}

/** Shortens text for use in a canvas or a label, where text cannot wrap. */
export function shorten(text: string, maxLength: number): string {
  return text?.length > maxLength ? `${text.slice(0, maxLength - 1)}…` : text
}
