import { MAX_FILE_NESTING, NESTED_TOO_DEEPLY } from 'hearsay-common'
import { FILE_LIMITS } from 'hearsay-common/node'
import { ConfigError } from 'hearsay-common/settings'
import { isAlias, isMap, isNode, isScalar, isSeq, type Node, visit } from 'yaml'
import { parseYaml } from '../../yaml-document.ts'
import { type ConfigNode, itemsOf, mapOf, textOf } from '../config-node.ts'

/** Parses YAML, and expands its aliases and merge keys. @throws {ConfigError} */
export function readYaml(text: string, path: string): ConfigNode {
  const { document, lineAt } = parseYaml(text, path, (where, problem) => new ConfigError(where, problem))
  const originOf = (node: unknown): string => lineAt((isNode(node) && node.range?.[0]) || 0)
  // The library looks up each alias by searching the whole document.
  const anchors = new Map<string, Node>()
  const targets = new Map<unknown, Node>()
  visit(document, {
    Node(_, node) {
      if (!isAlias(node)) return void (node.anchor && anchors.set(node.anchor, node))
      const target = anchors.get(node.source)
      if (target === undefined) throw new ConfigError(originOf(node), 'unknown alias: quote a value that starts with *')
      targets.set(node, target)
    },
  })
  let remaining = FILE_LIMITS.configuration
  const convert = (source: unknown, origin: string, depth: number): ConfigNode => {
    const node = targets.get(source) ?? source
    remaining -= isScalar(node) ? node.source?.length || 1 : 1
    if (remaining < 0)
      throw new ConfigError(path, 'with its aliases expanded, the file exceeds the size limit of 1 MiB')
    if (depth > MAX_FILE_NESTING) throw new ConfigError(origin, NESTED_TOO_DEEPLY)
    if (isSeq(node)) return { value: node.items.map((item) => convert(item, originOf(item), depth + 1)), origin }
    if (isMap(node)) {
      const entries = new Map<string, ConfigNode>()
      for (const pair of node.items) {
        const at = originOf(pair.key)
        const key = textOf(convert(pair.key, at, depth + 1))
        if (key === undefined) throw new ConfigError(at, 'a key must be a string: quote a value that starts with {')
        const value = convert(pair.value, at, depth + 1)
        if (key !== '<<') entries.set(key, value)
        else for (const [name, merged] of mergedEntries(value)) entries.getOrInsert(name, merged)
      }
      return { value: entries, origin }
    }
    const { value = null, source: written } = isScalar(node) ? node : {}
    if (typeof value === 'number' || typeof value === 'boolean') return { value, text: written, origin }
    return { value: typeof value === 'string' || value === null ? value : String(written), origin }
  }
  return convert(document.contents, originOf(document.contents), 0)
}

function mergedEntries(node: ConfigNode): [string, ConfigNode][] {
  if (mapOf(node) === undefined) throw new ConfigError(node.origin, '<< must name a map, as in "<<: *defaults"')
  return itemsOf(node).flatMap((item) => [...(mapOf(item) ?? [])])
}
