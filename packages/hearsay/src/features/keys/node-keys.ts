import { checkOptions, HearsayError, numbers, WAIT_RULES } from 'hearsay-common'
import type { KeyResponse } from '../../codec/index.ts'
import { instanceIn } from '../../node/metadata.ts'
import type { PluginContext } from '../../node/plugin.ts'
import { graceOf } from '../../node/startup/protocol/env.ts'
import { awaitedMembers } from '../../plugin-api/awaited-members.ts'
import { fromBase64, toBase64 } from '../../plugin-api/base64.ts'
import { fingerprint, hasKey, type KeyInput, parseKey } from '../../transport/keyring.ts'
import { authorize, CHANGE_OPTION_RULES, FINGERPRINT } from './authorization.ts'
import { handOverDeprecation } from './deprecation-handover.ts'
import type {
  KeyChangeOptions,
  KeyOptions,
  KeyReport,
  ListKeysOptions,
  RetiringKeys,
  RotateOptions,
  RotationStep,
} from './key-api.ts'
import { KeyDeprecation } from './key-deprecation.ts'
import {
  includingVisitors,
  KeyQueryClient,
  type KeyQueryOptions,
  type KeyResponses,
  type KeySender,
  queryOptions,
} from './key-query-client.ts'
import type { KeyringManager } from './keyring-manager.ts'
import { serveOffline } from './offline-members.ts'
import { errorsByMember, rotate } from './rotate.ts'

/** How long a rotation waits for a starting node to join its cluster. */
const JOIN_WAIT_MS = 3000

/**
 * The number of messages that can safely be encrypted with one key. The limit is higher for hearsay, because its nonces
 * are counters and memberlist's are random. See docs/internals/design.md#a-cluster-has-a-name.
 */
const MAX_MESSAGES = { hearsay: 2 ** 40, memberlist: 2 ** 32 }
const WARNING_RATIO = 0.5
/** How many messages are encrypted between updates of the key usage estimate. */
const BATCH = 1024
const SAVE_INTERVAL_MS = 600_000

/**
 * Estimates how much the cluster has used the primary key. Assumes that every live member encrypts as much as this
 * node.
 */
