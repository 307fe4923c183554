import { badOption, encodeUtf8, HearsayError, type Rules, WAIT_RULES } from 'hearsay-common'
import type { HostCrypto } from '../../host/host.ts'
import { signAsOperator } from '../../node/identity.ts'
import type { PluginContext } from '../../node/plugin.ts'
import type { Trust } from '../../node/trust.ts'
import { fromBase64, toBase64 } from '../../plugin-api/base64.ts'
import { type KeyInput, parseKey } from '../../transport/keyring.ts'
import type { KeyChange, KeyChangeOptions } from './key-api.ts'
import { hashKey } from './keyring-file.ts'

/** The default time to keep an old key for an offline member, in milliseconds. The 72 hours cover a long weekend. */
export const DEFAULT_KEEP_MS = 259_200_000
/**
 * How long an operator's signed permission is valid, in milliseconds. This is also the maximum clock skew between the
 * operator and a member.
 */
export const GRANT_MS = 600_000
/** Matches a key fingerprint (eight hexadecimal digits), but not a full key. */
export const FINGERPRINT: RegExp = /^[\da-f]{8}$/
/** The rules for {@link KeyChangeOptions}. */
export const CHANGE_OPTION_RULES: Rules<KeyChangeOptions> = {
  ...WAIT_RULES,
  operatorKey: 'string',
  authorization: 'string',
}
const PURPOSE = 'key change'

/**
 * An operator's signed permission for one step of a key change, in the form
 * `operation:hash:issuedAt:expiresAt:ring:signature`. An authorization is a space-separated list of grants.
 */
export interface Grant {
  readonly text: string
  readonly issuedAt: number
  readonly expiresAt: number
  readonly ring: readonly string[]
}

/** Implements `authorizeKeyChange()`. Each step of a rotation gets its own signature. */
export function signKeyChange(crypto: HostCrypto, now: number, change: KeyChange): string {
  const { operation, key, ring, operatorKey, keepMs = DEFAULT_KEEP_MS } = change
  const expiresAt = now + GRANT_MS + (operation === 'rotate' ? keepMs : 0)
  const sign = (step: string, hash: string = hashOf(operation, key)): string => {
    const content = [step, hash, now, expiresAt, ring.join()].join(':')
    return `${content}:${toBase64(signAsOperator(crypto, operatorKey, PURPOSE, encodeUtf8(content)))}`
  }
  // The first removal rolls back a failed installation.
  return operation === 'rotate'
    ? [sign('install'), sign('use'), sign('remove'), sign('remove', ring[0])].join(' ')
    : sign(operation)
}

/**
 * Returns the last grant in `authorization` that permits `operation` on `key`. Returns undefined if there is no such
 * grant, or if the grant lacks an operator's signature.
 */
export function findGrant(trust: Trust, authorization: string, operation: string, key: KeyInput): Grant | undefined {
  const hash = hashOf(operation, key)
  const prefix = `${operation}:${hash.slice(0, 8)}`
  const text = authorization.split(' ').findLast((grant) => grant.startsWith(prefix)) ?? ''
  const [, signedHash = '', issuedAt, expiresAt, ring = '', signature = ''] = text.split(':')
  const content = encodeUtf8(text.slice(0, text.lastIndexOf(':')))
  if (operation === 'install' && signedHash !== hash) return undefined // a fingerprint is too short to identify a new key
  if (!trust.isFromOperator(PURPOSE, content, fromBase64(signature) ?? new Uint8Array(0))) return undefined
  return { text, issuedAt: Number(issuedAt), expiresAt: Number(expiresAt), ring: ring.split(',') }
}

/**
 * Returns the operator's authorization for a key change, or `undefined` if strict mode is off.
 * @throws {HearsayError} `ERR_OPERATOR_KEY`, `ERR_BAD_KEY` or `ERR_BAD_OPTION`.
 */
export function authorize(
  { trust, host, keyring }: PluginContext,
  operation: KeyChange['operation'],
  key: KeyInput,
  { operatorKey, authorization, keepMs }: KeyChangeOptions & Pick<KeyChange, 'keepMs'>,
): string | undefined {
  if (trust === undefined) {
    if (operatorKey === undefined && authorization === undefined) return undefined
    throw badOption("an operator's key applies only to strict mode, which this node does not use")
  }
  const ring = keyring?.fingerprints ?? []
  const text = operatorKey
    ? signKeyChange(host.crypto, host.wallClock(), { operation, key, ring, operatorKey, keepMs })
    : authorization
  const has = (step: string, target = key): boolean => findGrant(trust, text ?? '', step, target) !== undefined
  if (operation === 'rotate' ? has('install') && has('use') && has('remove', ring[0]) : has(operation)) return text
  const problem = text
    ? `the signing key is not an operator's${operatorKey ? '' : ', or it signed another change'}`
    : 'in strict mode, an operator must sign this key change'
  const advice =
    'pass the private key of one of strict.operators as operatorKey, or to "hearsay keys" as --operator-key'
  throw new HearsayError('ERR_OPERATOR_KEY', `${problem}: ${advice}`)
}

/**
 * Returns the SHA-256 hash of a key. For the `use` and `remove` operations, `key` can also be a fingerprint, which is
 * returned unchanged.
 */
function hashOf(operation: string, key: KeyInput): string {
  const isInstalled = operation === 'use' || operation === 'remove'
  return isInstalled && typeof key === 'string' && FINGERPRINT.test(key) ? key : hashKey(parseKey(key))
}
