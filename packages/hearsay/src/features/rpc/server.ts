import { HearsayError, payloadBytes } from 'hearsay-common'
import type { PeerId } from '../../core/env.ts'
import { type TraceContext, unpackTraceContext } from '../../core/trace-context.ts'
import type { RequestContext, RequestHandler } from './api.ts'
import type { Outbox } from './outbox.ts'
import { MAX_PAYLOAD_BYTES, type REFUSALS, RPC_TAGS, type RpcMessage, type RpcRequest } from './protocol.ts'

/** The limits on one member's concurrent requests to this node. Requests over a limit fail with `ERR_BUSY`. */
const MAX_RUNNING = 10_000
const MAX_RUNNING_BYTES = 16 * MAX_PAYLOAD_BYTES
/** A remote error's message and code are cut to this many characters. */
const MAX_ERROR_LENGTH = 4096

type BytesHandler = RequestHandler<Uint8Array, Uint8Array>

/** A request whose handler has not finished. */
class RunningRequest implements RequestContext {
  readonly from: string
  readonly method: string
  readonly bytes: number
  readonly traceContext: TraceContext | undefined
  /** Created on first use, because most handlers never read their request's abort signal. */
  #controller: AbortController | undefined

  constructor(from: string, request: RpcRequest) {
    this.from = from
    this.method = request.method
    this.bytes = request.payload.length
    this.traceContext = request.tag === RPC_TAGS.tracedRequest ? unpackTraceContext(request.trace) : undefined
  }

  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal
  }

  abort(reason: string): void {
    ;(this.#controller ??= new AbortController()).abort(new HearsayError('ERR_ABORTED', reason))
  }
}

/** One caller's in-progress requests, by id. */
interface Caller {
  readonly requests: Map<number, RunningRequest>
  /** The number of running requests for each method. */
  readonly methods: Map<string, number>
  bytes: number
}

/** The serving side of rpc: runs handlers and sends their results. */
export class RpcServer {
  handled = 0
  readonly #name: string
  readonly #outbox: Outbox
  readonly #onOverload: () => void
  readonly #onResponse: (peer: PeerId, method: string) => void
  readonly #handlers = new Map<string, BytesHandler>()
  /** The methods that are still served while the node is leaving. */
  readonly servedWhileLeaving: Set<string> = new Set()
  readonly #callers = new Map<PeerId, Caller>()
  #onIdle: (() => void) | undefined
  #isLeaving = false
  /** The requests whose handler has not returned, including those whose caller has gone. */
  readonly #unfinished = new Set<RunningRequest>()

  /** @param onOverload - Called for each request that is dropped without a response. */
  constructor(
    name: string,
    outbox: Outbox,
    onOverload: () => void,
    onResponse: (peer: PeerId, method: string) => void = () => {},
  ) {
    this.#onResponse = onResponse
    this.#onOverload = onOverload
    this.#name = name
    this.#outbox = outbox
  }

