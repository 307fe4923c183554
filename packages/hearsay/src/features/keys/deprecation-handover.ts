import { decodeUtf8, HearsayError } from 'hearsay-common'
import type { PluginContext } from '../../node/plugin.ts'
import { rpc } from '../rpc/index.ts'
import type { KeyDeprecation } from './key-deprecation.ts'
import { isRetiring } from './keyring-file.ts'

const METHOD = 'hearsay.keys.retire'
const TIMEOUT_MS = 3000
/**
 * The size limit of a node's key rotation state. The node refuses to take over another member's rotation if the
 * combined state would be larger.
 */
const MAX_BYTES = 1 << 20

/**
 * Passes an unfinished key rotation to another member when this node leaves. Members are tried in name order, so that
 * during a rolling restart the handovers tend to go to the same member.
 */
export function handOverDeprecation(context: PluginContext, deprecation: KeyDeprecation, isOnDisk: boolean): void {
  const { node } = context
  // Using the plugin during setup would install it earlier, and so change the order of the `leave` hooks.
  context.hook('start', () => {
    context.use(rpc()).handle(METHOD, async (payload) => {
      const bytes = payload.length + JSON.stringify(deprecation.state ?? {}).length
      const state: unknown = bytes > MAX_BYTES ? undefined : JSON.parse(decodeUtf8(payload))
      if (isRetiring(state) && (await deprecation.adopt(state))) return ''
      throw new HearsayError('ERR_UNAVAILABLE', `${node.name} cannot take over the key rotation`)
    })
  })
  context.hook('drain', async ({ signal, report }) => {
    const state = deprecation.unfinished
    if (state === undefined) return
    const peers = node.members().filter(({ self, status }) => !self && status === 'alive')
    for (const name of peers.map((peer) => peer.name).toSorted()) {
      const request = context.use(rpc()).request(name, METHOD, JSON.stringify(state), { timeoutMs: TIMEOUT_MS, signal })
      if (await request.catch(() => undefined)) return
    }
    const name = state.keys.join(', ')
    const advice = `${isOnDisk ? 'restart this node, or ' : ''}remove them with "hearsay keys remove FINGERPRINT"`
    const message = `no member has taken over the key rotation, so old keys (${name}) stay installed: ${advice}`
    report({ kind: 'keys', name, reason: signal.aborted ? 'timeout' : 'no-peer', isOnDisk, message })
  })
}
