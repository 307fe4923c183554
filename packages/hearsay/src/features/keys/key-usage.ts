import { instanceIn } from '../../node/metadata.ts'
import type { PluginContext } from '../../node/plugin.ts'
import type { KeyringManager } from './keyring-manager.ts'

/** The messages that are safe under one key, with counted and with random nonces. See docs/decisions/0024. */
const MAX_MESSAGES = { hearsay: 2 ** 40, memberlist: 2 ** 32 }
const WARNING_RATIO = 0.5
/** The estimate is updated once in this many messages, so that no timer is needed. */
const BATCH = 1024
const SAVE_INTERVAL_MS = 600_000

/** Estimates the cluster's use of the primary key, as if every live member encrypted as many messages as this node. */
export function trackKeyUsage(context: PluginContext, manager: KeyringManager): () => number {
  const { keyring } = manager
  let usage = manager.history.usage
  let [messages, savedAt] = [0, Number.NEGATIVE_INFINITY]
  const ratio = (): number => (usage !== undefined && usage.key === keyring.fingerprints[0] ? usage.ratio : 0)
  const findings = () => {
    const message = `the cluster has encrypted about ${Math.round(100 * ratio())}% of the messages that are safe under one key`
    return ratio() < WARNING_RATIO ? [] : [{ code: 'ERR_KEY_USAGE', message, advice: 'run "hearsay keys rotate"' }]
  }
  keyring.onEncrypt = () => {
    if (++messages % BATCH !== 0) return
    usage = { key: keyring.fingerprints[0] as string, ratio: ratio() + BATCH * sharePerMessage(context) }
    if (context.host.now() - savedAt < SAVE_INTERVAL_MS) return
    savedAt = context.host.now()
    manager.saveUsage(usage).catch(() => {}) // the disk monitor reports the failure
    for (const { code, message, advice } of findings()) context.warn({ code, message: `${message}: ${advice}` })
  }
  context.diagnose(findings)
  return ratio
}

function sharePerMessage({ membership }: PluginContext): number {
  const live = [...membership.swim.layer.members()].filter(({ state }) => state === 'alive' || state === 'suspect')
  return live.reduce((sum, { meta }) => sum + 1 / MAX_MESSAGES[instanceIn(meta) ? 'hearsay' : 'memberlist'], 0)
}
