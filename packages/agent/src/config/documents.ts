// Finds service and check definitions in parsed files, and converts them to the JSON that settings hold.
import { type ConfigMap, type ConfigNode, isList, itemsOf, mapOf } from './config-node.ts'

/** The settings that hold definitions. */
export type DefinitionKey = 'services' | 'checks'

/** One item of a setting of the kind `documents`. */
export type SettingDocument = { readonly json: string; readonly origin: string }

/** A service or a check that {@link findDefinitions} has found. */
export interface FoundDefinition {
  readonly key: DefinitionKey
  readonly document: SettingDocument
  /** Whether it stood alone, like the body of a request, and not under a key such as `service`. */
  readonly isBare: boolean
}

/** The fields of a definition that hold only text, so that `tags: [2, 1.10]` needs no quotes. */
const TEXT_FIELD = /^(?:name|(?:check_?|service_?)?id|tags|meta|headers?|(?:script_?)?args|notes|body)$/i

/** Returns the setting that a key such as `service` or `Checks` stands for. */
export function definitionKey(name: string): DefinitionKey | undefined {
  return /^services?$/i.test(name) ? 'services' : /^checks?$/i.test(name) ? 'checks' : undefined
}

/**
 * Returns the definitions in any of their forms: alone, in a list, or under the keys `service(s)` and `check(s)`.
 * @param key - What a definition that stands alone is.
 * @param onOther - Called for any other key beside `service(s)` and `check(s)`.
 */
export function findDefinitions(
  node: ConfigNode,
  key: DefinitionKey,
  onOther: (name: string, origin: string) => void,
): FoundDefinition[] {
  return itemsOf(node).flatMap((item): FoundDefinition[] => {
    const map = mapOf(item)
    if (map === undefined || !isWrapper(map)) return [{ key, document: toDocument(item, true), isBare: true }]
    return [...map].flatMap(([name, value]) => {
      const inner = definitionKey(name)
      if (inner === undefined) onOther(name, value.origin)
      return inner ? toDocuments(value, true).map((document) => ({ key: inner, document, isBare: false })) : []
    })
  })
}

/** A service has `check` and `checks` too, and may have its name in `service`. */
function isWrapper(map: ConfigMap): boolean {
  const keys = [...map].map(([name, { value }]) => typeof value === 'object' && definitionKey(name))
  return keys.includes('services') || keys.every((key) => key === 'checks')
}

/** Converts a map or a list of maps. @param areDefinitions - Whether they are services or checks. */
export function toDocuments(node: ConfigNode, areDefinitions: boolean): SettingDocument[] {
  return node.value === null && areDefinitions ? [] : itemsOf(node).map((item) => toDocument(item, areDefinitions))
}

function toDocument(root: ConfigNode, isDefinition: boolean): SettingDocument {
  const convert = (node: ConfigNode, key: string, isText: boolean): unknown => {
    const map = isList(node) && isDefinition && definitionKey(key) === 'checks' && !isText ? undefined : mapOf(node)
    if (map !== undefined)
      return Object.fromEntries(
        [...map].map(([name, item]) => [name, convert(item, name, isText || (isDefinition && TEXT_FIELD.test(name)))]),
      )
    if (isList(node)) return node.value.map((item) => convert(item, '', isText))
    if (isText && node.value !== null) return node.text ?? node.value
    return typeof node.value === 'number' && !Number.isFinite(node.value) ? node.text : node.value
  }
  return { json: JSON.stringify(convert(root, '', false)), origin: root.origin }
}
