import type { Plugin } from '../../node/plugin.ts'
import type { ReplicatedStore } from './replicated-store.ts'
import type { OpenStoreOptions, StoreInfo } from './store-api.ts'
import { StoreRegistry } from './store-registry.ts'

export { ReplicatedStore } from './replicated-store.ts'
export type * from './store-api.ts'

/** The methods that {@link store} adds to a node. */
export interface StoreApi {
  /**
   * Opens an eventually consistent key-value store. Every node that opens it holds a full replica and accepts writes.
   * The `durable` option persists the replica across restarts.
   *
   * @param name - 1 to 128 bytes of UTF-8.
   * @throws {HearsayError} `ERR_BAD_OPTION`; `ERR_BUSY` if the store is already open on this node; `ERR_ABORTED`;
   *   `ERR_CLOSED`.
   * @throws {OptionError} If a store setting is invalid.
   * @example
   * const config = await node.store('config')
   * await config.set('log-level', 'debug')
   * console.log(config.get('log-level')?.text)
   */
  store(name: string, options?: OpenStoreOptions): Promise<ReplicatedStore>

  /**
   * Returns the size and replication status of each store that is open on this node.
   *
   * @example
   * for (const { name, size } of node.stores()) console.log(name, size)
   */
  stores(): readonly StoreInfo[]
}

/**
 * Adds replicated key-value stores. It is a default plugin.
 *
 * @example
 * import { store } from 'hearsay/plugins'
 *
 * function setup(context: PluginContext): void {
 *   context.hook('start', async () => void (await context.use(store()).store('config')))
 * }
 */
export function store(): Plugin<StoreApi> {
  return {
    name: 'store',
    setup(context) {
      const registry = new StoreRegistry(context)
      context.hook('close', () => registry.close())
      return { store: (name, options = {}) => registry.open(name, options), stores: () => registry.info() }
    },
  }
}
