import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { isMap, isScalar, isSeq, LineCounter, type Pair, parseDocument } from 'yaml'
import { ConfigError } from './config-error.ts'
import { type Setting, SETTINGS } from './settings.ts'
import { type Entry, type Layer, type Section, type SettingValue, type Sourced, unknownKey } from './values.ts'

/** Nobody's settings are longer; a wrong path must not fill the memory. */
const MAX_BYTES = 1 << 20

/**
 * Reads a configuration file, YAML or JSON (which is YAML too); of a folder every one, by name: a later one counts before
 * an earlier.
 * @throws ConfigError naming file, line and key
 */
export function readConfig(path: string): Layer {
  if (!statSync(path, { throwIfNoEntry: false })?.isDirectory()) return parseConfig(readText(path), path)
  const files = readdirSync(path).filter((name) => /^[^.].*\.(?:ya?ml|json)$/.test(name))
  return new Map(files.sort().flatMap((name) => [...parseConfig(readText(join(path, name)), join(path, name))]))
}

/** Parses the text of a configuration file. @throws ConfigError */
function parseConfig(text: string, path: string): Layer {
  const lines = new LineCounter()
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false })
  const [problem] = document.errors
  if (problem !== undefined) throw new ConfigError(`${path}:${lines.linePos(problem.pos[0]).line}`, problem.message)
  if (document.contents === null) return new Map()
  if (!isMap(document.contents)) throw new ConfigError(`${path}:1`, 'must be a map of settings, as in "name: web-1"')
  return new Map(document.contents.items.map((pair) => readPair(pair, path, lines)))
}

function readPair({ key, value }: Pair, path: string, lines: LineCounter): [string, Sourced] {
  const name = nameOf(key)
  const offset = (isScalar(key) ? key.range?.[0] : 0) ?? 0
  const where = `${path}:${lines.linePos(offset).line}`
  const setting = SETTINGS.find((candidate) => candidate.key === name)
  if (setting === undefined) {
    throw new ConfigError(
      where,
      unknownKey(
        name,
        SETTINGS.map((known) => known.key),
      ),
    )
  }
  return [name, { value: readValue(setting, value, where), where }]
}

function readValue({ key, kind }: Setting, node: unknown, where: string): SettingValue {
  if (kind === 'switch' && isScalar(node) && typeof node.value === 'boolean') return node.value
  if (kind === 'text' && isPlain(node)) return textOf(node)
  if (kind === 'list' && isPlain(node)) return [textOf(node)]
  if (kind === 'list' && isSeq(node) && node.items.every(isPlain)) return node.items.map(textOf)
  const entries = kind === 'entries' ? entriesOf(node) : undefined
  if (entries !== undefined) return entries
  const map = kind === 'map' ? mapOf(node, plainOf) : kind === 'sections' ? mapOf(node, sectionOf) : undefined
  if (map !== undefined) return map
  throw new ConfigError(where, `${key} must be ${EXPECTED[kind]}`)
}

/** A map of which every value can be read. */
function mapOf<T>(node: unknown, read: (value: unknown) => T | undefined): Record<string, T> | undefined {
  if (!isMap(node)) return undefined
  const entries = node.items.map(({ key, value }) => [nameOf(key), read(value)] as const)
  return entries.every((entry): entry is [string, T] => entry[1] !== undefined)
    ? Object.fromEntries(entries)
    : undefined
}

/** A name that stands alone has no settings. */
function sectionOf(node: unknown): Section | undefined {
  if (node === null || (isScalar(node) && node.value === null)) return {}
  return mapOf(node, (value) => plainOf(value) ?? mapOf(value, plainOf))
}

function entriesOf(node: unknown): readonly Entry[] | undefined {
  const entries = (isSeq(node) ? node.items : [node]).map((item) => plainOf(item) ?? mapOf(item, textOrTexts))
  return entries.every((entry) => entry !== undefined) ? entries : undefined
}

function textOrTexts(node: unknown): string | readonly string[] | undefined {
  return isSeq(node) && node.items.every(isPlain) ? node.items.map(textOf) : plainOf(node)
}

function plainOf(node: unknown): string | undefined {
  return isPlain(node) ? textOf(node) : undefined
}

function nameOf(key: unknown): string {
  return String(isScalar(key) ? key.value : key)
}

const EXPECTED = {
  switch: 'true or false',
  text: 'a text',
  list: 'a text or a list of texts',
  map: 'a map of keys to values',
  entries: 'a list of texts, or of maps of settings',
  sections: 'a map of names, each with a map of its settings',
} as const

interface Plain {
  readonly value: string | number | boolean
  /** As it was written. */
  readonly source?: string
}

/** As it was written: a version 1.10 must not become 1.1. */
function textOf({ value, source }: Plain): string {
  return typeof value === 'string' ? value : (source ?? String(value))
}

function isPlain(node: unknown): node is Plain {
  return isScalar(node) && ['string', 'number', 'boolean'].includes(typeof node.value)
}

function readText(path: string): string {
  try {
    const { size } = statSync(path)
    if (size > MAX_BYTES) throw new ConfigError(path, `has ${size} bytes, the most is ${MAX_BYTES}`)
    return readFileSync(path, 'utf8')
  } catch (error) {
    if (error instanceof ConfigError) throw error
    throw new ConfigError(path, `cannot be read: ${error instanceof Error ? error.message : String(error)}`)
  }
}
