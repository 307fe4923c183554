import { ConfigError, loadConfig } from '../../index.ts'
import type { SettingValue } from '../../config/values.ts'
import { CliError, EXIT } from '../exit-codes.ts'
import { Output, outputMode } from '../output/output.ts'
import { type CollectedFlags, flagsBySetting } from './agent-flags.ts'

/** The placeholder for secrets. */
const HIDDEN = '(hidden)'

/** Prints the configured settings, optionally with their origins. @throws {CliError} */
export async function printConfig({
  config,
  origins = false,
  json = false,
  ...flags
}: { config?: string; origins?: boolean; json?: boolean } & CollectedFlags): Promise<void> {
  const output = new Output(outputMode(json))
  const { settings, warnings } = await loadConfig({
    flags: flagsBySetting(flags),
    environment: process.env,
    file: config,
  }).catch((error: unknown) => {
    throw error instanceof ConfigError ? new CliError(EXIT.usage, error.message, { cause: error }) : error
  })
  for (const warning of warnings) process.stderr.write(`hearsay: ${warning}\n`)
  const shown = [...settings].map(([key, { value, origin }]) => ({
    key,
    value: key === 'key' ? HIDDEN : value,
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

function describe(value: SettingValue): string {
  if (typeof value === 'string') return value
  return Array.isArray(value) ? value.join(', ') : JSON.stringify(value)
}
