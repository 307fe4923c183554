import { InvalidArgumentError } from 'commander'
import { type DurationUnit, parseDuration } from 'hearsay-common'

const UNIT_NAMES = { ms: 'milliseconds', s: 'seconds' } as const

/** Returns the help text of a duration flag: its description, followed by the accepted formats. */
export function durationHelp(description: string, unit: DurationUnit = 's'): string {
  return `${description} (500ms, 2s, 5m, 1h; a bare number is in ${UNIT_NAMES[unit]})`
}

/**
 * Returns a parser for durations such as `500ms`, `2s`, `5m` and `1h`.
 *
 * @param unit - The unit of a bare number, and of the parser's result.
 */
export function durationIn(
  unit: DurationUnit,
  { allowZero = false }: { readonly allowZero?: boolean } = {},
): (text: string) => number {
  return (text) => {
    const value = parseDuration(text, unit)
    if (value !== undefined && (value > 0 || (allowZero && value === 0))) return value
    throw new InvalidArgumentError(`It must be a duration${allowZero ? '' : ' above 0'}, such as 500ms, 2s, 5m or 1h.`)
  }
}

/**
 * The longest delay that a Node.js timer supports (2^31 − 1 ms, about 24 days). A timer with a longer delay fires
 * immediately.
 */
const MAX_TIMER_SECONDS = 2_147_483

/**
 * Parses a duration, and returns it in seconds. The duration must not exceed the longest timer delay. @throws
 * InvalidArgumentError
 */
export function timerSeconds(text: string): number {
  const seconds = durationIn('s')(text)
  if (seconds <= MAX_TIMER_SECONDS) return seconds
  throw new InvalidArgumentError(`It must be at most ${MAX_TIMER_SECONDS}s (about 24 days).`)
}

/** Converts seconds to a timer delay: whole milliseconds, at least 1. */
export function timerMs(seconds: number): number {
  return Math.max(1, Math.round(seconds * 1000))
}

/** Returns a parser for an integer from 1 to `max`. */
export function countUpTo(max: number): (text: string) => number {
  return (text) => {
    const value = Number(text)
    if (Number.isInteger(value) && value >= 1 && value <= max) return value
    throw new InvalidArgumentError(`It must be a whole number from 1 to ${max}.`)
  }
}

/** Parses a random seed: a non-negative safe integer. @throws InvalidArgumentError */
export function seedNumber(text: string): number {
  const value = Number(text)
  if (/^\d+$/.test(text) && Number.isSafeInteger(value)) return value
  throw new InvalidArgumentError('It must be a whole number from 0 to 9007199254740991.')
}

/** Parses a number in the range (0, 1]. @throws InvalidArgumentError */
export function shareAboveZero(text: string): number {
  const value = Number(text)
  if (text.trim() !== '' && value > 0 && value <= 1) return value
  throw new InvalidArgumentError('It must be a number above 0 and at most 1.')
}
