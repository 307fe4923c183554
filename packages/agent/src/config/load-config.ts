import { printAs, withSecretOptions } from 'hearsay-common'
import {
  parseValue,
  readVariables,
  type SettingsMap,
  type SourcedValue,
  unknownVariableWarnings,
  variableName,
} from 'hearsay-common/settings'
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
  /** Possible mistakes, such as an unknown `HEARSAY_*` variable. */
  readonly warnings: readonly string[]
}

/**
 * Loads and merges the agent's settings. The order of precedence is flags, then environment variables, then the file.
 * An overridden setting is replaced as a whole; lists and maps are not merged.
 *
 * @throws {ConfigError} The message gives the location of the error. For an unknown key, it also suggests the closest
 *   known key.
 * @example
 * const { settings, warnings } = await loadConfig({ flags: { name: ['web-1'] }, environment: process.env })
 */
export async function loadConfig({ flags, environment, file }: ConfigSources): Promise<LoadedConfig> {
  const path = file ?? environment[CONFIG_VARIABLE]
  const fromFile: SettingsMap = path === undefined || path === '' ? new Map() : await readFile(path)
  const settings = new Map<string, SourcedValue>([
    ...fromFile,
    ...readVariables(SETTINGS, environment),
    ...fromFlags(flags),
  ])
  // Values can be keys, or headers and arguments with secrets, so only their origins are printed.
  for (const [key, setting] of settings) settings.set(key, withSecretOptions({ ...setting }, 'value'))
  printAs(settings, () => Object.fromEntries([...settings].map(([key, { origin }]) => [key, { origin }])))
  const known = [...SETTINGS.map(variableName), CONFIG_VARIABLE]
  return { settings, warnings: unknownVariableWarnings(known, environment) }
}

/** Reads a configuration file. The YAML parser is imported only when it is needed. */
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
