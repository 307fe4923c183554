import { avalanche } from 'hearsay-common'
import { CatalogGossip } from '../../../packages/hearsay/src/features/catalog/protocol/catalog-gossip.ts'
import { CATALOG_PROTOCOL } from '../../../packages/hearsay/src/features/catalog/protocol/protocol.ts'
import type { Plugin } from '../../../packages/hearsay/src/node/plugin.ts'

/** The catalog entries of a hostile member. */
export interface HostileCatalog {
  /** Also the member's name. */
  readonly name: string
  readonly entries: number
  readonly isOfNodes?: boolean
  /** Whether the agent may refuse it. The others are just within the limits. */
  readonly isTooLarge?: boolean
  value(index: number): object
}

const words = (index: number, length: number): string[] =>
  Array.from({ length }, (_, i) => (avalanche(index * length + i) >>> 0).toString(36))
const checks = (index: number, length: number): object[] =>
  words(index, length).map((id) => ({ id, status: 'passing' }))

/** The small size uses the first two. */
export const CATALOGS: readonly HostileCatalog[] = [
  { name: 'too-many-tags', entries: 250, isTooLarge: true, value: (i) => ({ name: 'a', tags: words(i, 6000) }) },
  { name: 'tags', entries: 33, value: (i) => ({ name: 'a', tags: words(i, 6000) }) },
  { name: 'services', entries: 15_900, value: (i) => ({ name: `s${i}`, tags: words(i, 10), checks: checks(i, 1) }) },
  { name: 'nodes', entries: 15_900, isOfNodes: true, value: (i) => ({ address: 'a', checks: checks(i, 8) }) },
  { name: 'invalid', entries: 15_900, value: () => ({ unknown: 0 }) },
  { name: 'long-fields', entries: 50, value: () => ({ ['x'.repeat(65_000)]: 0 }) },
]

/** Gossips catalog entries without validating or listing them. */
export const RAW_CATALOG: Plugin<{ write(key: string, value: unknown): void }> = {
  name: 'catalog',
  cluster: 'paris',
  setup(context) {
    const id = Number.parseInt(context.node.instance, 16)
    const { layer } = context.mount(CATALOG_PROTOCOL, (env, peers) => new CatalogGossip(env, peers, id, context.trust))
    return { write: (key, value) => context.run(() => layer.write(key, Buffer.from(JSON.stringify(value)))) }
  },
}
