import { errorMessage, hashText, HearsayError, type HearsayErrorCode } from 'hearsay-common'
import type { Host } from '../../host/host.ts'
import { RemoteError, type RpcApi } from '../rpc/index.ts'
import { METHODS } from './wire.ts'

/** How long a gateway may stay silent during a call before this node pings it. */
const SILENCE_MS = 1000
const PING_TIMEOUT_MS = 3000
/** If a gateway fails to answer a ping, calls avoid it for this long. */
const SKIP_MS = 6000
/** The maximum number of pending requests to one datacenter, not counting long polls. */
const MAX_CALLS = 2048
const MAX_CALL_BYTES = 32 * 1024 * 1024
const MAX_IDLE_PEERS = 4096

/** The error codes that a gateway returns when it declines a request without running it. */
const REFUSALS = [
  'ERR_UNAVAILABLE',
  'ERR_NOT_CAUGHT_UP',
  'ERR_NO_SUCH_DATACENTER',
  'ERR_BUSY',
  'ERR_NO_HANDLER',
] as const
/** The RPC error codes for a request that was not sent, or did not run. */
const UNSENT = ['ERR_UNAVAILABLE', 'ERR_NO_SUCH_MEMBER', 'ERR_UNSUPPORTED', 'ERR_NO_HANDLER', 'ERR_BUSY']

/** Options for {@link GatewayPool.call}. */
export interface CallOptions {
  readonly timeoutMs: number
  readonly idempotent: boolean
  readonly signal?: AbortSignal | undefined
  /** The maximum time that the gateway waits before it responds to a long poll. */
  readonly waitMs?: number
  /** The name of the gateway to try first. */
  readonly prefer?: string | undefined
  readonly avoid?: string | undefined
}

/** A response, and the gateway that sent it. */
export interface Reply {
  readonly payload: Uint8Array
  readonly gateway: string
  /** When the request was sent to that gateway, by `host.elapsed()`. */
  readonly sentAt: number
}

/** The state of one gateway, as this node sees it. */
interface Peer {
  readonly name: string
  readonly calls: Set<AbortController>
  heardAt: number
  /** When the gateway's last ping timed out. Undefined if the gateway has responded since. */
  failedAt: number | undefined
  ping: Promise<void> | undefined
}

/** Calls the gateways of one pool. Detects unresponsive gateways, and retries on another gateway when that is safe. */
export class GatewayPool {
  failures = 0
  readonly #host: Host
  readonly #node: RpcApi & { readonly name: string }
  readonly #gatewaysOf: (datacenter: string) => readonly string[]
  readonly #peers = new Map<string, Peer>()
  readonly #loads = new Map<string, { calls: number; bytes: number }>()

  /**
   * @param gatewaysOf - Returns the live gateways to a datacenter. If there are none, it throws an error that explains
   *   why.
   */
  constructor(
    host: Host,
    node: RpcApi & { readonly name: string },
    gatewaysOf: (datacenter: string) => readonly string[],
  ) {
    this.#host = host
    this.#node = node
    this.#gatewaysOf = gatewaysOf
  }

  get pending(): number {
    return [...this.#peers.values()].reduce((sum, { calls }) => sum + calls.size, 0)
  }

  /**
   * Calls a method on one of a datacenter's gateways. Each gateway is tried at most once. @throws {HearsayError} The
   * errors of `federation.request()`.
   */
  async call(datacenter: string, method: string, payload: Uint8Array, options: CallOptions): Promise<Reply> {
    if (options.waitMs !== undefined) return this.#tryEach(datacenter, method, payload, options)
    const load = this.#loads.get(datacenter) ?? { calls: 0, bytes: 0 }
    if (load.calls >= MAX_CALLS || load.bytes + payload.length > MAX_CALL_BYTES)
      throw new HearsayError('ERR_BUSY', `too many requests are waiting for datacenter "${datacenter}": retry later`)
    this.#loads.set(datacenter, load)
    load.calls++
    load.bytes += payload.length
    try {
      return await this.#tryEach(datacenter, method, payload, options)
    } finally {
      load.bytes -= payload.length
      if (--load.calls === 0) this.#loads.delete(datacenter)
    }
  }

  async #tryEach(datacenter: string, method: string, payload: Uint8Array, options: CallOptions): Promise<Reply> {
    const deadline = this.#host.now() + options.timeoutMs
    let failure = new HearsayError('ERR_UNAVAILABLE', `no gateway to datacenter "${datacenter}" is responding`)
    for (const peer of this.#ordered(datacenter, options)) {
      if (peer.failedAt !== undefined && this.#host.now() - peer.failedAt < SKIP_MS) {
        void this.#ping(peer)
        continue
      }
      try {
        return await this.#send(peer, method, payload, { ...options, timeoutMs: deadline - this.#host.now() })
      } catch (error) {
        const { code } = error as HearsayError
        const isRefusal = REFUSALS.some((refusal) => refusal === code)
        if (!isRefusal && !(code === 'ERR_MEMBER_LOST' && options.idempotent)) throw error
        // A gateway that does not know the datacenter must not hide that another one does.
        if (code !== 'ERR_NO_SUCH_DATACENTER' || failure.cause === undefined) failure = error as HearsayError
      }
    }
    throw failure
  }

