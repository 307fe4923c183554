import { badOption, HearsayError, withSecretOptions } from 'hearsay-common'
import {
  ConfigError,
  NODE_SETTINGS,
  readNodeSettings,
  readNumber,
  readVariables,
  type SettingsMap,
  settingValue,
  unknownVariableWarnings,
  variableName,
} from 'hearsay-common/settings'
import { PARTITION_DEFAULTS } from '../../features/partition/index.ts'
import { REPUTATION_DEFAULTS } from '../../features/reputation/index.ts'
import { ACCRUAL_DEFAULTS } from '../../membership/detection/phi/evidence/options.ts'
import { SERF_DEFAULTS } from '../../membership/serf/options.ts'
import { PROFILES } from '../../membership/swim/options.ts'
import { DIALECTS } from '../../node/settings.ts'
import { STORM_DEFAULTS } from '../../transport/storm-api.ts'
import { checkNodeOptions, type NodeOptions, TRANSPORTS } from '../options.ts'

/**
 * Reads options for `createNode()` from environment variables such as `HEARSAY_BIND`, `HEARSAY_JOIN` and `HEARSAY_KEY`.
 * These are the variables that `hearsay agent` uses. An unknown `HEARSAY_*` variable causes a process warning.
 *
 * @param environment - Default: `process.env`. An empty variable counts as unset.
 * @returns Only the options that are set, so you can spread the result over your own defaults.
 * @throws {HearsayError} `ERR_BAD_OPTION`, with the name of the variable and the expected form.
 * @example
 * const node = await createNode({ bind: '127.0.0.1:0', ...optionsFromEnv() })
 */
export function optionsFromEnv(
  environment: Readonly<Record<string, string | undefined>> = process.env,
): Omit<NodeOptions, 'plugins' | 'logger' | 'signal'> {
  const own = [
    { key: 'portCount', kind: 'text', placeholder: 'N', help: '' },
    { key: 'dataDir', kind: 'text', placeholder: 'DIR', help: '' },
  ] as const
  const known = [...NODE_SETTINGS, ...own]
  for (const warning of unknownVariableWarnings(known.map(variableName), environment))
    process.emitWarning(`optionsFromEnv(): ${warning}`, { type: 'HearsayWarning', code: 'ERR_BAD_OPTION' })
  try {
    return toOptions(new Map(readVariables(known, environment)))
  } catch (error) {
    throw error instanceof ConfigError ? badOption(error.message, error.origin) : error
  }
}

/** Validates the options one by one, so that an error can name the variable. */
function toOptions(settings: SettingsMap): object {
  const all = {
    ...readNodeSettings(settings, {
      profiles: PROFILES,
      dialect: DIALECTS,
      transport: TRANSPORTS,
      serf: SERF_DEFAULTS,
      storm: STORM_DEFAULTS,
      accrual: ACCRUAL_DEFAULTS,
      partition: PARTITION_DEFAULTS,
      reputation: REPUTATION_DEFAULTS,
    }),
    portCount: readNumber(settings, 'portCount'),
    dataDir: settingValue(settings, 'dataDir'),
    insecure: settingValue(settings, 'insecureGossip'),
  }
  const options: Record<string, unknown> = {}
  for (const [name, value] of Object.entries(all)) {
    if (value === undefined) continue
    options[name] = value
    try {
      checkNodeOptions({ key: new Uint8Array(16), ...options }) // the application may have a key of its own
    } catch (error) {
      const origins = [...settings].filter(([key]) => key === name || key === `${name}File` || key === `${name}KeyFile`)
      throw error instanceof HearsayError ? new ConfigError(origins[0]?.[1].origin ?? name, error.message) : error
    }
  }
  return withSecretOptions(options, 'key', 'witness')
}
