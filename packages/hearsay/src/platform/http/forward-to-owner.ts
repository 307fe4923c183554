import type { IncomingMessage, ServerResponse } from 'node:http'
import { badOption, checkOptions, HearsayError, type HearsayErrorCode, integers, TIMEOUT } from 'hearsay-common'
import { detached } from 'hearsay-common/io'
import { performance, setTimeout, sleep } from 'hearsay-common/node'
import { packTraceContext, unpackTraceContext } from '../../core/trace-context.ts'
import type { KeyHold, OpenRing } from '../../features/ring/index.ts'
import type { Member } from '../../node/api.ts'
import { isPromise } from '../../node/running-work.ts'
import { OperationChannel } from '../../plugin-api/operations.ts'
import { FrameworkHandlers, type Tracked } from '../lifecycle/framework-handlers.ts'
import { hasBody, readBudget } from './headers.ts'
import { holdOrLocate, type KeyOwners, trackMembers } from './next-hop.ts'
import { type Hop, ProxyAgent, relayResponse, sendRequest } from './proxy.ts'
import { acceptTunnels, canTunnel } from './tunnel.ts'

/** Options for {@link forwardToOwner}. `Request` is the request type of your framework. */
export interface ForwardOptions<Request = IncomingMessage> {
  /**
   * Returns the key of a request, or `undefined` if any member may serve the request. The function must not read the
   * body.
   */
  readonly key: (request: Request) => string | undefined
  /**
   * The members' HTTP port. A number is the port that all members use. A string is the name of a tag that holds each
   * member's port. Default: the tag `'http'`.
   */
  readonly port?: number | string | undefined
  /**
   * How long to wait for the start of the response to a forwarded request, in milliseconds. The wait includes the
   * upload and all retries. The same timeout also limits each pause in the response, and the wait for a key to move to
   * its new owner. An asynchronous handler keeps its key for this long after its connection has closed. Default: 30000.
   */
  readonly timeoutMs?: number | undefined
  /**
   * The maximum number of times that a request is forwarded while members disagree about its owner. The hops are spread
   * over most of `timeoutMs`. Default: 16.
   */
  readonly maxHops?: number | undefined
  /**
   * Forwards requests as plain HTTP, even if the node has a cluster key. Set it only if a proxy in front of each
   * member's HTTP port, such as the sidecar of a service mesh, must read the requests. Default: `false`.
   */
  readonly insecure?: boolean | undefined
  /**
   * Called for each request that fails on this member. The error's `cause` gives the reason. The client does not see
   * the `cause`.
   */
  readonly onError?: ((error: HearsayError, request: Request) => void) | undefined
}

/** Express middleware, a Fastify `onRequest` hook, or a function to call from a `node:http` request listener. */
export type ForwardMiddleware<Request = IncomingMessage> = (
  request: Request,
  response: ServerResponse | { readonly raw: ServerResponse; hijack(): unknown },
  next: () => void,
) => void

/** One request, and the settings that apply to it. */
interface Exchange {
  readonly ring: KeyOwners
  readonly agent: ProxyAgent
  readonly port: number | string
  readonly timeoutMs: number
  readonly maxHops: number
  readonly request: IncomingMessage
  readonly response: ServerResponse
}

/**
 * How long an idle connection stays open, unless a `Keep-Alive` header sets a shorter timeout. The value must stay
 * below 5 s, the idle timeout of a Node.js server.
 */
const IDLE_CONNECTION_MS = 4000
/**
 * How long a request keeps its key after the connection has closed, if its handler returns no promise. There is no way
 * to tell when such a handler has ended. The time must be below 5 s, after which the ring moves a key by force.
 */
const ABORT_GRACE_MS = 4000
const POLL_MS = 50

/** The key that each request holds in a ring, because a request can pass the middleware twice. */
const HELD_KEYS = new WeakMap<KeyOwners, WeakMap<IncomingMessage, string>>()
/** The running handlers of each request that holds a ring key. Both the request and its response map to them. */
const HANDLERS = new WeakMap<object, RunningHandlers>()
let frameworks: FrameworkHandlers | undefined
const FORWARDS = new OperationChannel('hearsay:forward')

/** The HTTP status for each error code. All other codes map to 503, which means that the request was not executed. */
const STATUS: Partial<Record<HearsayErrorCode, number>> = {
  ERR_BAD_OPTION: 400,
  ERR_TOO_LARGE: 400,
  ERR_UNSUPPORTED: 500,
  ERR_MEMBER_LOST: 502,
  ERR_TIMEOUT: 504,
  ERR_TOO_MANY_HOPS: 508,
}

/**
 * Creates middleware that serves each HTTP/1.1 request on the member that owns the request's key. On the owner, the
 * middleware calls `next` and holds the key until the response has finished. On any other member, it proxies the
 * request to the owner, over an encrypted connection if the node has a cluster key. Install it before any body parser.
 *
 * On failure, the middleware responds with the JSON `{ code, message }` and does not call `next`. If the status is 400,
 * 500, 503 or 508, the handler has not run. If it is 502 or 504, the handler may have run.
 *
 * @throws {HearsayError} `ERR_BAD_OPTION` if an argument is invalid; `ERR_CLOSED` if the ring is closed.
 * @example
 * import { createServer } from 'node:http'
 * const node = await createNode({ plugins: [ring()] })
 * const forward = forwardToOwner(node.ring('pages'), { key: (request) => request.url, port: 8080 })
 * createServer((request, response) => forward(request, response, () => response.end(node.name))).listen(8080)
 */