  /**
   * Returns the gateways in the order in which to try them. Each node has its own fixed order, which spreads the load.
   */
  #ordered(datacenter: string, { prefer = this.#node.name, avoid }: CallOptions): Peer[] {
    const rank = ({ name, failedAt }: Peer): number =>
      failedAt !== undefined ? 3 : name === avoid ? 2 : name === prefer ? 0 : 1
    const hash = ({ name }: Peer): number => hashText(`${name}/${this.#node.name}`)
    if (this.#peers.size > MAX_IDLE_PEERS)
      for (const [name, { calls }] of this.#peers) if (calls.size === 0) this.#peers.delete(name)
    const peers = this.#gatewaysOf(datacenter).map((name) => {
      const peer = this.#peers.get(name) ?? {
        name,
        calls: new Set(),
        heardAt: -Infinity,
        failedAt: undefined,
        ping: undefined,
      }
      this.#peers.set(name, peer)
      return peer
    })
    return peers.sort((a, b) => rank(a) - rank(b) || hash(a) - hash(b))
  }

  async #send(peer: Peer, method: string, payload: Uint8Array, options: CallOptions): Promise<Reply> {
    const { signal, waitMs = 0, idempotent } = options
    const controller = new AbortController()
    const stop = (code: HearsayErrorCode, message: string): void => controller.abort(new HearsayError(code, message))
    const onAbort = (): void => stop('ERR_ABORTED', 'the request was aborted')
    const watch = (): void => {
      void this.#ping(peer)
      cancelWatch = this.#host.schedule(SILENCE_MS, watch)
    }
    let cancelWatch = this.#host.schedule(Math.ceil(waitMs) + SILENCE_MS, watch)
    const timeoutMs = Math.max(1, Math.ceil(options.timeoutMs))
    const cancelTimeout = this.#host.schedule(timeoutMs, () =>
      stop('ERR_TIMEOUT', `gateway ${peer.name} did not respond in time; the request may or may not have run`),
    )
    if (signal?.aborted === true) onAbort()
    signal?.addEventListener('abort', onAbort)
    peer.calls.add(controller)
    let isSent = false
    try {
      // A write that reaches a frozen gateway cannot be sent to another one, so it waits for a ping.
      if (!idempotent) await Promise.race([this.#ping(peer), aborted(controller.signal)])
      controller.signal.throwIfAborted()
      isSent = true
      const sentAt = this.#host.elapsed()
      const limits = { signal: controller.signal, timeoutMs: Math.min(timeoutMs + SILENCE_MS, 0x7fffffff) }
      const response = await this.#node.request(peer.name, method, payload, limits)
      this.#onHeard(peer)
      return { payload: response, gateway: peer.name, sentAt }
    } catch (error) {
      if (error instanceof RemoteError) this.#onHeard(peer)
      throw toFailure(controller.signal.aborted ? controller.signal.reason : error, peer.name, isSent)
    } finally {
      cancelWatch()
      cancelTimeout()
      signal?.removeEventListener('abort', onAbort)
      peer.calls.delete(controller)
    }
  }

  /** Pings a gateway if it has been silent. If the ping is not answered, interrupts the calls to that gateway. */
  #ping(peer: Peer): Promise<void> | undefined {
    if (this.#host.now() - peer.heardAt < SILENCE_MS) return undefined
    peer.ping ??= this.#node
      .request(peer.name, METHODS.ping, '', { timeoutMs: PING_TIMEOUT_MS })
      .then(
        () => this.#onHeard(peer),
        (error: HearsayError) => {
          if (error.code !== 'ERR_TIMEOUT' || this.#host.now() - peer.heardAt < PING_TIMEOUT_MS) return
          if (peer.failedAt === undefined) this.failures++
          peer.failedAt = this.#host.now()
          for (const call of peer.calls) call.abort(new HearsayError('ERR_MEMBER_LOST', 'it has stopped responding'))
        },
      )
      .finally(() => (peer.ping = undefined))
    return peer.ping
  }

  #onHeard(peer: Peer): void {
    peer.heardAt = this.#host.now()
    peer.failedAt = undefined
  }
}

function aborted(signal: AbortSignal): Promise<unknown> {
  return new Promise((resolve) => (signal.aborted ? resolve(0) : signal.addEventListener('abort', resolve)))
}

/**
 * Converts a failed gateway call to a `HearsayError`. The error code tells the caller whether the request might have
 * run.
 */
function toFailure(cause: unknown, gateway: string, isSent: boolean): HearsayError {
  const { code } = cause as HearsayError
  if (cause instanceof RemoteError) {
    const known = [...REFUSALS, 'ERR_TIMEOUT' as const].find((refusal) => refusal === code)
    return new HearsayError(known ?? 'ERR_MEMBER_LOST', cause.message, { cause })
  }
  if (code === 'ERR_ABORTED' || code === 'ERR_TIMEOUT' || code === 'ERR_CLOSED') return cause as HearsayError
  if (!isSent || UNSENT.includes(code))
    return new HearsayError('ERR_UNAVAILABLE', `gateway ${gateway} is unavailable: ${errorMessage(cause)}`, { cause })
  return new HearsayError('ERR_MEMBER_LOST', `gateway ${gateway} was lost: ${errorMessage(cause)}`, { cause })
}
