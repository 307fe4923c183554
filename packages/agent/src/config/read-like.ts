import { nearest } from '../../../hearsay/src/base/nearest.ts'
import { ConfigError } from './config-error.ts'
import { parseSwitch, type Sourced } from './values.ts'

/** Texts become what the defaults are: numbers, yes and no, or other texts. */
export function readLike(
  given: Sourced | undefined,
  defaults: object,
): Record<string, number | boolean | string> | undefined {
  if (given === undefined) return undefined
  const known = new Map<string, unknown>(Object.entries(defaults))
  const read = ([key, text]: [string, string]): [string, number | boolean | string] => {
    const example = known.get(key)
    if (example === undefined) {
      throw new ConfigError(given.where, `unknown setting "${key}"; did you mean "${nearest(key, [...known.keys()])}"?`)
    }
    if (typeof example === 'string') return [key, text]
    if (typeof example === 'boolean') return [key, parseSwitch(text, `${given.where}: ${key}`)]
    if (typeof example === 'number' && text.trim() !== '' && Number.isFinite(Number(text))) return [key, Number(text)]
    throw new ConfigError(given.where, `${key} is "${text}", but must be a number`)
  }
  return Object.fromEntries(Object.entries(given.value as Readonly<Record<string, string>>).map(read))
}