function trackKeyUsage(context: PluginContext, manager: KeyringManager): () => number {
  const { keyring } = manager
  let usage = manager.history.usage
  let messages = 0
  let savedAt = Number.NEGATIVE_INFINITY
  const ratio = (): number => (usage !== undefined && usage.key === keyring.fingerprints[0] ? usage.ratio : 0)
  const findings = () => {
    const message = `the cluster has encrypted about ${Math.round(100 * ratio())}% of the messages that are safe under one key`
    return ratio() < WARNING_RATIO
      ? []
      : [{ code: 'ERR_KEY_USAGE' as const, message, advice: 'run "hearsay keys rotate"' }]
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

/**
 * Manages the encryption keys of all cluster members, including Serf agents. Available as `node.keys`.
 *
 * Each member decrypts with any key in its keyring and encrypts with its primary key. The methods reject with
 * `ERR_UNSUPPORTED` if encryption is disabled, `ERR_ABORTED` if their signal is aborted, and `ERR_CLOSED` if the node
 * is closed. In strict mode, a change rejects with `ERR_OPERATOR_KEY` unless an operator has signed it.
 *
 * @example
 * for await (const { phase } of node.keys.rotate()) console.log(phase)
 */
export class NodeKeys {
  readonly #context: PluginContext
  /** The manager of this node's keyring, or `undefined` if encryption is disabled. */
  readonly #keyringManager: KeyringManager | undefined
  readonly #client: KeyQueryClient
  readonly #deprecation: KeyDeprecation | undefined
  readonly #usage: (() => number) | undefined
  #isRotating = false

  /** @internal */
  constructor(context: PluginContext, sender: KeySender, keyringManager: KeyringManager | undefined) {
    this.#context = context
    this.#keyringManager = keyringManager
    this.#usage = keyringManager && trackKeyUsage(context, keyringManager)
    this.#client = new KeyQueryClient(context.node, includingVisitors(context, sender))
    this.#deprecation = keyringManager && new KeyDeprecation(context, this.#client, keyringManager)
    if (this.#deprecation === undefined) return
    handOverDeprecation(context, this.#deprecation, keyringManager?.path !== undefined)
    serveOffline(context)
    context.use(awaitedMembers()).add(() => Object.keys(this.#deprecation?.state?.awaited ?? {}))
  }

  /** The fingerprints of this node's keys, primary key first. Empty if encryption is disabled. */
  get ring(): readonly string[] {
    return this.#keyringManager?.keyring.fingerprints ?? []
  }

  /**
   * The estimated number of messages that the cluster has encrypted with the primary key, as a fraction of the safe
   * limit. Rotate the key before the value reaches 1. The value survives a restart only if there is a keyring file.
   */
  get usage(): number {
    return this.#usage?.() ?? 0
  }

  /** Old keys that this node will remove once every member has the new key, or `undefined` if there are none. */
  get retiring(): RetiringKeys | undefined {
    const state = this.#deprecation?.state
    if (state === undefined || state.owner !== undefined) return undefined
    const { keys, awaited, authorization } = state
    return { keys, awaited, ...(authorization !== undefined && { authorization }) }
  }

  /**
   * Lists the keys of all live members.
   *
   * @example
   * const { keys, primaryKeys } = await node.keys.list()
   */
  async list(options: ListKeysOptions = {}): Promise<KeyReport> {
    checkOptions(options, { reveal: 'boolean', ...WAIT_RULES })
    const { reveal = false } = options
    this.#assertEncrypted()
    const report = toReport(this.#context, await this.#client.send('list', undefined, queryOptions(options)), reveal)
    const { keys = [], awaited = {} } = this.#deprecation?.state ?? {}
    const members = Object.keys(awaited).map((name) => [name, this.#context.node.member(name)?.status ?? 'unknown'])
    return members.length === 0 ? report : { ...report, kept: { keys, members: Object.fromEntries(members) } }
  }

  /**
   * Adds a key to the keyring of every live member. Members can then decrypt with the key, but do not encrypt with it
   * yet.
   *
   * @throws {HearsayError} `ERR_BAD_KEY` if the key is invalid.
   * @example
   * const { errors } = await node.keys.install(key)
   */
  async install(key: KeyInput, options: KeyChangeOptions = {}): Promise<KeyReport> {
    const request = this.#request('install', key, options)
    return toReport(this.#context, await this.#client.send('install', parseKey(key), request))
  }

  /**
   * Switches every live member to a new primary key. The key must already be installed.
   *
   * @param key - The key or its fingerprint.
   * @throws {HearsayError} `ERR_BAD_KEY` if a member does not have the key.
   * @example
   * await node.keys.use(key)
   */
  async use(key: KeyInput, options: KeyChangeOptions = {}): Promise<KeyReport> {
    const request = this.#request('use', key, options)
    const { bytes, text, responses } = await this.#find(key, options)
    const missing = memberNames(
      responses,
      ({ isSuccess, message, keys }) => isSuccess && message === '' && !keys.includes(text),
    )
    if (missing.length === 0) return toReport(this.#context, await this.#client.send('use', bytes, request))
    const advice = 'install it first, or those members would be disconnected'
    throw new HearsayError(
      'ERR_BAD_KEY',
      `key ${fingerprint(bytes)} is not installed on ${missing.join(', ')}: ${advice}`,
    )
  }

  /**
   * Removes a key from every live member. An offline member that has no other key will be unable to rejoin.
   *
   * @param key - The key or its fingerprint.
   * @throws {HearsayError} `ERR_REFUSED` if the key is a member's primary key; `ERR_BAD_KEY` if no member has the
   *   key.
   * @example
   * await node.keys.remove(key)
   */
  async remove(key: KeyInput, options: KeyChangeOptions = {}): Promise<KeyReport> {
    const request = this.#request('remove', key, options)
    const { bytes, text, responses } = await this.#find(key, options)
    const users = memberNames(responses, ({ primaryKey }) => primaryKey === text)
    if (users.length === 0) return toReport(this.#context, await this.#client.send('remove', bytes, request))
    const advice = 'switch to another key first, or those members would be disconnected'
    throw new HearsayError('ERR_REFUSED', `key ${fingerprint(bytes)} is in use on ${users.join(', ')}: ${advice}`)
  }

  /**
   * Replaces the cluster's primary key. The old key is removed only after every member has the new key, including
   * members that are currently offline. The rotation advances only while you iterate over the returned generator.
   *
   * @throws {HearsayError} `ERR_UNAVAILABLE` if this node does not join its cluster within 5 seconds, at least half of
   *   the members have failed, or a live member cannot install the new key;
   *   `ERR_BUSY` if this node is already rotating the key; `ERR_BAD_KEY` if the key is invalid.
   * @example
   * for await (const { phase, key } of node.keys.rotate()) console.log(phase, key)
   */
  async *rotate(options: RotateOptions = {}): AsyncGenerator<RotationStep, void, undefined> {
    const context = this.#context
    const keyringManager = this.#assertEncrypted()
    checkOptions(options, {
      key: ['string', 'object'],
      keepMs: numbers(0, Number.MAX_SAFE_INTEGER),
      ...CHANGE_OPTION_RULES,
    })
    if (this.#isRotating) throw new HearsayError('ERR_BUSY', `node ${context.node.name} is already rotating the key`)
    this.#isRotating = true
    try {
      await context.node
        .ready({ timeoutMs: graceOf(context.settings.swim) + JOIN_WAIT_MS, signal: options.signal })
        .catch((cause: HearsayError) => {
          if (cause.code !== 'ERR_TIMEOUT') throw cause
          const problem = `node ${context.node.name} has not joined its cluster, and a new key would lock it out`
          throw new HearsayError('ERR_UNAVAILABLE', `${problem}: wait until it is ready`, { cause })
        })
      yield* rotate(
        { context, keyringManager, client: this.#client, deprecation: this.#deprecation as KeyDeprecation },
        options,
      )
    } finally {
      this.#isRotating = false
    }
  }

  /** Validates the options of a key change, and converts them to query options. */
  #request(operation: 'install' | 'use' | 'remove', key: KeyInput, options: KeyChangeOptions): KeyQueryOptions {
    checkOptions(options, CHANGE_OPTION_RULES)
    this.#assertEncrypted()
    return { ...queryOptions(options), authorization: authorize(this.#context, operation, key, options) }
  }

  /** Fetches the keys of all members, and searches them for the given key or fingerprint. */
  async #find(
    key: KeyInput,
    options: KeyOptions,
  ): Promise<{ readonly bytes: Uint8Array; readonly text: string; readonly responses: KeyResponses }> {
    const { keyring } = this.#assertEncrypted()
    const isFingerprint = typeof key === 'string' && FINGERPRINT.test(key)
    const parsed = isFingerprint ? undefined : parseKey(key)
    const responses = await this.#client.send('list', undefined, queryOptions(options))
    const remoteKeys = [...responses.values()].flatMap((response) => response?.keys ?? []).map(decodeListedKey)
    const bytes = parsed ?? [...keyring.keys, ...remoteKeys].find((known) => fingerprint(known) === key)
    if (bytes !== undefined && (parsed === undefined || hasKey([...keyring.keys, ...remoteKeys], bytes))) {
      return { bytes, text: toBase64(bytes), responses }
    }
    const problem = this.#context.trust === undefined ? 'no member has' : `${this.#context.node.name} does not have`
    throw new HearsayError('ERR_BAD_KEY', `${problem} key ${isFingerprint ? key : fingerprint(parseKey(key))}`)
  }

  #assertEncrypted(): KeyringManager {
    const { node } = this.#context
    if (this.#keyringManager !== undefined) return this.#keyringManager
    throw new HearsayError('ERR_UNSUPPORTED', `node ${node.name} has no keys: its cluster is not encrypted`)
  }
}

function memberNames(responses: KeyResponses, predicate: (response: KeyResponse) => boolean): string[] {
  return [...responses].filter(([, response]) => response !== undefined && predicate(response)).map(([name]) => name)
}

/** Decodes a key that a member listed in its response. Returns an empty key if the text is invalid. */
function decodeListedKey(text: string): Uint8Array {
  return fromBase64(text) ?? new Uint8Array(0)
}

function toReport(context: PluginContext, responses: KeyResponses, reveal = false): KeyReport {
  const received = [...responses.values()].filter((response) => response !== undefined)
  const label = (text: string): string => (reveal || FINGERPRINT.test(text) ? text : fingerprint(decodeListedKey(text)))
  return {
    answered: received.length,
    expected: responses.size,
    errors: errorsByMember(context, responses),
    keys: countByName(received.flatMap(({ keys }) => keys).map(label)),
    primaryKeys: countByName(received.flatMap(({ primaryKey }) => (primaryKey === '' ? [] : label(primaryKey)))),
  }
}

function countByName(names: readonly string[]): Record<string, number> {
  const counts = new Map<string, number>()
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1)
  return Object.fromEntries([...counts].toSorted(([, a], [, b]) => b - a))
}
