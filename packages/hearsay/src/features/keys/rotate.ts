import { HearsayError, listNames } from 'hearsay-common'
import type { PluginContext } from '../../node/plugin.ts'
import { fingerprint, parseKey } from '../../transport/keyring.ts'
import { authorize, DEFAULT_KEEP_MS } from './authorization.ts'
import type { RotateOptions, RotationStep } from './key-api.ts'
import type { KeyDeprecation } from './key-deprecation.ts'
import { isLive, type KeyResponses, responseError, type KeyQueryClient, queryOptions } from './key-query-client.ts'
import type { KeyringManager } from './keyring-manager.ts'
import { findForgotten, listOffline, type OfflineMember } from './offline-members.ts'

const KEY_BYTES = 32
const QUARANTINED = 'is separated from this node by a quarantine (end the quarantine, or revoke the member)'

/** The dependencies of {@link rotate}. */
export interface RotationDeps {
  readonly context: PluginContext
  readonly client: KeyQueryClient
  readonly keyringManager: KeyringManager
  readonly deprecation: KeyDeprecation
}

/**
 * Rotates the cluster's key without disconnecting any member. First, every member installs the new key. Next, every
 * member starts to use it. Finally, the old key is removed.
 * @throws {HearsayError} `ERR_UNAVAILABLE` if any live members fail to install the key. The error names those members,
 *   and the installation is rolled back.
 */
export async function* rotate(
  deps: RotationDeps,
  options: RotateOptions,
): AsyncGenerator<RotationStep, void, undefined> {
  const { context, client, keyringManager, deprecation } = deps
  const { key: keyInput, keepMs = DEFAULT_KEEP_MS } = options
  const [old] = keyringManager.keyring.keys as [Uint8Array]
  const key = parseKey(keyInput ?? context.host.crypto.randomBytes(KEY_BYTES))
  const authorization = authorize(context, 'rotate', key, options)
  const request = { authorization, ...queryOptions(options) }
  const forgotten = await findForgotten(context, options)
  if (keepMs > 0) assertMajority(context, [...forgotten, ...listOffline(context)])
  const installed = await client.send('install', key, request)
  await assertInstalled(deps, key, installed, authorization)
  yield { phase: 'installed', key: fingerprint(key), members: installed.size, awaited: [] }
  try {
    await deprecation.begin(old, [...forgotten, ...listOffline(context)], keepMs, authorization)
    const used = await client.send('use', key, request)
    await deprecation.addAwaited(Object.keys(errorsByMember(context, used)), keepMs)
    yield { phase: 'used', key: fingerprint(key), members: used.size, awaited: awaitedBy(deprecation) }
    const removed = await deprecation.finish()
    const phase = removed === undefined ? 'kept' : 'removed'
    yield { phase, key: fingerprint(old), members: removed ?? 0, awaited: awaitedBy(deprecation) }
  } finally {
    deprecation.resume()
  }
}

/** Returns the error messages by member name. */
export function errorsByMember({ trust, membership }: PluginContext, responses: KeyResponses): Record<string, string> {
  const errors = [...responses].map(([name, response]) => {
    const peer = trust && !response ? membership.peerOf(name) : undefined // without strict mode, the requests are gossiped
    return [name, peer !== undefined && membership.isExcluded(peer) ? QUARANTINED : responseError(response)] as const
  })
  return Object.fromEntries(errors.filter((error): error is [string, string] => error[1] !== undefined))
}

function awaitedBy({ state }: KeyDeprecation): readonly string[] {
  return Object.keys(state?.awaited ?? {}).toSorted()
}

/** Allows a rotation on at most one side of a partition. Two sides with different new keys could never reconnect. */
function assertMajority({ node }: PluginContext, offline: readonly OfflineMember[]): void {
  const live = node.members().filter(isLive).length
  const failed = offline
    .filter(({ hasFailed }) => hasFailed)
    .map(({ name, reporter }) => (reporter === undefined ? name : `${name} according to ${reporter}`))
    .toSorted()
  if (live > failed.length) return
  const problem = `only ${live} of ${live + failed.length} members are live, and a rotation needs a majority`
  const names = listNames(failed, 10)
  throw new HearsayError('ERR_UNAVAILABLE', `${problem}: wait for the failed members (${names}), or remove them`)
}

/** Checks that every member installed the new key. If not, rolls back the installation and throws. */
async function assertInstalled(
  { context, client }: RotationDeps,
  key: Uint8Array,
  responses: KeyResponses,
  authorization: string | undefined,
): Promise<void> {
  const errors = Object.entries(errorsByMember(context, responses))
  if (errors.length === 0) return
  await client.send('remove', key, { tries: 1, authorization })
  const details = errors.map(([name, error]) => `${name} ${error}`).join('; ')
  const summary = `${responses.size - errors.length} of ${responses.size} members have the new key`
  throw new HearsayError('ERR_UNAVAILABLE', `${summary}, so the old key stays in use: ${details}`)
}