export function forwardToOwner<Request extends IncomingMessage | { readonly raw: IncomingMessage } = IncomingMessage>(
  ring: KeyOwners,
  options: ForwardOptions<Request>,
): ForwardMiddleware<Request> {
  checkArguments(ring, options)
  trackMembers(ring)
  frameworks ??= new FrameworkHandlers(HANDLERS)
  const { key: keyOf, port = 'http', timeoutMs = 30_000, maxHops = 16, onError } = options
  const { plugin } = ring as Partial<OpenRing>
  if (canTunnel(plugin)) acceptTunnels(plugin)
  const tunnelNode = canTunnel(plugin) && options.insecure !== true ? plugin : undefined
  const agent = new ProxyAgent(tunnelNode, { keepAlive: true, timeout: IDLE_CONNECTION_MS })

  const heldKeys = HELD_KEYS.get(ring) ?? new WeakMap<IncomingMessage, string>()
  HELD_KEYS.set(ring, heldKeys)

  const handle = async (...[incoming, reply, next]: Parameters<ForwardMiddleware<Request>>): Promise<void> => {
    const response = 'hijack' in reply ? reply.raw : reply
    const { req: request } = response
    let key: string | undefined
    try {
      key = readKey(keyOf, incoming)
      if (key !== undefined && heldKeys.get(request) !== key) {
        // A pipelined response gets no `close` event until it has the socket, so it could never release its key.
        if (response.socket === null) await new Promise((resolve) => response.once('socket', resolve))
        if (response.destroyed) return
        const result = await route(key, { ring, agent, port, timeoutMs, maxHops, request, response })
        if (!('release' in result)) {
          if ('hijack' in reply) reply.hijack()
          return await relayResponse(result, response, timeoutMs)
        }
        const release = (): Promise<void> => result.release().catch((error: HearsayError) => onError?.(error, incoming))
        if (response.destroyed) return await release()
        heldKeys.set(request, key)
        const handlers = HANDLERS.get(request) ?? new RunningHandlers()
        HANDLERS.set(request, handlers).set(response, handlers)
        if ('hijack' in reply) frameworks?.watchFastifyRoute(incoming)
        const onClose = async (): Promise<void> => {
          const hasFinished = await handlers.finished(response, timeoutMs)
          await release()
          const message = `a handler has lost its key, because it still ran ${timeoutMs} ms after its connection had closed: end it sooner, or raise timeoutMs`
          if (!hasFinished) onError?.(new HearsayError('ERR_TIMEOUT', message), incoming)
        }
        response.once('close', () => void onClose())
        // The handler's later writes do not move with the key, so it must not report success.
        result.signal.addEventListener('abort', () => response.writableEnded || response.destroy())
      }
    } catch (cause) {
      if (response.destroyed) return // the client has disconnected
      const error =
        cause instanceof HearsayError
          ? cause
          : new HearsayError('ERR_UNSUPPORTED', 'cannot forward the request', { cause })
      sendError(response, error)
      return onError?.(error, incoming)
    }
    const run = (): void => {
      const result: unknown = next()
      if (isPromise(result)) void result.finally(HANDLERS.get(request)?.extend()) // a rejection stays unhandled
    }
    if (key === undefined || !('runAsHolder' in ring)) run()
    else (ring as OpenRing).runAsHolder(key, run)
  }
  return (request, response, next) => void handle(request, response, next)
}

/**
 * Routes a request. If this member owns the key, resolves with a `KeyHold`. Otherwise forwards the request, and
 * resolves with the owner's response.
 */
