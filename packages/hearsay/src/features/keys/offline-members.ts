import { decodeUtf8 } from 'hearsay-common'
import type { PluginContext } from '../../node/plugin.ts'
import { fromBase64, toBase64 } from '../../plugin-api/base64.ts'
import { rpc } from '../rpc/index.ts'
import type { KeyOptions } from './key-api.ts'
import { isLive } from './key-query-client.ts'

const METHOD = 'hearsay.keys.offline'
const TIMEOUT_MS = 3000
const MAX_CONCURRENT_REQUESTS = 64
/** The limits on what other members can add to this node's own list. */
const MAX_REPORTED = { members: 4096, bytes: 2 << 20, uncertified: 16 }

/** A member that has failed or left, and may return with the old key. */
export interface OfflineMember {
  readonly name: string
  readonly hasFailed: boolean
  /** Its key in strict mode. Otherwise an empty string. */
  readonly publicKey: string
  /** In strict mode, the operator's signature of the name and the key, in base64. */
  readonly certificate?: string | undefined
  /** The member that lists it, if this node does not. */
  readonly reporter?: string
}

/** Returns whether a member was pruned or revoked. `publicKey` is used if this node does not know the member. */
export function willNotReturn({ trust, membership }: PluginContext, name: string, publicKey = ''): boolean {
  return membership.serf.layer.isPruned(name) || trust?.isRevoked(trust.publicKeyOf(name) ?? publicKey) === true
}

/** Returns the offline members that this node lists. */
export function listOffline(context: PluginContext): OfflineMember[] {
  return context.node
    .members()
    .filter((member) => !isLive(member) && !willNotReturn(context, member.name))
    .map(({ name, status }) => ({
      name,
      hasFailed: status === 'failed',
      publicKey: context.trust?.publicKeyOf(name) ?? '',
      certificate: context.trust && toBase64(context.trust.certificateOf(name)),
    }))
}

/** Answers the requests of {@link findForgotten}. */
export function serveOffline(context: PluginContext): void {
  // Using the plugin during setup would install it earlier, and so change the order of the `leave` hooks.
  context.hook('start', () => {
    context.use(rpc()).handle(METHOD, () => JSON.stringify(listOffline(context).slice(-MAX_REPORTED.members)))
  })
}

/**
 * Returns the offline members that only other members list. A node does not learn of members that went offline before
 * it started. Members that do not respond, such as Serf agents, are skipped. In strict mode, only certified names count.
 */
export async function findForgotten(context: PluginContext, options: KeyOptions): Promise<OfflineMember[]> {
  const { node, trust } = context
  const request = { timeoutMs: Math.min(options.timeoutMs ?? TIMEOUT_MS, TIMEOUT_MS), signal: options.signal }
  const found = new Map<string, OfflineMember>()
  const peers = node.members().filter((member) => !member.self && isLive(member))
  const askNext = async (): Promise<void> => {
    for (let peer = peers.pop(); peer !== undefined; peer = peers.pop()) {
      const response = context.use(rpc()).request(peer.name, METHOD, '', request)
      let uncertified = 0
      for (const member of await response.then(parse).catch(() => [])) {
        const { name, publicKey, certificate = '' } = member
        if (node.member(name) !== undefined || willNotReturn(context, name, publicKey)) continue
        if (found.has(name) || found.size >= MAX_REPORTED.members) continue
        if (trust?.vouchesFor(name, publicKey, fromBase64(certificate)) ?? true)
          found.set(name, { ...member, reporter: peer.name })
        else if (++uncertified === MAX_REPORTED.uncertified) break
      }
      const message = `${peer.name} reports offline members without a valid certificate, so the old key is not kept for them: check its version and its strict settings, or revoke it`
      if (uncertified > 0) context.warn({ code: 'ERR_UNTRUSTED', message, peer: peer.name })
    }
  }
  await Promise.all(Array.from({ length: MAX_CONCURRENT_REQUESTS }, askNext))
  return [...found.values()]
}

/** @throws If the response is not a JSON array. */
function parse(response: Uint8Array): OfflineMember[] {
  const all = response.length > MAX_REPORTED.bytes ? [] : (JSON.parse(decodeUtf8(response)) as OfflineMember[])
  const isShortText = (value: unknown): boolean => typeof value === 'string' && value.length <= 256
  return all.filter(({ name, publicKey, certificate = '' }) => [name, publicKey, certificate].every(isShortText))
}
