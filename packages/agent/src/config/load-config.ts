import { nearest } from 'hearsay-common'
import { ConfigError } from './config-error.ts'
import { CONFIG_VARIABLE, flagName, type Setting, SETTINGS, variableName } from './settings.ts'
import { type SettingsMap, parseValue, type SettingValue, splitList, type SourcedValue } from './values.ts'

/** The inputs of {@link loadConfig}. */
export interface ConfigSources {
  /** Command-line values by setting key. A repeated flag has several values. */
  readonly flags: Readonly<Record<string, readonly string[]>>
  readonly environment: Readonly<Record<string, string | undefined>>
  /** A configuration file or directory. Default: the value of `HEARSAY_CONFIG`, if set. */
  readonly file?: string | undefined
}

/** The merged settings, with any warnings. */
export interface LoadedConfig {
  readonly settings: SettingsMap
  /** Possible mistakes, such as an unknown `HEARSAY_*` variable. */
  readonly warnings: readonly string[]
}

/**
 * Loads and merges the agent's settings. Flags override environment variables, which override the file. An overridden
 * setting is replaced as a whole; lists and maps are not merged.
 *
 * @throws {ConfigError} With the location of the error and, for an unknown key, the closest known one.
 * @example
 * const { settings, warnings } = await loadConfig({ flags: { name: ['web-1'] }, environment: process.env })
 */
export async function loadConfig({ flags, environment, file }: ConfigSources): Promise<LoadedConfig> {
  const path = file ?? environment[CONFIG_VARIABLE]
  const fromFile: SettingsMap = path === undefined || path === '' ? new Map() : await readFile(path)
  const settings = new Map<string, SourcedValue>([...fromFile, ...fromEnvironment(environment), ...fromFlags(flags)])
  return { settings, warnings: unknownVariableWarnings(environment) }
}

/** Returns the value of a setting, or undefined if it is not set. */
export function settingValue<T extends SettingValue>(settings: SettingsMap, key: string): T | undefined {
  return settings.get(key)?.value as T | undefined
}

/** Imports the YAML parser only when there is a file to read. */
async function readFile(path: string): Promise<SettingsMap> {
  const { readConfig } = await import('./config-file.ts')
  return readConfig(path)
}

function fromFlags(flags: ConfigSources['flags']): [string, SourcedValue][] {
  return SETTINGS.flatMap((setting): [string, SourcedValue][] => {
    const texts = flags[setting.key]
    if (texts === undefined) return []
    const origin = `--${flagName(setting)}`
    return [[setting.key, { value: parseValue(setting, texts, origin), origin }]]
  })
}

function fromEnvironment(environment: ConfigSources['environment']): [string, SourcedValue][] {
  return SETTINGS.flatMap((setting): [string, SourcedValue][] => {
    const origin = variableName(setting)
    const text = environment[origin]
    if (text === undefined || text === '') return []
    return [[setting.key, { value: parseValue(setting, splitVariable(setting, text), origin), origin }]]
  })
}

function splitVariable({ kind }: Setting, text: string): readonly string[] {
  if (kind === 'entries' || kind === 'documents') return text.split('\n').filter((line) => line.trim() !== '') // entries may contain commas
  return kind === 'text' || kind === 'switch' ? [text] : splitList(text)
}

/**
 * Returns warnings for unknown `HEARSAY_*` variables. They are not errors, because Kubernetes injects variables such as
 * HEARSAY_SERVICE_HOST for a service named hearsay.
 */
function unknownVariableWarnings(environment: ConfigSources['environment']): string[] {
  const known = [...SETTINGS.map(variableName), CONFIG_VARIABLE, ...OTHER_VARIABLES]
  return Object.keys(environment)
    .filter((name) => name.startsWith('HEARSAY_') && !known.includes(name) && !/_(?:SERVICE|PORT)(?:_|$)/.test(name))
    .map((name) => `unknown environment variable ${name}; did you mean ${nearest(name, known) ?? CONFIG_VARIABLE}?`)
}

/** Variables that are read by the CLI client, the lab and the project's tests. */
const OTHER_VARIABLES = [
  'HEARSAY_DATA',
  'HEARSAY_HTTP_ADDR',
  'HEARSAY_HTTP_VERIFY',
  'HEARSAY_FENCING_TOKEN',
  'HEARSAY_LOCK_SESSION',
  'HEARSAY_SEED',
  'HEARSAY_PLANT_BUG',
  'HEARSAY_REPLAY',
  'HEARSAY_TRACE',
]

/** Returns the value of a setting that must be one of `known`, or undefined if it is not set. @throws {ConfigError} */
export function oneOf<T extends string>(settings: SettingsMap, key: string, known: readonly T[]): T | undefined {
  const sourced = settings.get(key)
  if (sourced === undefined) return undefined
  return (
    known.find((candidate) => candidate === sourced.value) ?? rejectValue(sourced, key, sourced.value as string, known)
  )
}

/** Like {@link oneOf}, for a list setting. @throws {ConfigError} */
export function listOf<T extends string>(
  settings: SettingsMap,
  key: string,
  known: readonly T[],
): readonly T[] | undefined {
  const sourced = settings.get(key)
  const values = sourced?.value as readonly string[] | undefined
  return values?.map(
    (value) =>
      known.find((candidate) => candidate === value) ?? rejectValue(sourced as SourcedValue, key, value, known),
  )
}

function rejectValue({ origin }: SourcedValue, key: string, value: string, known: readonly string[]): never {
  const guess = nearest(value, known) ?? known[0]
  throw new ConfigError(
    origin,
    `${key} is ${JSON.stringify(value)}, but must be one of ${known.join(', ')}; did you mean "${guess}"?`,
  )
}
