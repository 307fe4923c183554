import type { Plugin } from '../../node/plugin.ts'
import { queryEngine } from '../serf/index.ts'
import { querySender } from './key-query-client.ts'
import { handleKeyQueries } from './key-query-handlers.ts'
import { loadKeyring } from './keyring-manager.ts'
import { NodeKeys } from './node-keys.ts'
import { diagnoseOldKeys, followMissedRotation } from './old-keys.ts'
import { strictKeyRequests } from './strict-key-requests.ts'

export type * from './key-api.ts'
export type { NodeKeys } from './node-keys.ts'
export { signKeyChange } from './authorization.ts'

/** The options of `createNode()` that configure {@link keys}. */
export interface KeysOptions {
  /**
   * The path of a file that persists the keys across restarts, in the format of Serf's `-keyring-file` (a JSON array,
   * primary key first). The file is rewritten when the keys change. `key` creates the file if it is missing, and is
   * ignored once the file exists.
   */
  readonly keyring?: string | undefined
}

/** What {@link keys} adds to a node. */
export interface KeysApi {
  /** Lists and rotates the cluster's encryption keys at runtime. */
  readonly keys: NodeKeys
}

/**
 * The default plugin for key management. It persists the keyring and answers Serf's key queries.
 *
 * `createNode()` rejects with `ERR_NO_SUCH_FILE` if neither the `key` option nor the keyring file provides keys,
 * and with `ERR_BAD_KEY` or `ERR_FILE` if the file is invalid or unreadable.
 *
 * @example
 * const node = await createNode({ keyring: '/var/lib/app/keyring.json', key: process.env['HEARSAY_KEY'] })
 * console.log(node.keys.ring)
 */
export function keys({ keyring: path }: KeysOptions = {}): Plugin<KeysApi> {
  return {
    name: 'keys',
    setup(context) {
      const queries = context.use(queryEngine())
      const keyringManager = loadKeyring(context, path)
      const { trust, keyring } = context
      if (keyring !== undefined) diagnoseOldKeys(context, keyring)
      if (trust === undefined) handleKeyQueries(queries, keyringManager)
      if (trust === undefined && keyringManager !== undefined) followMissedRotation(context, keyringManager)
      const sender =
        trust && keyringManager ? strictKeyRequests(context, trust, keyringManager) : querySender(context, queries)
      return { keys: new NodeKeys(context, sender, keyringManager) }
    },
  }
}
