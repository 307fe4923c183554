import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { errorMessage } from 'hearsay-common'
import { type Document, isMap, isNode, isScalar, isSeq, LineCounter, type Pair, parseDocument } from 'yaml'
import {
  ConfigError,
  readConfiguredFile,
  type Section,
  type Setting,
  type SettingEntry,
  type SettingsMap,
  type SettingValue,
  type SourcedValue,
  unknownKeyMessage,
} from 'hearsay-common/settings'
import { SETTINGS } from './settings.ts'

/** The maximum size of a configuration file. Without a limit, a path to the wrong file could exhaust memory. */
const MAX_BYTES = 1 << 20

/**
 * Reads a YAML or JSON configuration file. For a directory, reads its files in name order; later files take precedence.
 * @throws {ConfigError} The message names the file, line and key.
 */
export function readConfig(path: string): SettingsMap {
  if (!statSync(path, { throwIfNoEntry: false })?.isDirectory()) return combine(parseConfig(readText(path), path))
  const files = readdirSync(path).filter((name) => /^[^.].*\.(?:ya?ml|json|hcl)$/.test(name))
  return combine(files.sort().flatMap((name) => parseConfig(readText(join(path, name)), join(path, name))))
}

function combine(pairs: readonly [string, SourcedValue][]): SettingsMap {
  const settings = new Map(pairs)
  for (const { key } of SETTINGS.filter(({ kind }) => kind === 'documents')) {
    const all = pairs.flatMap(([name, sourced]) => (name === key ? [sourced] : []))
    const value = all.flatMap((sourced) => sourced.value as readonly SettingEntry[])
    if (all.length > 1) settings.set(key, { value, origin: all.map(({ origin }) => origin).join(', ') })
  }
  return settings
}

function parseConfig(text: string, path: string): [string, SourcedValue][] {
  if (path.endsWith('.hcl')) throw new ConfigError(path, 'HCL is not supported: convert the file to JSON or YAML')
  const lines = new LineCounter()
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false })
  const [problem] = document.errors
  if (problem !== undefined) throw new ConfigError(`${path}:${lines.linePos(problem.pos[0]).line}`, problem.message)
  if (document.contents === null) return []
  if (!isMap(document.contents)) throw new ConfigError(`${path}:1`, 'must be a map of settings, as in "name: web-1"')
  return document.contents.items.map((pair) => readPair(pair, path, lines, document))
}

function readPair({ key, value }: Pair, path: string, lines: LineCounter, document: Document): [string, SourcedValue] {
  const name = keyName(key)
  const offset = (isScalar(key) ? key.range?.[0] : 0) ?? 0
  const origin = `${path}:${lines.linePos(offset).line}`
  const setting = SETTINGS.find(
    (candidate) => candidate.key === name || (candidate.kind === 'documents' && candidate.flag === name),
  )
  if (setting === undefined && /^(?:node_name|data_dir|bind_addr|retry_join|server|ports|encrypt)$/.test(name)) {
    const advice =
      'leave Consul’s own configuration file out, and translate it as the guide "Migrate from Consul" describes'
    throw new ConfigError(origin, `"${name}" is a setting of Consul: ${advice}`)
  }
  if (setting === undefined) {
    throw new ConfigError(
      origin,
      unknownKeyMessage(
        name,
        SETTINGS.map((known) => known.key),
      ),
    )
  }
  if (setting.kind !== 'documents') return [name, { value: readValue(setting, value, origin), origin }]
  const documents = (isSeq(value) ? value.items : [value]).filter(isNode).map((item) => ({
    json: JSON.stringify(item.toJS(document)),
    origin: `${path}:${lines.linePos(item.range?.[0] ?? offset).line}`,
  }))
  return [setting.key, { value: documents, origin }]
}

function readValue({ key, kind }: Setting, node: unknown, origin: string): SettingValue {
  if (kind === 'switch' && isScalar(node) && typeof node.value === 'boolean') return node.value
  if (kind === 'text' && isPlainScalar(node)) return scalarText(node)
  if (kind === 'list' && isPlainScalar(node)) return [scalarText(node)]
  if (kind === 'list' && isSeq(node) && node.items.every(isPlainScalar)) return node.items.map(scalarText)
  const entries = kind === 'entries' ? readEntries(node) : undefined
  if (entries !== undefined) return entries
  const map = kind === 'map' ? readMap(node, readScalar) : kind === 'sections' ? readMap(node, readSection) : undefined
  if (map !== undefined) return map
  throw new ConfigError(origin, `${key} must be ${EXPECTED[kind]}`)
}

/** Reads a YAML map. Returns undefined if the node is not a map or any value is invalid. */
function readMap<T>(node: unknown, read: (value: unknown) => T | undefined): Record<string, T> | undefined {
  if (!isMap(node)) return undefined
  const entries = node.items.map(({ key, value }) => [keyName(key), read(value)] as const)
  return entries.every((entry): entry is [string, T] => entry[1] !== undefined)
    ? Object.fromEntries(entries)
    : undefined
}

/** Reads a section of settings. A section that is empty in the YAML file yields an empty object. */
function readSection(node: unknown): Section | undefined {
  if (node === null || (isScalar(node) && node.value === null)) return {}
  return readMap(node, (value) => readScalar(value) ?? readMap(value, readScalar))
}

function readEntries(node: unknown): readonly SettingEntry[] | undefined {
  const entries = (isSeq(node) ? node.items : [node]).map((item) => readScalar(item) ?? readMap(item, readStringOrList))
  return entries.every((entry) => entry !== undefined) ? entries : undefined
}

function readStringOrList(node: unknown): string | readonly string[] | undefined {
  return isSeq(node) && node.items.every(isPlainScalar) ? node.items.map(scalarText) : readScalar(node)
}

function readScalar(node: unknown): string | undefined {
  return isPlainScalar(node) ? scalarText(node) : undefined
}

function keyName(key: unknown): string {
  return String(isScalar(key) ? key.value : key)
}

const EXPECTED = {
  switch: 'true or false',
  text: 'a string',
  list: 'a string or a list of strings',
  map: 'a map of keys to values',
  entries: 'a list of strings or of maps of settings',
  documents: 'a map or a list of maps',
  sections: 'a map of names to maps of settings',
} as const

interface PlainScalar {
  readonly value: string | number | boolean
  /** The scalar's source text. */
  readonly source?: string
}

/** Returns the scalar as written, so that a version such as 1.10 does not become 1.1. */
function scalarText({ value, source }: PlainScalar): string {
  return typeof value === 'string' ? value : (source ?? String(value))
}

function isPlainScalar(node: unknown): node is PlainScalar {
  return isScalar(node) && ['string', 'number', 'boolean'].includes(typeof node.value)
}

function readText(path: string): string {
  try {
    const { size } = statSync(path)
    if (size > MAX_BYTES) throw new ConfigError(path, `is ${size} bytes long, but the limit is ${MAX_BYTES}`)
    return readConfiguredFile(path)
  } catch (error) {
    if (error instanceof ConfigError) throw error
    throw new ConfigError(path, `cannot be read: ${errorMessage(error)}`)
  }
}
