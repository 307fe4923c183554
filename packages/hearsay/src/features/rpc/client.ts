import { HearsayError } from 'hearsay-common'
import type { PeerId, TimerId } from '../../core/env.ts'
import { packTraceContext, type TraceContext } from '../../core/trace-context.ts'
import type { ProtocolStatus } from '../../node/api.ts'
import type { MountedProtocol, PluginContext } from '../../node/plugin.ts'
import { RemoteError, type RequestOptions } from './api.ts'
import type { Outbox } from './outbox.ts'
import {
  crossesQuarantine,
  isLarge,
  REFUSALS,
  RPC_PROTOCOL,
  RPC_TAGS,
  type RpcEvent,
  type RpcLayer,
  type RpcMessage,
  type RpcRequest,
} from './protocol.ts'
import { cut } from './server.ts'

const DEFAULT_TIMEOUT_MS = 30_000
/** The upper limit for timeouts (about 24 days) and for request ids. */
const MAX_INT = 0x7fffffff

/** A request that is waiting for its response. */
interface PendingRequest {
  readonly member: string
  readonly peer: PeerId
  readonly message: RpcRequest
  readonly timeoutMs: number
  readonly timer: TimerId
  readonly signal: AbortSignal | undefined
  readonly onAbort: () => void
  readonly resolve: (response: Uint8Array) => void
  readonly reject: (error: Error) => void
}

/** The calling side of rpc: sends requests, and settles each one exactly once. */
export class RpcClient {
  requests = 0
  failed = 0
  readonly #context: Pick<PluginContext, 'node' | 'membership' | 'host'>
  readonly #mounted: MountedProtocol<RpcLayer, RpcEvent>
  readonly #outbox: Outbox
  readonly #pending = new Map<number, PendingRequest>()
  #lastId = 0

  constructor(
    context: Pick<PluginContext, 'node' | 'membership' | 'host'>,
    mounted: MountedProtocol<RpcLayer, RpcEvent>,
    outbox: Outbox,
  ) {
    this.#context = context
    this.#mounted = mounted
    this.#outbox = outbox
  }

  get pending(): number {
    return this.#pending.size
  }