async function route(key: string, exchange: Exchange): Promise<KeyHold | IncomingMessage> {
  const { ring, agent, request, response, maxHops } = exchange
  if (request.readableDidRead && hasBody(request))
    throw new HearsayError('ERR_UNSUPPORTED', 'the body has been read; install forwardToOwner() before any body parser')
  const { hops, timeoutMs } = readBudget(request, exchange.timeoutMs)
  const deadline = performance.now() + timeoutMs
  const remainingMs = (): number => Math.max(1, Math.ceil(deadline - performance.now()))
  const controller = new AbortController()
  const { signal } = controller
  const timer = detached(() => setTimeout(() => controller.abort(), timeoutMs))
  response.once('close', () => response.writableFinished || controller.abort())
  let refusal: HearsayError | undefined
  // A request that keeps being passed on waits on each member, so that the members have time to agree. Each hop holds a
  // connection, so their number is limited. The waits grow, so that the hops last for most of the timeout.
  const passOnAt = performance.now() + timeoutMs / Math.pow(2, Math.max(0, maxHops - hops) + 1)
  let firstOwner: string | undefined
  try {
    for (let attempt = 0; ; attempt++) {
      const owner = await holdOrLocate(ring, key, { signal, timeoutMs })
      if ('release' in owner) return owner
      firstOwner ??= owner.name
      const hasWaited = attempt > 0 && performance.now() >= passOnAt
      if (hops >= maxHops && hasWaited)
        throw new HearsayError('ERR_TOO_MANY_HOPS', `members disagree about the owner after ${maxHops} hops`)
      if (!owner.self && hops < maxHops && (hops < 2 || hasWaited || owner.name !== firstOwner)) {
        const port = portOf(owner, exchange.port)
        try {
          if (port === undefined) throw missingTag(owner, exchange.port) // the tags may arrive after the member
          const budget = { hops: hops + 1, timeoutMs: remainingMs() }
          return await forward(exchange, owner, { host: owner.host, port, agent, signal, ...budget })
        } catch (error) {
          refusal = error instanceof HearsayError && error.code === 'ERR_UNAVAILABLE' ? error : undefined
          if (refusal === undefined) throw error
        }
      }
      await sleep(Math.min(250, 5 * Math.pow(2, hops + attempt)), { signal })
    }
  } catch (error) {
    if (!signal.aborted) throw error
    throw refusal ?? new HearsayError('ERR_TIMEOUT', `the owner did not respond within ${timeoutMs} ms`)
  } finally {
    timer.close()
  }
}

function forward({ ring, request }: Exchange, { name: member }: Member, hop: Hop): Promise<IncomingMessage> {
  const node = (ring as Partial<OpenRing>).node
  if (node === undefined || !FORWARDS.hasSubscribers) return sendRequest(request, hop)
  const { method = 'GET', headers } = request
  const traceContext = unpackTraceContext(packTraceContext(headers as object))
  return FORWARDS.trace({ node, method, member, host: hop.host, port: hop.port, traceContext }, (operation) =>
    sendRequest(request, { ...hop, traceContext: unpackTraceContext(packTraceContext(operation.traceContext)) }),
  )
}

/**
 * Counts the pending promises of a request's handlers, because a handler can keep running after the request's
 * connection has closed.
 */
class RunningHandlers implements Tracked {
  #pending = 0

  extend(): () => void {
    this.#pending++
    return () => void this.#pending--
  }

  onHandled(): void {}

  /**
   * Polls until the handler has called `response.end()`, or has had no pending promise for `ABORT_GRACE_MS`. Returns
   * false if a promise is still pending after `timeoutMs`. The timeout is needed because some promises, such as
   * Fastify's `reply`, never settle once the client has disconnected.
   */
  async finished(response: ServerResponse, timeoutMs: number): Promise<boolean> {
    for (let waitedMs = 0, idleMs = 0; !response.writableEnded && idleMs < ABORT_GRACE_MS; waitedMs += POLL_MS) {
      if (this.#pending > 0 && waitedMs >= Math.max(timeoutMs, ABORT_GRACE_MS)) return false
      idleMs = this.#pending > 0 ? 0 : idleMs + POLL_MS
      await sleep(POLL_MS, { ref: false })
    }
    return true
  }
}

function sendError(response: ServerResponse, { code, message }: HearsayError): void {
  if (response.headersSent) return void response.destroy()
  const body = JSON.stringify({ code, message })
  const headers = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) }
  response.statusMessage = ''
  const date = new Date().toUTCString() // Node.js would cache its own with a timer, which keeps this request's context
  response.writeHead(STATUS[code] ?? 503, { ...headers, date, 'cache-control': 'no-store' }).end(body)
}

function readKey<Request>(keyOf: ForwardOptions<Request>['key'], request: Request): string | undefined {
  try {
    return keyOf(request)
  } catch (cause) {
    throw new HearsayError('ERR_BAD_OPTION', 'the key function threw for this request', { cause })
  }
}

function portOf({ tags }: Member, option: number | string): number | undefined {
  const port = typeof option === 'number' ? option : Number(tags[option])
  return isPort(port) ? port : undefined
}

function missingTag({ name }: Member, tag: number | string): HearsayError {
  const message = `the owner has no port in its tag "${tag}"; set that tag on every member, or the option "port"`
  return new HearsayError('ERR_UNAVAILABLE', message, { cause: new Error(`the owner is ${name}`) })
}

function isPort(port: number): boolean {
  return Number.isInteger(port) && port >= 1 && port <= 65_535
}

function checkArguments<Request>(ring: KeyOwners | undefined, options: ForwardOptions<Request>): void {
  if (typeof ring?.acquire !== 'function') throw badOption('the first argument must be the result of node.ring()')
  checkOptions(options, {
    key: 'function',
    port: ['number', 'string'],
    timeoutMs: TIMEOUT,
    maxHops: integers(1),
    insecure: 'boolean',
    onError: 'function',
  })
  const { key, port } = options
  if (typeof key !== 'function')
    throw badOption('option "key" is required: a function that returns the key of a request')
  if (typeof port === 'number' ? !isPort(port) : port !== undefined && /^\d*$/.test(port))
    throw badOption(`port is ${JSON.stringify(port)}, but must be a number from 1 to 65535, or the name of a tag`)
}
