import { printAs, withSecretOptions } from 'hearsay-common'
import {
  ConfigError,
  parseValue,
  readVariables,
  type SettingsMap,
  type SourcedValue,
  unknownVariableWarnings,
  variableName,
} from 'hearsay-common/settings'
import { definitionWarnings } from '../services/read-settings.ts'
import { findDefinitions, type SettingDocument } from './documents.ts'
import { CONFIG_VARIABLE, flagName, SETTINGS } from './settings.ts'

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
  /** Possible mistakes, such as an unknown `HEARSAY_*` variable, or a key of a service that has no effect. */
  readonly warnings: readonly string[]
}

/**
 * Loads and merges the agent's settings. The order of precedence is flags, then environment variables, then the file.
 * An overridden setting is replaced as a whole. Only the files of a directory add to each other's lists and maps.
 *
 * @throws {ConfigError} The message gives the location of the error. For an unknown key, it also suggests the closest
 *   known key.
 * @example
 * const { settings, warnings } = await loadConfig({ flags: { name: ['web-1'] }, environment: process.env })
 */
export async function loadConfig({ flags, environment, file }: ConfigSources): Promise<LoadedConfig> {
  const path = file ?? environment[CONFIG_VARIABLE]
  const warnings = unknownVariableWarnings([...SETTINGS.map(variableName), CONFIG_VARIABLE], environment)
  // The parsers are imported only when they are needed.
  const fromFile = path ? await (await import('./config-file.ts')).readConfig(path, (text) => warnings.push(text)) : []
  const given = new Map([...readVariables(SETTINGS, environment), ...fromFlags(flags)])
  const settings = new Map<string, SourcedValue>([...fromFile, ...given])
  if (given.has('services') || given.has('checks')) await expandDefinitions(settings, given)
  // Values can be keys, or headers and arguments with secrets, so only their origins are printed.
  for (const [key, setting] of settings) settings.set(key, withSecretOptions({ ...setting }, 'value'))
  printAs(settings, () => Object.fromEntries([...settings].map(([key, { origin }]) => [key, { origin }])))
  return { settings, warnings: [...warnings, ...definitionWarnings(settings)] }
}

/** Replaces the JSON of flags and variables with the definitions in it, which can have any form that a file can. */
async function expandDefinitions(settings: Map<string, SourcedValue>, given: SettingsMap): Promise<void> {
  const { readJson } = await import('./formats/json.ts')
  const found = (['services', 'checks'] as const).flatMap((key) => {
    const { value = [], origin = '' } = given.get(key) ?? {}
    if (given.has(key)) settings.set(key, { value: [], origin })
    return (value as readonly SettingDocument[]).flatMap(({ json }) =>
      findDefinitions(
        readJson(json, () => origin),
        key,
        (name) => {
          throw new ConfigError(origin, `"${name}" is neither a service nor a check`)
        },
      ),
    )
  })
  for (const { key, document } of found) {
    const { value = [], origin = document.origin } = settings.get(key) ?? {}
    settings.set(key, { value: [...(value as readonly SettingDocument[]), document], origin })
  }
}

function fromFlags(flags: ConfigSources['flags']): [string, SourcedValue][] {
  return SETTINGS.flatMap((setting): [string, SourcedValue][] => {
    const texts = flags[setting.key]
    if (texts === undefined) return []
    const origin = `--${flagName(setting)}`
    return [[setting.key, { value: parseValue(setting, texts, origin), origin }]]
  })
}
