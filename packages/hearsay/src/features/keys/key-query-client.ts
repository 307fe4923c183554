import { HearsayError, isVisitor, utf8Length, WireError } from 'hearsay-common'
import { decodeKeyResponse, encodeKeyRequest, type KeyResponse } from '../../codec/index.ts'
import type { Member } from '../../node/api.ts'
import type { BaseNode } from '../../node/base-node.ts'
import type { PluginContext } from '../../node/plugin.ts'
import type { QueryEngine, QueryOptions } from '../serf/index.ts'
import type { KeyOptions } from './key-api.ts'
import { KEY_QUERIES, type KeyOperation } from './key-query-handlers.ts'

/**
 * The number of attempts per key query. Queries can be lost, and retrying is safe because all key operations are
 * idempotent.
 */
const TRIES = 3
/**
 * The size limit for the list of member names in a retried query. A retry is addressed only to the members that have
 * not responded. If the list exceeds this limit, the retry goes to all original recipients instead.
 */
const NAMES_BYTES = 512
const VISITOR_TIMEOUT_MS = 1000
const MAX_VISITORS = 16
const NO_KEY = new Uint8Array(0)

/** The recipients, timeout and number of attempts of a key query. */
export interface KeyQueryOptions extends Pick<QueryOptions, 'nodes' | 'timeoutMs' | 'signal'> {
  readonly tries?: number
  /** In strict mode: the operator's signatures. */
  readonly authorization?: string | undefined
}

/** Returns the query options for a key operation. The operation's timeout is divided among the attempts. */
export function queryOptions({ signal, timeoutMs }: KeyOptions): KeyQueryOptions {
  return { ...(signal && { signal }), ...(timeoutMs !== undefined && { timeoutMs: Math.ceil(timeoutMs / TRIES) }) }
}

/** Responses by member name. The value is `undefined` for a live member that did not respond. */
export type KeyResponses = ReadonlyMap<string, KeyResponse | undefined>

/** Makes one attempt at an operation. */
export type KeySender = (operation: KeyOperation, key: Uint8Array, options: KeyQueryOptions) => Promise<KeyResponses>

/** Returns a sender that uses Serf's queries. */
export function querySender({ node, settings }: PluginContext, queries: QueryEngine): KeySender {
  return async (operation, key, options) => {
    const responses = new Map<string, KeyResponse | undefined>()
    const query = queries.sendUnchecked(KEY_QUERIES[operation], encodeKeyRequest(key), { ack: false, ...options })
    for await (const { from, payload } of query)
      if (!settings.admission || node.member(from) !== undefined) responses.set(from, decodeResponse(payload))
    for (const name of (await query.summary).silent) if (!responses.has(name)) responses.set(name, undefined)
    return responses
  }
}

/** Sends key management queries. If some members do not respond, sends them the query again. */
export class KeyQueryClient {
  readonly #node: BaseNode
  readonly #sendOnce: KeySender

  constructor(node: BaseNode, sender: KeySender) {
    this.#node = node
    this.#sendOnce = sender
  }

  /** @throws {HearsayError} `ERR_ABORTED` or `ERR_CLOSED`. */
  async send(operation: KeyOperation, key: Uint8Array = NO_KEY, options: KeyQueryOptions = {}): Promise<KeyResponses> {
    const { tries = TRIES, nodes, ...rest } = options
    const responses = new Map<string, KeyResponse | undefined>()
    let recipients = nodes
    for (let i = 0; i < tries; i++) {
      this.#assertActive(options.signal)
      const attempt = await this.#sendOnce(operation, key, { ...rest, ...(recipients && { nodes: recipients }) })
      for (const [name, response] of attempt) responses.set(name, response ?? responses.get(name))
      const silent = [...responses].filter(([, response]) => response === undefined).map(([name]) => name)
      if (silent.length === 0) break
      recipients = utf8Length(silent.join('')) <= NAMES_BYTES ? silent : nodes
    }
    this.#assertActive(options.signal)
    return new Map(
      [...responses].filter(([name, response]) => response !== undefined || isLive(this.#node.member(name))),
    )
  }

  #assertActive(signal: AbortSignal | undefined): void {
    if (this.#node.isClosed) throw new HearsayError('ERR_CLOSED', `node ${this.#node.name} is closed`)
    if (signal?.aborted === true) {
      throw new HearsayError('ERR_ABORTED', 'the key operation was aborted', { cause: signal.reason })
    }
  }
}

/** Returns whether a member is known and has neither failed nor left. */
export function isLive(member: Member | undefined): boolean {
  return member !== undefined && member.status !== 'failed' && member.status !== 'left'
}

/** Returns the error message for a member's response, or `undefined` on success. */
export function responseError(response: KeyResponse | undefined): string | undefined {
  if (response === undefined) return 'did not respond'
  return response.isSuccess ? undefined : response.message || 'rejected the request'
}

/** Decodes a member's response. An invalid one counts as a failure. */
export function decodeResponse(payload: Uint8Array): KeyResponse {
  try {
    if (payload.length > 65_536) throw new WireError('ERR_TOO_LARGE', 'it exceeds 64 KiB')
    return decodeKeyResponse(payload)
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    return { isSuccess: false, message: `sent an invalid response: ${error.message}`, keys: [], primaryKey: '' }
  }
}

/** Makes a sender also offer each change to the visitors. They get one second, and their responses do not count. */
export function includingVisitors({ membership }: PluginContext, send: KeySender): KeySender {
  return async (operation, key, options) => {
    const members = operation === 'list' ? [] : [...membership.swim.layer.members()]
    const visitors = members.filter(({ node, state }) => isVisitor(node) && state === 'alive').slice(0, MAX_VISITORS)
    const offers = visitors.map(({ node }) =>
      send(operation, key, { ...options, nodes: [node], timeoutMs: VISITOR_TIMEOUT_MS }),
    )
    if (offers.length > 0) await Promise.allSettled(offers)
    return send(operation, key, options)
  }
}
