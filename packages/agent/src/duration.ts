const UNIT_MS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 } as const
const DURATION = /^(.*?)(ms|s|m|h)?$/s

/** The unit of a bare number in a duration, and of the parsed value. */
export type DurationUnit = 'ms' | 's'

/** Parses a duration such as `500ms`, `2s`, `5m` or `1h`. Returns undefined for any other text. */
export function parseDuration(text: string, unit: DurationUnit): number | undefined {
  const [, digits = '', suffix] = DURATION.exec(text) ?? []
  const amount = digits.trim() === '' ? Number.NaN : Number(digits)
  const value = suffix === undefined ? amount : (amount * UNIT_MS[suffix as keyof typeof UNIT_MS]) / UNIT_MS[unit]
  return Number.isFinite(value) ? value : undefined
}
