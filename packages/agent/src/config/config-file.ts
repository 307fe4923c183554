import {
  ConfigError,
  parseValue,
  readConfiguredFile,
  type Section,
  type Setting,
  type SettingEntry,
  type SettingsMap,
  type SettingValue,
  type SourcedValue,
  unknownKeyMessage,
} from 'hearsay-common/settings'
import { type ConfigNode, isList, itemsOf, mapOf, textOf } from './config-node.ts'
import { definitionKey, toDocuments } from './documents.ts'
import { type ConfigEntry, translateSettings } from './foreign-settings.ts'
import { readFiles } from './read-files.ts'
import { SETTINGS } from './settings.ts'

/** Lists that a later file replaces, because their first item is special. Consul has one `encrypt` key, too. */
const REPLACED_LISTS = ['key', 'wanKey', 'dnsFailover']
/** Settings in which a number is a label, so that 1.10 differs from 1.1. */
const LABELS = ['name', 'label', 'region', 'zone', 'datacenter', 'tags', 'nodeMeta']

const EXPECTED = {
  switch: 'true or false',
  text: 'a string',
  list: 'a string or a list of strings',
  map: 'a map of keys to values',
  entries: 'a list of strings or of maps of settings',
  documents: 'a map or a list of maps',
  sections: 'a map of names to maps of settings',
} as const

/**
 * Reads a YAML, JSON or HCL file, or the files of a directory in name order. As in Consul and Serf, a later file adds
 * to lists and maps, and replaces other values.
 * @throws {ConfigError} The message names the file, line and key.
 */
export async function readConfig(path: string, warn: (message: string) => void): Promise<SettingsMap> {
  const files = await readFiles(path, { readText: readConfiguredFile, defaultExtension: '.yaml', warn })
  const settings = new Map<string, SourcedValue>()
  for (const [name, node] of translateSettings(files.flatMap(entriesOf))) {
    const setting = findSetting(name, node.origin)
    const { key, kind } = setting
    const value = readValue(setting, node)
    if (value === undefined) throw new ConfigError(node.origin, `${key} must be ${EXPECTED[kind]}`)
    const earlier = kind === 'text' || kind === 'switch' || REPLACED_LISTS.includes(key) ? undefined : settings.get(key)
    if (earlier === undefined) settings.set(key, { value, origin: node.origin })
    else {
      const merged = merge(earlier.value, value) as SettingValue
      const unique = kind === 'list' ? [...new Set(merged as readonly string[])] : merged
      settings.set(key, { value: unique, origin: `${earlier.origin}, ${node.origin}` })
    }
  }
  return settings
}

function entriesOf(file: ConfigNode): ConfigEntry[] {
  const map = isList(file) ? undefined : mapOf(file)
  // The body of a registration request. In lowercase, `name` and `tags` would be the node's own.
  const isBody = (item: ConfigNode): boolean => (mapOf(item)?.size ?? 0) > 1 && mapOf(item)?.has('Name') === true
  if (itemsOf(file).every(isBody)) return [['services', file]]
  if (map !== undefined) return [...map]
  const forms =
    'as in "name: web-1"; a list of services goes under "services", and the name of an HCL file ends in .hcl'
  throw new ConfigError(file.origin, `must be a map of settings, ${forms}`)
}

function findSetting(name: string, origin: string): Setting {
  const wanted = definitionKey(name) ?? name
  const setting = SETTINGS.find(({ key }) => key === wanted)
  if (setting !== undefined) return setting
  if (/^(?:id|port|address|meta)$/i.test(name))
    throw new ConfigError(
      origin,
      `unknown key "${name}". If this file defines a service, put it under the key "service"`,
    )
  const known = SETTINGS.map(({ key }) => key)
  throw new ConfigError(origin, unknownKeyMessage(name, known))
}

function merge(earlier: unknown, later: unknown): unknown {
  if (Array.isArray(earlier)) return earlier.concat(later)
  if (typeof earlier !== 'object' || typeof later !== 'object') return later
  const merged = new Map(Object.entries(earlier as object))
  for (const [key, value] of Object.entries(later as object)) merged.set(key, merge(merged.get(key), value))
  return Object.fromEntries(merged)
}

/** Returns undefined if the node has the wrong shape. */
function readValue(setting: Setting, node: ConfigNode): SettingValue | undefined {
  const { key, kind } = setting
  if (LABELS.includes(key)) requireExactText(key, node)
  if (kind === 'documents') return toDocuments(node, key !== 'acl')
  if (kind === 'map') return readMap(node, textOf)
  if (kind === 'sections') return readMap(node, readSection)
  if (kind === 'entries') return readList<SettingEntry>(node, (item) => textOf(item) ?? readMap(item, readTextOrList))
  const texts = kind === 'list' || !isList(node) ? readList(node, textOf) : undefined
  return texts && parseValue(setting, texts, kind === 'switch' ? `${node.origin}: ${key}` : node.origin)
}

function requireExactText(key: string, node: ConfigNode): void {
  for (const { value, text, origin } of mapOf(node)?.values() ?? [node])
    if (typeof value === 'number' && text === undefined)
      throw new ConfigError(origin, `${key} holds text: put the number ${value} in quotes`)
}

function readList<T>(node: ConfigNode, read: (item: ConfigNode) => T | undefined): T[] | undefined {
  const items = itemsOf(node).map(read)
  return items.every((item) => item !== undefined) ? items : undefined
}

function readMap<T>(node: ConfigNode, read: (value: ConfigNode) => T | undefined): Record<string, T> | undefined {
  const entries = mapOf(node)
    ?.entries()
    .map(([key, value]) => [key, read(value)] as const)
    .toArray()
  return entries?.every((entry): entry is [string, T] => entry[1] !== undefined)
    ? Object.fromEntries(entries)
    : undefined
}

function readSection(node: ConfigNode): Section | undefined {
  return node.value === null ? {} : readMap(node, (value) => textOf(value) ?? readMap(value, textOf))
}

function readTextOrList(node: ConfigNode): string | readonly string[] | undefined {
  return isList(node) ? readList(node, textOf) : textOf(node)
}
