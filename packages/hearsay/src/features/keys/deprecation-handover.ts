import { decodeUtf8, HearsayError } from 'hearsay-common'
import type { PluginContext } from '../../node/plugin.ts'
import { toBase64 } from '../../plugin-api/base64.ts'
import { parseKey } from '../../transport/keyring.ts'
import { handOver, rpc } from '../rpc/index.ts'
import type { KeyDeprecation } from './key-deprecation.ts'
import { isLive } from './key-query-client.ts'
import { isRetiring, type Retiring } from './keyring-file.ts'

const METHOD = 'hearsay.keys.retire'
const STANDBY_METHOD = 'hearsay.keys.standby'
const STANDBY_RETRY_MS = 10_000
const MAX_CONCURRENT_REQUESTS = 64
/**
 * The size limit of a node's key rotation state. The node refuses to take over another member's rotation if the
 * combined state would be larger.
 */
const MAX_BYTES = 1 << 20

/**
 * Copies an unfinished key rotation, with its old keys, to every member, so that it outlives the members that took part
 * in it. Passes the rotation to another member when this node leaves.
 */
export function handOverDeprecation(context: PluginContext, deprecation: KeyDeprecation, isOnDisk: boolean): void {
  const { node } = context
  const encode = (state: Retiring): string => JSON.stringify({ ...state, secrets: deprecation.oldKeys().map(toBase64) })
  const adopt = async (payload: Uint8Array): Promise<string> => {
    const bytes = payload.length + JSON.stringify(deprecation.state ?? {}).length
    const state: unknown = bytes > MAX_BYTES ? undefined : JSON.parse(decodeUtf8(payload))
    if (isRetiring(state) && (await deprecation.adopt(state, readSecrets(state)))) return ''
    throw new HearsayError('ERR_UNAVAILABLE', `${node.name} cannot take over the key rotation`)
  }
  // Using the plugin during setup would install it earlier, and so change the order of the `leave` hooks.
  context.hook('start', () => {
    for (const method of [METHOD, STANDBY_METHOD]) context.use(rpc()).handle(method, adopt)
  })
  const copyToMembers = copier(context)
  deprecation.onWaiting = (state) => copyToMembers(encode({ ...state, owner: node.instance }))
  context.hook('drain', async ({ signal, report }) => {
    const state = deprecation.unfinished
    if (state === undefined || (await handOver(context, METHOD, [encode(state)], signal))) return
    const name = state.keys.join(', ')
    const advice = `${isOnDisk ? 'restart this node, or ' : ''}remove them with "hearsay keys remove FINGERPRINT"`
    const message = `no member has taken over the key rotation, so old keys (${name}) stay installed: ${advice}`
    report({ kind: 'keys', name, reason: signal.aborted ? 'timeout' : 'no-peer', isOnDisk, message })
  })
}

/** Returns a function that sends a state to the live members that do not have it yet. */
function copier(context: PluginContext): (payload: string) => void {
  const { node, host } = context
  /** The time of the next attempt, by instance id. */
  let dueAt = new Map<string, number>()
  let current = ''
  let running = 0
  return (payload) => {
    if (payload !== current) dueAt = new Map()
    current = payload
    const due = dueAt
    for (const member of node.members()) {
      const { name, instance } = member
      if (instance === undefined || member.self || !isLive(member)) continue
      if (running >= MAX_CONCURRENT_REQUESTS || (due.get(instance) ?? 0) > host.now()) continue
      due.set(instance, Infinity)
      running++
      context
        .use(rpc())
        .request(name, STANDBY_METHOD, payload, { timeoutMs: STANDBY_RETRY_MS })
        .catch(() => due.set(instance, host.now() + STANDBY_RETRY_MS))
        .finally(() => running--)
    }
  }
}

/** @throws {HearsayError} `ERR_BAD_KEY` */
function readSecrets({ secrets }: Retiring & { readonly secrets?: unknown }): Uint8Array[] {
  return Array.isArray(secrets) ? [...new Set<string>(secrets)].map((key) => parseKey(key)) : []
}
