import type { PluginContext } from '../../node/plugin.ts'
import type { Keyring } from '../../transport/keyring.ts'
import { WRONG_KEY_REFUSAL } from '../../transport/stream-exchanges.ts'
import { DEFAULT_KEEP_MS, GRANT_MS } from './authorization.ts'
import { useKey } from './keyring-edits.ts'
import { hashKey } from './keyring-file.ts'
import type { KeyringManager } from './keyring-manager.ts'

/** Reports keys that have outlasted a rotation, for example because the member that was to remove them has crashed. */
export function diagnoseOldKeys(context: PluginContext, keyring: Keyring): void {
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
 * Finishes a rotation for a node that was down after it had installed the new key. A peer that cannot decrypt a join
 * encrypts its refusal with the key that the cluster uses now.
 */
export function followMissedRotation(context: PluginContext, manager: KeyringManager): void {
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
