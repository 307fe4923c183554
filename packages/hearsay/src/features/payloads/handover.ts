import { checkValue, decodeUtf8, SIGNAL } from 'hearsay-common'
import { forkSignal } from 'hearsay-common/io'
import type { Drain } from '../../node/leave.ts'
import { type Context, warnOfCallback } from '../../plugin-api/context.ts'
import { DrainState } from '../../plugin-api/drain-state.ts'
import { alreadyOpen, checkOpening, type Handle, handleContext, HandlerHandle } from '../../plugin-api/handle.ts'
import { rpc, type RpcApi } from '../rpc/index.ts'
import type { LocalPayload, LocalPayloads } from './local-payloads.ts'
import { isPayloadId, MAX_PAYLOADS, type PayloadOfferHandler } from './payload-api.ts'

const ACCEPTOR = { kind: 'payload', name: 'acceptPayloads' }
/** The rpc methods. Requests and responses are words separated by spaces. */
const METHODS = { find: '_hearsay_find_payloads', offer: '_hearsay_offer_payload' }
/** A member adds this word to its `find` response if it accepts payload offers. */
const ACCEPTING = 'accepting'
/** A request timeout that never expires in practice. The drain's abort signal ends the requests instead. */
const NO_TIMEOUT_MS = 0x7fffffff
const CONCURRENT_FINDS = 16
const CONCURRENT_OFFERS = 8
/**
 * How long a leaving node searches for members that already hold a payload. After that, the node starts offering the
 * payload to other members.
 */
const GRACE_MS = 1000

/** The payload transfer operations that the handover needs from the node. */
export interface HandoverHost {
  readonly local: LocalPayloads
  /** Returns the names of the other live members that support payloads. */
  peers(): string[]
  /** If the payload is being fetched, returns a promise that resolves when the fetch ends. */
  fetched(id: string): Promise<unknown> | undefined
  /**
   * Checks the local copies of these payloads, and stops sharing the damaged ones. Rejects if the node is leaving or
   * closed.
   */
  verify(ids: readonly string[]): Promise<void>
  /** Rejects the calls that are in progress. */
  cancelCalls(): void
}

/** Hands a leaving node's payloads over to other members. Implements both the sending and the receiving side. */
export class Handover {
  readonly state: DrainState
  readonly #context: Context
  readonly #host: HandoverHost
  readonly #rpc: RpcApi
  /** The payloads that may exist only on this node. Used only while the node is leaving. */
  readonly #unconfirmed = new Map<string, LocalPayload>()
  #handler: PayloadOfferHandler | undefined

