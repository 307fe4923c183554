/** Returns `value` if it is a finite number of at least `min`. Otherwise throws a RangeError that names the field. */
export function atLeast(value: unknown, min: number, field: string): number {
  if (isNumber(value) && value >= min && value < Number.POSITIVE_INFINITY) return value
  throw new RangeError(`${field}: ${formatValue(value)} is not a number of at least ${min}`)
}

/** Returns `value` if it is a finite number. Otherwise throws a RangeError that names the field. */
export function finite(value: unknown, field: string): number {
  if (isNumber(value) && Number.isFinite(value)) return value
  throw new RangeError(`${field}: ${formatValue(value)} is not a finite number`)
}

/** Returns `value` if it is a finite positive number. Otherwise throws a RangeError that names the field. */
export function positive(value: unknown, field: string): number {
  if (isNumber(value) && value > 0 && value < Number.POSITIVE_INFINITY) return value
  throw new RangeError(`${field}: ${formatValue(value)} is not a number above 0`)
}

/** Returns `value` if it is a number from 0 to 1. Otherwise throws a RangeError that names the field. */
export function probability(value: unknown, field: string): number {
  if (isNumber(value) && value >= 0 && value <= 1) return value
  throw new RangeError(`${field}: ${formatValue(value)} is not a probability (0 to 1)`)
}

/** Returns `value` if it is an integer of at least `min`. Otherwise throws a RangeError that names the field. */
export function integer(value: unknown, min: number, field: string): number {
  if (isNumber(value) && Number.isSafeInteger(value) && value >= min) return value
  throw new RangeError(`${field}: ${formatValue(value)} is not an integer of at least ${min}`)
}

/**
 * Returns `value` if it is an integer from `min` to `max`. Otherwise throws a RangeError with the field's name in its
 * message.
 */
export function integerInRange(value: unknown, min: number, max: number, field: string): number {
  if (isNumber(value) && Number.isSafeInteger(value) && value >= min && value <= max) return value
  throw new RangeError(`${field}: ${formatValue(value)} is not an integer from ${min} to ${max}`)
}

/** Returns `value` if it is an array. Otherwise throws a RangeError that names the field. */
export function list(value: unknown, field: string): readonly unknown[] {
  if (Array.isArray(value)) return value
  throw new RangeError(`${field}: ${formatValue(value)} is not a list`)
}

/** Returns `value` if it is an object other than an array. Otherwise throws a RangeError that names the field. */
export function object(value: unknown, field: string): Readonly<Record<string, unknown>> {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Record<string, unknown>
  throw new RangeError(`${field}: ${formatValue(value)} is not an object`)
}

/** Formats a value for an error message. Uses JSON where possible, and truncates long output. */
export function formatValue(value: unknown): string {
  if (isNumber(value)) return String(value)
  if (typeof value === 'function' || typeof value === 'bigint') return typeof value
  const text = JSON.stringify(value) ?? 'undefined'
  return text.length <= MAX_VALUE_LENGTH ? text : `${text.slice(0, MAX_VALUE_LENGTH)}…`
}

const MAX_VALUE_LENGTH = 80

function isNumber(value: unknown): value is number {
  return typeof value === 'number'
}
