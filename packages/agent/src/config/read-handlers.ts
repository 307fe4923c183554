import { HearsayError } from 'hearsay'
import { splitCommand } from 'hearsay-common/node'
import { checkHandler, HANDLER_DEFAULTS, type HandlerOptions, parseHandler } from '../handlers/handler-options.ts'
import { coerceSettings } from './coerce-settings.ts'
import { ConfigError } from './config-error.ts'
import type { SettingEntry, SourcedValue } from './values.ts'

/** Parses and validates the `handlers` setting. @throws {ConfigError} */
export function readHandlers(setting: SourcedValue | undefined): HandlerOptions[] | undefined {
  if (setting === undefined) return undefined
  return (setting.value as readonly SettingEntry[]).map((entry) => {
    try {
      const options = typeof entry === 'string' ? parseHandler(entry) : readEntry(entry, setting.origin)
      checkHandler(options)
      return options
    } catch (error) {
      throw error instanceof HearsayError ? new ConfigError(setting.origin, error.message) : error
    }
  })
}

function readEntry({ run = '', ...others }: Exclude<SettingEntry, string>, origin: string): HandlerOptions {
  const value = Object.fromEntries(Object.entries(others).map(([key, texts]) => [key, String(texts)])) // on: [a, b]
  const settings = coerceSettings({ value, origin }, { run: '', ...HANDLER_DEFAULTS })
  return { ...settings, run: typeof run === 'string' ? splitCommand(run) : run }
}
