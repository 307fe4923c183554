import { parseBoolean, parseDuration, splitList, unquote } from '../parse.ts'
import { didYouMean } from '../nearest.ts'
import type { Setting } from './settings.ts'

/**
 * An invalid configuration. The message gives the location, the problem and, where possible, a fix.
 *
 * @example
 * if (error instanceof ConfigError) console.error(`invalid setting at ${error.origin}`)
 */
export class ConfigError extends Error {
  readonly code = 'ERR_BAD_CONFIG'
  /** The location of the invalid value: a flag, an environment variable, or `file:line`. */
  readonly origin: string

  constructor(origin: string, problem: string) {
    super(`${origin}: ${problem}`)
    this.name = 'ConfigError'
    this.origin = origin
  }
}

/** The value of a setting. Its shape depends on the setting's kind. */
export type SettingValue =
  | string
  | boolean
  | readonly string[]
  | Readonly<Record<string, string>>
  | Sections
  | readonly SettingEntry[]

/** The value of a `sections` setting: sections by name. */
export type Sections = Readonly<Record<string, Section>>

/** One named section of a setting. Only settings of the kind `sections` have sections. */
export type Section = Readonly<Record<string, string | Readonly<Record<string, string>>>>

/**
 * One item of a list-valued setting. In an `entries` setting, an item is a string or a map of settings. In a
 * `documents` setting, an item is `{ json, origin }`.
 */
export type SettingEntry = string | Readonly<Record<string, string | readonly string[]>>

/** A setting's value with its origin: a flag, an environment variable, or `file:line`. */
export interface SourcedValue {
  readonly value: SettingValue
  readonly origin: string
}

/** Settings by key. */
export type SettingsMap = ReadonlyMap<string, SourcedValue>

/** Parses the values of a flag or an environment variable, or the scalars of a setting in a file. @throws {ConfigError} */
export function parseValue(setting: Setting, texts: readonly string[], origin: string): SettingValue {
  const { kind } = setting
  if (kind === 'list') return texts.flatMap(splitItems)
  if (kind === 'entries') return texts
  if (kind === 'documents') return texts.map((json) => ({ json, origin }))
  if (kind === 'map') return Object.fromEntries(texts.map((text) => parsePair(text, origin)))
  if (kind === 'sections') return Object.fromEntries(texts.map((name) => [name, {}]))
  const last = texts.at(-1) ?? ''
  return kind === 'switch' ? parseSwitch(last, origin) : parseText(setting, last, origin)
}

/** Splits a list. A seed with a command or a path may contain commas and spaces, so it takes the rest of the text. */
function splitItems(text: string): string[] {
  const list = unquote(text)
  const at = list.search(/(?<![^\s,])(?:exec|file):(?!\d+(?![^\s,]))/)
  return at < 0 ? splitList(list) : [...splitList(list.slice(0, at)), list.slice(at)]
}

/**
 * Removes the whitespace and quotes around a value. A name, a label or a path is rejected instead: the cluster or the
 * data may already exist under the exact text, and the node would silently lose them.
 */
function parseText({ key, placeholder }: Setting, text: string, origin: string): string {
  const value = unquote(text)
  const isExact = ['name', 'label'].includes(key) || ['FILE', 'DIR'].includes(placeholder)
  if (value === text || !isExact) return value
  const extra = text.trim() === text ? 'quotes' : 'whitespace'
  const problem = text.endsWith('\r')
    ? 'ends with a carriage return: save the file that sets it with LF line endings'
    : `has ${extra} around it: remove the ${extra}`
  throw new ConfigError(origin, `the value ${problem}`) // the value could be a key in the place of a path
}

/** Returns the error message for an unknown key, with a suggestion and the valid keys. */
export function unknownKeyMessage(key: string, known: readonly string[]): string {
  return `unknown key "${key}"${didYouMean(key, known, '.')} Valid keys: ${known.join(', ')}`
}

function parsePair(text: string, origin: string): [string, string] {
  const equals = text.indexOf('=')
  if (equals < 1) throw new ConfigError(origin, `"${text}" is not KEY=VALUE`)
  return [text.slice(0, equals), text.slice(equals + 1)]
}

function parseSwitch(text: string, origin: string): boolean {
  const value = parseBoolean(unquote(text))
  if (value !== undefined) return value
  throw new ConfigError(origin, `"${text}" must be true or false`)
}

/** Returns the value of a setting, or undefined if it is not set. */
export function settingValue<T extends SettingValue>(settings: SettingsMap, key: string): T | undefined {
  return settings.get(key)?.value as T | undefined
}

/** Returns the value of a setting that must be one of `known`, or undefined if it is not set. @throws {ConfigError} */
export function oneOf<T extends string>(settings: SettingsMap, key: string, known: readonly T[]): T | undefined {
  const sourced = settings.get(key)
  return sourced && choose(sourced, key, sourced.value as string, known)
}

/** Like {@link oneOf}, for a list setting. @throws {ConfigError} */
export function listOf<T extends string>(
  settings: SettingsMap,
  key: string,
  known: readonly T[],
): readonly T[] | undefined {
  const sourced = settings.get(key)
  const values = sourced?.value as readonly string[] | undefined
  return sourced && values?.map((value) => choose(sourced, key, value, known))
}

/** Returns the known name that equals `value`, in any case. */
function choose<T extends string>({ origin }: SourcedValue, key: string, value: string, known: readonly T[]): T {
  const chosen = known.find((candidate) => candidate.toLowerCase() === value.toLowerCase())
  if (chosen !== undefined) return chosen
  throw new ConfigError(
    origin,
    `${key} is ${JSON.stringify(value)}, but must be one of ${known.join(', ')}${didYouMean(value, known)}`,
  )
}

/** Converts "off", "no" and "false", in any case, to `false`. "0" and "f" can be a port and a path. */
export function parseOff(text: string | undefined): string | false | undefined {
  return text !== undefined && text.length > 1 && parseBoolean(text) === false ? false : text
}

/** Returns the value of a numeric setting, or undefined if it is not set. @throws {ConfigError} */
export function readNumber(settings: SettingsMap, key: string): unknown {
  const setting = settings.get(key)
  return coerceSettings(setting && { ...setting, value: { [key]: setting.value as string } }, { [key]: 0 })?.[key]
}

/**
 * Converts the string values of a map setting. Each value gets the same type as its entry in `defaults`: number,
 * boolean or string. Keys that end in `Ms` also accept a duration such as `2s`.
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
      const names = [...known.keys()]
      const advice = didYouMean(key, names, `. Valid settings: ${names.join(', ')}`)
      throw new ConfigError(setting.origin, `unknown setting "${key}"${advice}`)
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
  if (ms !== undefined) return ms
  throw new ConfigError(origin, `${key} is "${text}", but must be a number of milliseconds or a duration, such as 2s`)
}
