import type { SettingValue } from 'hearsay-common/settings'
import {
  type AgentOptions,
  checkConfig,
  type CheckedConfig,
  ConfigError,
  loadConfig,
  type LoadedConfig,
} from '../../index.ts'
import { HIDDEN, redactCommand, redactSeed, redactTags, redactWitness } from '../../config/redact.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { Output, outputMode } from '../output/output.ts'
import { type CollectedFlags, flagsBySetting } from './agent-flags.ts'

/**
 * Validates the configured settings, and prints them with secrets hidden. Can also print where each setting comes from.
 * @throws {CliError}
 */
export async function printConfig({
  config,
  origins = false,
  json = false,
  ...flags
}: { config?: string; origins?: boolean; json?: boolean } & CollectedFlags): Promise<void> {
  const output = new Output(outputMode(json))
  const { settings, warnings, options } = await loadValid(flags, config)
  for (const warning of warnings) process.stderr.write(`hearsay: ${warning}\n`)
  const shown = [...settings].map(([key, { value, origin }]) => ({
    key,
    value: redact(key, value, options),
    where: origin,
  }))
  shown.sort((a, b) => (a.key < b.key ? -1 : 1))
  if (output.mode === 'json') return output.json({ schema: 1, settings: shown })
  const header = ['SETTING', 'VALUE', ...(origins ? ['ORIGIN'] : [])]
  output.rows(
    header,
    shown.map(({ key, value, where }) => [key, describe(value), ...(origins ? [where] : [])]),
  )
}

async function loadValid(flags: CollectedFlags, file: string | undefined): Promise<LoadedConfig & CheckedConfig> {
  try {
    const loaded = await loadConfig({ flags: flagsBySetting(flags), environment: process.env, file })
    return { ...loaded, ...checkConfig(loaded.settings, 'the configuration') }
  } catch (error) {
    throw error instanceof ConfigError ? new CliError(EXIT.usage, error.message, { cause: error }) : error
  }
}

function redact(key: string, value: SettingValue, options: AgentOptions): unknown {
  const { handlers = [], tags = {} } = options
  if (key === 'services' || key === 'checks') return options[key]?.map(({ id, name }) => id ?? name) // checks hold secrets
  if (key === 'acl') return { ...options.acl, tokens: Object.keys(options.acl?.tokens ?? {}) }
  if (key === 'key' || key === 'wanKey') return HIDDEN
  if (key === 'witness') return redactWitness(value)
  if (key === 'tags') return redactTags(tags)
  if (key === 'join' || key === 'wanJoin') return (value as readonly string[]).map(redactSeed)
  if (key === 'handlers') return handlers.map((handler) => ({ ...handler, run: redactCommand(handler.run) }))
  return value
}

function describe(value: unknown): string {
  if (typeof value === 'string') return value
  return Array.isArray(value) ? value.map(describe).join(', ') : JSON.stringify(value)
}