  request(
    member: string,
    method: string,
    payload: Uint8Array,
    options: RequestOptions,
    traceContext?: TraceContext,
  ): Promise<Uint8Array> {
    const { signal, timeoutMs = DEFAULT_TIMEOUT_MS } = options
    if (signal?.aborted === true) throw aborted(signal)
    const peer = this.#peerOf(member)
    if (this.#context.membership.isExcluded(peer) && !crossesQuarantine(method))
      throw new HearsayError('ERR_UNAVAILABLE', `a quarantine separates "${member}" from this node: see hearsay why`)
    const id = (this.#lastId = (this.#lastId % MAX_INT) + 1)
    const trace = traceContext && packTraceContext(traceContext)
    const message: RpcRequest =
      trace === undefined
        ? { tag: RPC_TAGS.request, id, method, payload }
        : { tag: RPC_TAGS.tracedRequest, id, method, payload, trace }
    this.requests++
    return new Promise((resolve, reject) => {
      const onAbort = (): void => this.#cancel(id, aborted(signal))
      const timer = this.#mounted.layer.startTimer(id, timeoutMs)
      signal?.addEventListener('abort', onAbort, { once: true })
      this.#pending.set(id, { member, peer, message, timeoutMs, timer, signal, onAbort, resolve, reject })
      this.#outbox.send(peer, message)
    })
  }

  onResponse(from: PeerId, response: Extract<RpcMessage, { readonly tag: 1 | 2 }>): void {
    const request = this.#pending.get(response.id)
    if (request?.peer !== from) return // it has timed out or was aborted
    if (response.tag === RPC_TAGS.response) return this.#finish(request).resolve(response.payload)
    const code = cut(response.code)
    const message = cut(response.message)
    const { member, message: sent } = request
    const refusal = REFUSALS.find((known) => known === code) ?? 'ERR_UNAVAILABLE'
    this.#fail(
      request,
      response.isFromHandler ? new RemoteError(code, message, member, sent.method) : new HearsayError(refusal, message),
    )
  }

  onTimeout(id: number): void {
    const request = this.#pending.get(id)
    if (request === undefined) return
    const message = `${describe(request)} got no response within ${request.timeoutMs} ms; it may or may not have run`
    this.#cancel(id, new HearsayError('ERR_TIMEOUT', message))
  }

  onUnsent(id: number, reason: string): void {
    const request = this.#pending.get(id)
    if (request !== undefined) this.#fail(request, notSent(request, reason))
  }

  /**
   * Rejects the pending requests that were sent to a peer.
   * @param hasLeft - Whether this node has left the cluster. If so, the error is `ERR_CLOSED`.
   */
  onLost(peer: PeerId, reason: string, hasLeft: boolean, isSpared?: (method: string) => boolean): void {
    const code = hasLeft ? 'ERR_CLOSED' : 'ERR_MEMBER_LOST'
    const problem = `was interrupted: ${hasLeft ? 'this node has left' : reason}; it may or may not have run`
    const lost = [...this.#pending.values()].filter(
      (one) => one.peer === peer && isSpared?.(one.message.method) !== true,
    )
    if (lost.length === 0) return
    for (const { message } of lost) if (this.#outbox.withdraw(peer, message)) this.onUnsent(message.id, reason)
    // until the next turn, the transport reports the requests that it had not written
    this.#context.host.defer(() => {
      for (const request of lost.filter(({ message }) => this.#pending.has(message.id)))
        this.#fail(request, new HearsayError(code, `${describe(request)} ${problem}`))
    })
  }

  close(): void {
    for (const request of [...this.#pending.values()])
      this.#fail(request, new HearsayError('ERR_CLOSED', `the node was closed during ${describe(request)}`))
  }

  #peerOf(name: string): PeerId {
    const { node, membership } = this.#context
    const peer = name === node.name ? membership.self : this.#mounted.peers.peerOf(name)
    if (peer !== undefined) return peer
    const member = node.member(name)
    if (member === undefined)
      throw new HearsayError('ERR_NO_SUCH_MEMBER', `no member is named "${name}": see node.members()`)
    if (member.status === 'failed' || member.status === 'left')
      throw new HearsayError('ERR_UNAVAILABLE', `member "${name}" has ${member.status}`)
    if (member.instance === undefined || node.protocols().some((protocol) => lacksRpc(protocol, name)))
      throw new HearsayError('ERR_UNSUPPORTED', `member "${name}" is not a hearsay node with a compatible rpc plugin`)
    throw new HearsayError('ERR_UNAVAILABLE', `member "${name}" is gone: another node has its address`)
  }

  /** Rejects a pending request, and tells the remote member to stop working on it. */
  #cancel(id: number, error: Error): void {
    const request = this.#pending.get(id)
    if (request === undefined) return
    const { peer, message } = request
    this.#fail(request, error)
    if (!this.#outbox.withdraw(peer, message))
      this.#outbox.send(peer, { tag: RPC_TAGS.cancel, id, isLarge: isLarge(message) })
  }

  #fail(request: PendingRequest, error: Error): void {
    this.failed++
    this.#finish(request).reject(error)
  }

  #finish(request: PendingRequest): PendingRequest {
    this.#pending.delete(request.message.id)
    this.#mounted.layer.clearTimer(request.timer)
    request.signal?.removeEventListener('abort', request.onAbort)
    return request
  }
}

function lacksRpc({ name, missing, incompatible }: ProtocolStatus, member: string): boolean {
  return name === RPC_PROTOCOL.name && (missing.includes(member) || incompatible.includes(member))
}

function describe({ member, message }: PendingRequest): string {
  return `request "${message.method}" to ${member}`
}

function notSent(request: PendingRequest, reason: string): HearsayError {
  return new HearsayError('ERR_UNAVAILABLE', `${describe(request)} could not be sent: ${reason}`)
}

function aborted(signal: AbortSignal | undefined): HearsayError {
  return new HearsayError('ERR_ABORTED', 'the request was aborted', { cause: signal?.reason })
}
