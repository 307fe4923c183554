import { checkNoOptions } from 'hearsay-common'
import type { Plugin } from '../../node/plugin.ts'
import type { TypedCodec } from '../../plugin-api/codec.ts'
import type { ReplicatedStore } from './replicated-store.ts'
import type { OpenStoreOptions, StoreInfo } from './store-api.ts'
import { StoreRegistry } from './store-registry.ts'

export { ReplicatedStore } from './replicated-store.ts'
export type * from './store-api.ts'
export { MemoryStorage } from './protocol/replica/storage.ts'
export { STORE_BACKUP } from './store-backup.ts'
export { assertStoreFormat } from './store-identity.ts'

/** The methods that {@link store} adds to a node. */
export interface StoreApi {
  /**
   * Opens a store of strings.
   *
   * @example
   * const names = await node.store('names', { codec: 'text' })
   */
  store(name: string, options: OpenStoreOptions<string> & { readonly codec: 'text' }): Promise<ReplicatedStore<string>>
  /**
   * Opens a store of typed values.
   *
   * @example
   * const users = await node.store<{ name: string }>('users', { codec: 'json' })
   * await users.set('42', { name: 'Ada' })
   * console.log(users.get('42')?.value.name)
   */
  store<T = unknown>(
    name: string,
    options: OpenStoreOptions<T> & { readonly codec: TypedCodec<T> },
  ): Promise<ReplicatedStore<T>>
  /**
   * Opens an eventually consistent key-value store. Every node that opens it holds a full replica and accepts writes.
   * The `durable` option persists the replica across restarts.
   *
   * @param name - 1 to 128 bytes of UTF-8.
   * @throws {HearsayError} `ERR_BAD_OPTION` if an argument is invalid or the folder holds other data; `ERR_BUSY` if the
   *   store or its folder is already open; `ERR_CORRUPT` if the folder is damaged; `ERR_UNSUPPORTED` if the folder has
   *   a newer format; `ERR_FILE`; `ERR_ABORTED`; `ERR_CLOSED`.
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

  /**
   * Continues with the records that a store has, after its only complete replica was lost while this one was syncing
   * (the finding `ERR_STORE_INCOMPLETE`). `ready()` then resolves again, here and on the replicas that sync with this
   * one. If the lost replica returns after all, its records are merged. Has no effect on a complete store.
   *
   * @throws {HearsayError} `ERR_BAD_OPTION` if the store is not open on this node; `ERR_FILE`; `ERR_CLOSED`.
   * @example
   * await node.acceptDataLoss(store.name)
   */
  acceptDataLoss(store: string): Promise<void>
}

/**
 * Adds replicated key-value stores. Only members with this plugin keep or relay the stores' data.
 *
 * @example
 * import { store } from 'hearsay/plugins'
 *
 * const node = await createNode({ plugins: [store()] })
 * const config = await node.store('config')
 */
export function store(...none: []): Plugin<StoreApi> {
  checkNoOptions('store', none, 'node.store(name, options)')
  return {
    name: 'store',
    setup(context) {
      const registry = new StoreRegistry(context)
      const open = <T>(name: string, options: OpenStoreOptions<T> = {}): Promise<ReplicatedStore<T>> =>
        registry.open(name, options)
      return { store: open, stores: () => registry.info(), acceptDataLoss: (name) => registry.acceptDataLoss(name) }
    },
  }
}
