import { decodeUtf8, HearsayError } from 'hearsay-common'
import type { PluginContext } from '../../node/plugin.ts'
import { handOver, rpc } from '../rpc/index.ts'
import type { KeyDeprecation } from './key-deprecation.ts'
import { isRetiring } from './keyring-file.ts'

const METHOD = 'hearsay.keys.retire'
/**
 * The size limit of a node's key rotation state. The node refuses to take over another member's rotation if the
 * combined state would be larger.
 */
const MAX_BYTES = 1 << 20

/** Passes an unfinished key rotation to another member when this node leaves. */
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
    if (state === undefined || (await handOver(context, METHOD, [JSON.stringify(state)], signal))) return
    const name = state.keys.join(', ')
    const advice = `${isOnDisk ? 'restart this node, or ' : ''}remove them with "hearsay keys remove FINGERPRINT"`
    const message = `no member has taken over the key rotation, so old keys (${name}) stay installed: ${advice}`
    report({ kind: 'keys', name, reason: signal.aborted ? 'timeout' : 'no-peer', isOnDisk, message })
  })
}
