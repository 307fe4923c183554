import { storeOptions } from '../../../hearsay/src/protocols/state/index.ts'
import type { AgentStoreOptions } from '../agent-stores.ts'
import { ConfigError } from './config-error.ts'
import { readLike } from './read-like.ts'
import type { Section, Sections, Sourced } from './values.ts'

/** The stores that are to be opened, by name. @throws ConfigError */
export function readStores(given: Sourced | undefined): Record<string, AgentStoreOptions> | undefined {
  if (given === undefined) return undefined
  const sections = Object.entries(given.value as Sections)
  return Object.fromEntries(sections.map(([name, section]) => [name, readStore(section, `${given.where}: ${name}`)]))
}

/** What policies there are is looked at when the store is opened. */
function readStore({ conflicts, ...others }: Section, where: string): AgentStoreOptions {
  if (typeof conflicts === 'string')
    throw new ConfigError(where, 'conflicts must be a map of beginnings of keys to last-writer or all')
  const texts = Object.entries(others).map(([key, value]): [string, string] => {
    if (typeof value === 'string') return [key, value]
    throw new ConfigError(where, `${key} must be a text or a number`)
  })
  const settings = readLike({ value: Object.fromEntries(texts), where }, { policy: 'serve', ...storeOptions({}) })
  return { ...settings, ...(conflicts === undefined ? {} : { conflicts }) } as AgentStoreOptions
}