  get running(): number {
    return [...this.#callers.values()].reduce((sum, { requests }) => sum + requests.size, 0)
  }

  /** The methods that have a running handler. */
  get runningMethods(): Set<string> {
    return new Set(
      [...this.#callers.values()].flatMap(({ requests }) => [...requests.values()].map(({ method }) => method)),
    )
  }

  /** Like {@link runningMethods}, but includes the handlers whose caller has gone. */
  get unfinishedMethods(): string[] {
    return [...this.#unfinished].map(({ method }) => method)
  }

  handle(method: string, handler: BytesHandler): () => void {
    if (this.#handlers.has(method))
      throw new HearsayError('ERR_BUSY', `method "${method}" already has a handler: close that one first`)
    this.#handlers.set(method, handler)
    return () => void this.#handlers.delete(method)
  }

  onRequest(peer: PeerId, from: string, request: RpcRequest): void {
    const { id, method, payload } = request
    if (this.#outbox.waitingResponseBytes(peer) > 2 * MAX_RUNNING_BYTES) return this.#onOverload() // even refusals pile up
    if (this.#isLeaving && !this.servedWhileLeaving.has(method))
      return this.#refuse(peer, id, 'ERR_UNAVAILABLE', 'is leaving the cluster')
    const handler = this.#handlers.get(method)
    if (handler === undefined) return this.#refuse(peer, id, 'ERR_NO_HANDLER', `has no handler for "${cut(method)}"`)
    const caller: Caller = this.#callers.get(peer) ?? { requests: new Map(), methods: new Map(), bytes: 0 }
    const bytes = payload.length + this.#outbox.waitingResponseBytes(peer)
    const isFull = caller.requests.size >= MAX_RUNNING || caller.bytes + bytes > MAX_RUNNING_BYTES
    // Each method may run once beyond the limits, because the running requests may be waiting for it.
    if (bytes > MAX_RUNNING_BYTES || (isFull && caller.methods.has(method)))
      return this.#refuse(peer, id, 'ERR_BUSY', `is running too many requests from ${from}: retry later`)
    if (caller.requests.has(id)) return // only a faulty caller reuses an id
    const running = new RunningRequest(from, request)
    caller.requests.set(id, running)
    caller.methods.set(method, (caller.methods.get(method) ?? 0) + 1)
    caller.bytes += running.bytes
    this.#callers.set(peer, caller)
    this.handled++
    void this.#run(peer, request, handler, running)
  }

  onFlush(peer: PeerId, id: number): void {
    if (this.#outbox.waitingResponseBytes(peer) > 2 * MAX_RUNNING_BYTES) this.#onOverload()
    else this.#outbox.send(peer, { tag: RPC_TAGS.flushed, id })
  }

  onCancel(peer: PeerId, id: number): void {
    this.#remove(peer, id)?.abort('the caller has stopped waiting for the response')
  }

  /** Aborts the requests from a peer. */
  onLost(peer: PeerId, reason: string, isSpared?: (method: string) => boolean): void {
    for (const [id, { method }] of [...(this.#callers.get(peer)?.requests ?? [])])
      if (isSpared?.(method) !== true) this.#remove(peer, id)?.abort(reason)
  }

  /** Refuses new requests. Resolves when all handlers have finished, or when the signal aborts. */
  leave(signal: AbortSignal): Promise<void> | undefined {
    this.#isLeaving = true
    signal.addEventListener('abort', () => this.#onIdle?.())
    return this.#unfinished.size === 0 || signal.aborted
      ? undefined
      : new Promise((resolve) => (this.#onIdle = resolve))
  }

  close(): void {
    for (const peer of [...this.#callers.keys()]) this.onLost(peer, 'the node was closed')
  }

  async #run(peer: PeerId, { id, payload }: RpcRequest, handler: BytesHandler, running: RunningRequest): Promise<void> {
    let response: RpcMessage
    this.#unfinished.add(running)
    try {
      response = { tag: RPC_TAGS.response, id, payload: checkedPayload(await handler(payload, running), 'response') }
    } catch (error) {
      response = { tag: RPC_TAGS.failure, id, ...describeError(error), isFromHandler: true }
    }
    this.#unfinished.delete(running)
    if (this.#unfinished.size === 0) this.#onIdle?.()
    if (this.#callers.get(peer)?.requests.get(id) !== running) return // it was aborted
    this.#outbox.send(peer, response)
    this.#onResponse(peer, running.method)
    this.#remove(peer, id)
  }

  #refuse(peer: PeerId, id: number, code: (typeof REFUSALS)[number], problem: string): void {
    this.#outbox.send(peer, {
      tag: RPC_TAGS.failure,
      id,
      code,
      message: `${this.#name} ${problem}`,
      isFromHandler: false,
    })
  }

  #remove(peer: PeerId, id: number): RunningRequest | undefined {
    const caller = this.#callers.get(peer)
    const running = caller?.requests.get(id)
    if (caller === undefined || running === undefined) return undefined
    caller.requests.delete(id)
    const others = (caller.methods.get(running.method) ?? 0) - 1
    if (others > 0) caller.methods.set(running.method, others)
    else caller.methods.delete(running.method)
    caller.bytes -= running.bytes
    if (caller.requests.size === 0) this.#callers.delete(peer)
    return running
  }
}

/**
 * Returns a payload as bytes.
 * @throws {HearsayError} `ERR_TOO_LARGE` if the payload exceeds the limit; `ERR_BAD_OPTION` if it is neither a string
 *   nor bytes.
 */
export function checkedPayload(payload: string | Uint8Array, kind: 'request' | 'response'): Uint8Array {
  const bytes = payloadBytes(payload)
  if (bytes.length <= MAX_PAYLOAD_BYTES) return bytes
  const message = `${kind} of ${bytes.length} bytes exceeds the limit of ${MAX_PAYLOAD_BYTES}: use node.share() instead`
  throw new HearsayError('ERR_TOO_LARGE', message)
}

/** Converts a thrown value to a code and a message. The value need not be an `Error`. */
export function describeError(error: unknown): { code: string; message: string } {
  const code = propertyOf(error, 'code')
  const message = typeof error === 'string' ? error : propertyOf(error, 'message')
  const hasCode = (typeof code === 'string' && code !== '') || typeof code === 'number'
  return {
    code: hasCode ? cut(String(code)) : 'ERR_REMOTE',
    message: typeof message === 'string' ? cut(message) : 'the handler failed',
  }
}

function propertyOf(value: unknown, name: string): unknown {
  try {
    return (value as Record<string, unknown>)[name]
  } catch {
    return undefined // the value is null, or the property is a getter that throws
  }
}

/** Shortens the message or the code of a remote error. */
export function cut(text: string): string {
  return text.slice(0, MAX_ERROR_LENGTH)
}
