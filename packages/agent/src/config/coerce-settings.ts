import { nearest } from 'hearsay-common'
import { parseDuration } from '../duration.ts'
import { ConfigError } from './config-error.ts'
import { parseSwitch, type SourcedValue } from './values.ts'

/**
 * Converts each string in a map setting to the type of its default: number, boolean or string. A key that ends in
 * `Ms` also accepts a duration such as `2s`.
 */
export function coerceSettings(
  setting: SourcedValue | undefined,
  defaults: object,
): Record<string, number | boolean | string> | undefined {
  if (setting === undefined) return undefined
  const known = new Map<string, unknown>(Object.entries(defaults))
  const read = ([key, text]: [string, string]): [string, number | boolean | string] => {
    const example = known.get(key)
    if (example === undefined) {
      throw new ConfigError(
        setting.origin,
        `unknown setting "${key}"; did you mean "${nearest(key, [...known.keys()])}"?`,
      )
    }
    if (typeof example === 'string') return [key, text]
    if (typeof example === 'boolean') return [key, parseSwitch(text, `${setting.origin}: ${key}`)]
    if (key.endsWith('Ms')) return [key, readDuration(key, text, setting.origin)]
    if (typeof example === 'number' && text.trim() !== '' && Number.isFinite(Number(text))) return [key, Number(text)]
    throw new ConfigError(setting.origin, `${key} is "${text}", but must be a number`)
  }
  return Object.fromEntries(Object.entries(setting.value as Readonly<Record<string, string>>).map(read))
}

function readDuration(key: string, text: string, origin: string): number {
  const ms = parseDuration(text, 'ms')
  if (ms !== undefined) return Number(ms.toPrecision(15)) // 1.1s is 1100, not 1100.0000000000002
  throw new ConfigError(origin, `${key} is "${text}", but must be a number of milliseconds or a duration, such as 2s`)
}
