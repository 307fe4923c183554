import { nearest } from 'hearsay-common'
import { ConfigError } from './config-error.ts'
import type { Setting } from './settings.ts'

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

/** The settings of one section. */
export type Section = Readonly<Record<string, string | Readonly<Record<string, string>>>>

/** An item of an `entries` setting: a string, or a map of settings. That of a `documents` setting is `{ json, origin }`. */
export type SettingEntry = string | Readonly<Record<string, string | readonly string[]>>

/** A setting's value with its origin: a flag, an environment variable, or `file:line`. */
export interface SourcedValue {
  readonly value: SettingValue
  readonly origin: string
}

/** Settings by key. */
export type SettingsMap = ReadonlyMap<string, SourcedValue>

/** Parses the values of a flag or an environment variable. @throws {ConfigError} */
export function parseValue({ kind }: Setting, texts: readonly string[], origin: string): SettingValue {
  if (kind === 'list' || kind === 'entries') return texts
  if (kind === 'documents') return texts.map((json) => ({ json, origin }))
  if (kind === 'map') return Object.fromEntries(texts.map((text) => parsePair(text, origin)))
  if (kind === 'sections') return Object.fromEntries(texts.map((name) => [name, {}]))
  const last = texts.at(-1) ?? ''
  return kind === 'switch' ? parseSwitch(last, origin) : last
}

/** Splits a comma-separated list. */
export function splitList(text: string): string[] {
  return text
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '')
}

/** Returns the error message for an unknown key, with a suggestion and the valid keys. */
export function unknownKeyMessage(key: string, known: readonly string[]): string {
  const guess = nearest(key, known)
  return `unknown key "${key}"${guess === undefined ? '' : `; did you mean "${guess}"?`} Valid keys: ${known.join(', ')}`
}

function parsePair(text: string, origin: string): [string, string] {
  const equals = text.indexOf('=')
  if (equals < 1) throw new ConfigError(origin, `"${text}" is not KEY=VALUE`)
  return [text.slice(0, equals), text.slice(equals + 1)]
}

/** Parses a boolean: true, yes, on or 1; false, no, off or 0. @throws {ConfigError} */
export function parseSwitch(text: string, origin: string): boolean {
  if (['true', 'yes', 'on', '1'].includes(text)) return true
  if (['false', 'no', 'off', '0'].includes(text)) return false
  throw new ConfigError(origin, `"${text}" must be true or false`)
}
