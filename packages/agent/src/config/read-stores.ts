import { DEFAULTS } from 'hearsay/admin'
import type { AgentStoreOptions } from '../agent-stores.ts'
import { coerceSettings } from './coerce-settings.ts'
import { ConfigError } from './config-error.ts'
import type { Section, Sections, SourcedValue } from './values.ts'

/** Parses the `stores` setting. @throws {ConfigError} */
export function readStores(setting: SourcedValue | undefined): Record<string, AgentStoreOptions> | undefined {
  if (setting === undefined) return undefined
  const sections = Object.entries(setting.value as Sections)
  return Object.fromEntries(sections.map(([name, section]) => [name, readStore(section, `${setting.origin}: ${name}`)]))
}

/** Conflict policies are validated later, when the store is opened. */
function readStore({ conflicts, ...others }: Section, origin: string): AgentStoreOptions {
  if (typeof conflicts === 'string')
    throw new ConfigError(origin, 'conflicts must be a map of key prefixes to last-writer or all')
  const texts = Object.entries(others).map(([key, value]): [string, string] => {
    if (typeof value === 'string') return [key, value]
    throw new ConfigError(origin, `${key} must be a string or a number`)
  })
  const settings = coerceSettings({ value: Object.fromEntries(texts), origin }, { policy: 'serve', ...DEFAULTS.store })
  return { ...settings, ...(conflicts === undefined ? {} : { conflicts }) } as AgentStoreOptions
}
