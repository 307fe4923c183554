import type { Plugin, PluginContext } from '../../node/plugin.ts'
import type { Keyring } from '../../transport/keyring.ts'
import { WRONG_KEY_REFUSAL } from '../../transport/stream-exchanges.ts'
import { queryEngine } from '../serf/index.ts'
import { DEFAULT_KEEP_MS, GRANT_MS } from './authorization.ts'
import { querySender } from './key-query-client.ts'
import { handleKeyQueries } from './key-query-handlers.ts'
import { useKey } from './keyring-edits.ts'
import { hashKey } from './keyring-file.ts'
import { type KeyringManager, loadKeyring } from './keyring-manager.ts'
import { diagnoseLockout } from './lockout.ts'
import { NodeKeys } from './node-keys.ts'
import { strictKeyRequests } from './strict-key-requests.ts'

export type * from './key-api.ts'
export type { NodeKeys } from './node-keys.ts'
export { signKeyChange } from './authorization.ts'
export { listKeyringFiles } from './default-keyring.ts'
export { readKeyringFile } from './keyring-file.ts'

/** The options of `createNode()` that configure {@link keys}. */
export interface KeysOptions {
  /**
   * The path of a file that persists the keys across restarts. It has the format of Serf's `-keyring-file`: a JSON
   * array, primary key first. The file is rewritten when the keys change. If the file is missing, it is created from
   * the `key` option. Once the file exists, `key` is ignored. Default: a file in `dataDir`, which the first
   * change of the keys creates. That file gives way to a `key` that it has never held.
   */
  readonly keyring?: string | undefined
}

/** The API that {@link keys} adds to a node. */
export interface KeysApi {
  /** Lists and rotates the cluster's encryption keys at runtime. */
  readonly keys: NodeKeys
}

/**
 * The default plugin for key management. It persists the keyring and answers Serf's key queries.
 *
 * `createNode()` rejects with `ERR_NO_SUCH_FILE` if neither the `key` option nor the keyring file provides keys. It
 * rejects with `ERR_BAD_KEY` or `ERR_FILE` if the file is invalid or unreadable.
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
      if (keyring !== undefined) diagnoseLockout(context)
      if (trust === undefined) handleKeyQueries(queries, keyringManager)
      if (trust === undefined && keyringManager !== undefined) followMissedRotation(context, keyringManager)
      const sender =
        trust && keyringManager ? strictKeyRequests(context, trust, keyringManager) : querySender(context, queries)
      return { keys: new NodeKeys(context, sender, keyringManager) }
    },
  }
}

/** Reports old keys that are still installed long after a rotation. */
function diagnoseOldKeys(context: PluginContext, keyring: Keyring): void {
  const { host } = context
  let changedAt = host.elapsed()
  keyring.onChange(() => (changedAt = host.elapsed()))
  context.diagnose(() => {
    if (keyring.keys.length < 2 || host.elapsed() - changedAt < DEFAULT_KEEP_MS + GRANT_MS) return []
    const message = `for over 72 hours, this node has accepted keys besides its primary key: ${keyring.fingerprints.slice(1).join(', ')}`
    const advice = 'unless an offline member still needs them, remove them with "hearsay keys remove FINGERPRINT"'
    return [{ code: 'ERR_OLD_KEY', message, advice }]
  })
}

/**
 * Finishes an interrupted key rotation. A node can go down after it installs a new key but before it makes that key
 * primary. A peer might then refuse the node's attempt to rejoin. If the refusal is encrypted with the new key, the
 * node switches to that key.
 */
function followMissedRotation(context: PluginContext, manager: KeyringManager): void {
  const { swim } = context.membership
  swim.on('join-failed', ({ reason }) => {
    const key = manager.keyring.lastDecryptionKey
    if (key === undefined || !reason.endsWith(WRONG_KEY_REFUSAL) || swim.layer.liveCount > 1) return
    if (hashKey(key) !== manager.history.installed || manager.history.retired.includes(hashKey(key))) return
    const message =
      'the cluster has removed the primary key of this node, which switches to the key that it installed last'
    context.warn({ code: 'ERR_OLD_KEY', message })
    manager.change(useKey(key)).catch(() => {}) // the disk monitor reports the failure, and the next join tries again
  })
}