  constructor(context: Context, host: HandoverHost) {
    this.#context = context
    this.#host = host
    this.#rpc = context.use(rpc())
    this.state = new DrainState(context, (drain) => this.#drain(drain))
    this.#rpc.handle(METHODS.find, (request) => this.#onFind(words(request)))
    this.#rpc.handle(METHODS.offer, (request, { from }) => this.#onOffer(words(request), from))
  }

  /** Implements `node.acceptPayloads()`. */
  accept(handler: PayloadOfferHandler, options: { readonly signal?: AbortSignal | undefined }): Handle {
    checkOpening(this.#context, ACCEPTOR, options, { signal: SIGNAL })
    checkValue('the handler for payloads', handler, 'function')
    if (this.#handler !== undefined) throw alreadyOpen('handler', 'acceptPayloads')
    return new HandlerHandle(this.#context, { ...ACCEPTOR, signal: options.signal }, handler, (tracked) => {
      this.#handler = tracked
      return () => (this.#handler = undefined)
    })
  }

  async #onFind(requested: readonly string[]): Promise<string> {
    const ids = requested.slice(0, MAX_PAYLOADS)
    for (const id of ids) await this.#host.fetched(id)
    return [...(await this.#held(ids)), this.#handler === undefined ? '' : ACCEPTING].join(' ')
  }

  async #onOffer([id = '', sizeText]: readonly string[], from: string): Promise<string> {
    const size = Number(sizeText)
    if (!isPayloadId(id) || !Number.isSafeInteger(size) || size < 0) return ''
    if ((await this.#held([id])).length > 0) return id
    try {
      await this.#handler?.({ id, size, from })
    } catch (error) {
      if (!this.state.isDraining)
        warnOfCallback(handleContext(this.#context, ACCEPTOR.kind, ACCEPTOR.name), 'acceptPayloads', error)
    }
    return (await this.#held([id])).join(' ')
  }

  /**
   * Filters `ids` down to the payloads that this node holds and has verified. Returns an empty list if this node is
   * leaving.
   */
  async #held(ids: readonly string[]): Promise<string[]> {
    const isShared = (id: string): boolean => this.#host.local.get(id) !== undefined
    const shared = ids.filter(isShared)
    await this.#host.verify(shared)
    return this.state.isDraining ? [] : shared.filter(isShared)
  }

  async #drain({ signal, report }: Drain): Promise<void> {
    const { state } = this
    const { local } = this.#host
    const { host } = this.#context
    this.#host.cancelCalls()
    if (local.size === 0) return
    for (const payload of local.all()) this.#unconfirmed.set(payload.id, payload)
    await state.until(() => state.isReady)
    const graceEndsAt = host.now() + (this.#host.peers().length > 0 ? GRACE_MS : 0)
    await this.#findHolders(signal)
    await state.until(() => !local.isUploading && (this.#unconfirmed.size === 0 || host.now() >= graceEndsAt))
    await this.#findHolders(signal)
    await state.until(() => !local.isUploading)
    const reason = signal.aborted && this.#host.peers().length > 0 ? 'timeout' : 'no-peer'
    const problem =
      reason === 'timeout'
        ? 'no other member confirmed a copy in time: allow more time for the leave'
        : 'no other member holds it: fetch it on another member first, or call acceptPayloads() there'
    for (const { id, content } of this.#unconfirmed.values()) {
      if (local.get(id) === undefined) continue // it was closed meanwhile
      const message = `payload ${id} is no longer available, because ${problem}`
      report({ kind: 'payload', name: id, reason, isOnDisk: content.isOnDisk, message })
    }
    local.leave()
  }

  /**
   * Makes sure that every payload has a copy on another member. Asks the members which payloads they have, and offers
   * them the payloads that have no copy yet.
   */
  async #findHolders(signal: AbortSignal): Promise<void> {
    const { host } = this.#context
    const unconfirmed = this.#unconfirmed
    const isDone = (): boolean => signal.aborted || unconfirmed.size === 0
    const accepting: string[] = []
    const search = { isFinished: false, offersStartAt: host.now() + GRACE_MS }
    void forEachConcurrently(this.#host.peers(), CONCURRENT_FINDS, async (member) => {
      if (isDone()) return
      const response = await this.#ask(member, METHODS.find, [...unconfirmed.keys()], signal)
      if (response.includes(ACCEPTING)) accepting.push(member)
    }).then(() => (search.isFinished = true))
    for (;;) {
      const canOffer = (): boolean => accepting.length > 0 && host.now() >= search.offersStartAt
      await this.state.until(() => isDone() || search.isFinished || canOffer())
      const member = accepting.shift()
      if (member === undefined || isDone()) return
      await forEachConcurrently([...unconfirmed.values()], CONCURRENT_OFFERS, async ({ id, content }) => {
        if (unconfirmed.has(id)) await this.#ask(member, METHODS.offer, [id, String(content.size)], signal)
      })
    }
  }

  /** Sends a handover request to a member, and records which payloads the member holds. */
  async #ask(member: string, method: string, request: readonly string[], signal: AbortSignal): Promise<string[]> {
    // Each request gets its own signal, because Node.js warns about more than 10 listeners on one.
    const options = { signal: forkSignal(signal), timeoutMs: NO_TIMEOUT_MS }
    const response = await this.#rpc.request(member, method, request.join(' '), options).then(words, (): string[] => [])
    for (const id of response) this.#unconfirmed.delete(id)
    return response
  }
}

function words(bytes: Uint8Array): string[] {
  return decodeUtf8(bytes).split(' ', MAX_PAYLOADS + 1)
}

async function forEachConcurrently<T>(items: T[], limit: number, action: (item: T) => Promise<void>): Promise<void> {
  const queue = items.values()
  const work = async (): Promise<void> => {
    for (const item of queue) await action(item)
  }
  await Promise.all(Array.from({ length: limit }, work))
}
