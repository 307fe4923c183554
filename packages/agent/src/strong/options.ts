import { join } from 'node:path'
import { type EtcdOptions, etcdStore, HearsayError } from 'hearsay'
import { checkOptions } from 'hearsay-common'
import type { AnyPlugin, Plugin } from 'hearsay/plugin-api'
import { embeddedStore } from 'hearsay/plugins'

/** The strong store's folder. The leading dot keeps it from colliding with a replicated store's folder. */
const FOLDER = '.strong-store'

/**
 * Selects the agent's strong store. To host the store on an agent, set `embedded` to that agent's name. To use an etcd
 * cluster, set `etcd`. In etcd, the default key prefix is `hearsay/DATACENTER/`. All agents of a datacenter need the
 * same setting.
 */
export type StrongStoreOptions = { readonly embedded: string } | { readonly etcd: EtcdOptions }

/**
 * Returns the plugin that adds `node.strongStore`, as a one-element array. The array is empty if no strong store is
 * configured.
 * @throws {HearsayError} `ERR_BAD_OPTION`.
 */
export function strongStorePlugins(agent: {
  readonly strongStore?: StrongStoreOptions | undefined
  readonly dataDir?: string | undefined
  readonly datacenter?: string | undefined
}): AnyPlugin[] {
  const { strongStore: options, dataDir, datacenter = 'dc1' } = agent
  if (options === undefined) return []
  checkOptions<{ embedded?: string; etcd?: EtcdOptions }>(options, { embedded: 'string', etcd: 'object' })
  if (Object.keys(options).length !== 1)
    throw new HearsayError('ERR_BAD_OPTION', 'strongStore must be either { embedded: NODE } or { etcd: { endpoints } }')
  if ('embedded' in options)
    return [
      embeddedStore({ server: options.embedded, path: dataDir === undefined ? undefined : join(dataDir, FOLDER) }),
    ]
  const strongStore = etcdStore({ ...options.etcd, prefix: options.etcd.prefix ?? `hearsay/${datacenter}/` })
  const plugin: Plugin = {
    name: 'etcd-store',
    setup(context) {
      context.hook('closing', () => strongStore.close())
      return { strongStore }
    },
  }
  return [plugin]
}
