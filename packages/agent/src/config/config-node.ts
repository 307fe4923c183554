/** A value in a configuration file, whatever the file's format. */
export interface ConfigNode {
  readonly value: string | number | boolean | null | readonly ConfigNode[] | ConfigMap
  /** A number or a boolean as it was written, so that the version 1.10 does not become 1.1. HCL does not keep it. */
  readonly text?: string | undefined
  /** `PATH:LINE`, or only the path for HCL. A value in a map has the line of its key. */
  readonly origin: string
}

/** The entries of a map, in the order of the file. */
export type ConfigMap = ReadonlyMap<string, ConfigNode>

/** Returns whether a node is a list. */
export function isList(node: ConfigNode): node is ConfigNode & { readonly value: readonly ConfigNode[] } {
  return Array.isArray(node.value)
}

/** Returns the items of a list. Any other node counts as a list of one. */
export function itemsOf(node: ConfigNode): readonly ConfigNode[] {
  return isList(node) ? node.value : [node]
}

/** Returns the entries of a map, or of a list of maps, which is what HCL makes of blocks. Otherwise returns undefined. */
export function mapOf(node: ConfigNode): ConfigMap | undefined {
  const maps = itemsOf(node).map(({ value }) => value)
  if (maps.length === 0 || !maps.every((map): map is ConfigMap => map instanceof Map)) return undefined
  return maps.length === 1 ? maps[0] : new Map(maps.flatMap((map) => [...map]))
}

/** Returns a scalar as text, or undefined for null, a list or a map. */
export function textOf({ value, text }: ConfigNode): string | undefined {
  return typeof value === 'object' ? undefined : (text ?? String(value))
}
