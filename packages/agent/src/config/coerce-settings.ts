import { nearest } from 'hearsay/internal/base'
import { ConfigError } from './config-error.ts'
import { parseSwitch, type SourcedValue } from './values.ts'

/** Converts each string in a map setting to the type of its default: number, boolean or string. */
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
    if (typeof example === 'number' && text.trim() !== '' && Number.isFinite(Number(text))) return [key, Number(text)]
    throw new ConfigError(setting.origin, `${key} is "${text}", but must be a number`)
  }
  return Object.fromEntries(Object.entries(setting.value as Readonly<Record<string, string>>).map(read))
}
