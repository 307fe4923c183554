import { setMaxListeners } from 'node:events'
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { ClientConnection } from '../clients/client-connection.ts'
import { foreignHostProblem, foreignOriginProblem, unknownOriginProblem } from '../http/browser-guard.ts'
import type { RequestTimer } from '../metrics/request-times.ts'
import { CHECK_HEADER } from '../services/probes/probe.ts'
import { tokenOf } from './acl.ts'
import { responseBody } from './response-body.ts'
import { ConsulError, type ConsulRequest, type ConsulResponse, type ConsulRoute, type Permissions } from './route.ts'
import { checkBodySize, type ConsulRouter, errorResponse, queryOf, type RouteMatch, routeOf } from './router.ts'

/** Authorizes requests. */
export interface Authorizer {
  /** The host names that are allowed in a request without a token. */
  hosts(): readonly string[]
  permissionsOf(request: Pick<ConsulRequest, 'query' | 'headers' | 'isLoopback'>): Permissions
}

/** How long a client has to send a request body, or to read a response. */
const TRANSFER_TIMEOUT_MS = 30_000
/** If a request body arrives in more chunks than this, the chunks are joined into one buffer to save memory. */
const MAX_CHUNKS = 256
const DISCONNECTED = new ConsulError(499, 'The client has disconnected')
const SHUTDOWN_GRACE_MS = 1000
const MIN_GZIP_BYTES = 1024
/** A body of at most this size is copied behind the head, and both are written at once. */
const MAX_COPIED_BYTES = 4096
const NO_BODY = Buffer.alloc(0)
/** Matches the reads that have no effect, and whose status code reveals nothing about the catalog. */
const HARMLESS_READ =
  /^GET \/v1\/(?:status\/(?:leader|peers)|agent\/(?:self|version|members)|health\/(?:checks|node|service|state)\/[^?]+)$/
const CHECK_REFUSAL =
  'Permission denied: a health check has none of the rights of loopback: check /v1/hearsay/health/ready, or give the check an X-Consul-Token header'

/** Serves a {@link ConsulRouter} over HTTP. */
export class HttpTransport {
  readonly #router: ConsulRouter
  readonly #authorizer: Authorizer
  /**
   * One abort controller per connection, aborted when the connection closes. Requests share their connection's
   * controller, because creating one per request is expensive.
   */
  readonly #closed = new Map<Socket, AbortController>()
  readonly #timer: RequestTimer
  #handling = 0
  #isClosing = false

  constructor(router: ConsulRouter, timer: RequestTimer, authorizer: Authorizer) {
    this.#timer = timer
    this.#router = router
    this.#authorizer = authorizer
  }

  /** Serves a request if its path belongs to this API, and returns whether the request was served. */
  serve(request: IncomingMessage, response: ServerResponse): boolean {
    const match = this.#router.match(request.url ?? '')
    if (match === undefined) return false
    void this.#respond(request, response, match).catch(() => response.destroy())
    return true
  }

  /** Refuses new requests, and makes pending blocking queries respond immediately. */
  async close(): Promise<void> {
    this.#isClosing = true
    for (const closed of this.#closed.values()) closed.abort()
    for (let ms = 0; this.#handling > 0 && ms < SHUTDOWN_GRACE_MS; ms += 5) await sleep(5)
  }

  #signalOf(socket: Socket): AbortSignal {
    const known = this.#closed.get(socket)
    if (known !== undefined) return known.signal
    const closed = new AbortController()
    setMaxListeners(0, closed.signal)
    this.#closed.set(socket, closed)
    socket.once('close', () => {
      this.#closed.delete(socket)
      closed.abort(DISCONNECTED)
    })
    return closed.signal
  }

  async #respond(request: IncomingMessage, response: ServerResponse, match: RouteMatch): Promise<void> {
    const { method = '', url = '', headers, socket } = request
    const { isLoopback, client } = ClientConnection.of(socket)
    const signal = this.#signalOf(socket)
    const hasBody = headers['transfer-encoding'] !== undefined || (headers['content-length'] ?? '0') !== '0'
    const query = queryOf(url)
    const check = anonymousCheck(request, query)
    const startedAt = performance.now()
    let result: ConsulResponse
    this.#handling++
    try {
      if (this.#isClosing) throw new ConsulError(503, 'The agent is shutting down')
      const permissions = this.#authorizer.permissionsOf({
        query,
        headers,
        isLoopback: isLoopback || check === 'harmless',
      })
      // A web page has no token, so a client with a token may use any host name.
      const isAnonymous = permissions.tokenName === undefined
      const hostProblem = isAnonymous ? foreignHostProblem(request, this.#authorizer.hosts()) : undefined
      const problem = hostProblem
        ? `${hostProblem}: send a token, or add it to "acl.hosts"`
        : (foreignOriginProblem(headers) ?? (isAnonymous ? unknownOriginProblem(headers) : undefined))
      if (problem !== undefined) throw new ConsulError(403, `Permission denied: ${problem}`)
      const body = hasBody ? await readBody(request, routeOf(match, method)) : NO_BODY
      const call = { method, url, headers, body, isLoopback, client, permissions, signal }
      result = forCheck(check, await this.#router.dispatch(call, match, query))
    } catch (error) {
      result = errorResponse(error)
      if (hasBody) discardBody(request)
    }
    try {
      const mayCompress = !isLoopback && /\bgzip\b(?!;q=0(?:$|,))/.test(headers['accept-encoding'] ?? '')
      if (this.#isClosing) response.shouldKeepAlive = false
      this.#timer.add(match.routes[0]?.path ?? '', method, String(result.status ?? 200), performance.now() - startedAt)
      await send(response, result, query.has('pretty'), mayCompress)
    } finally {
      this.#handling--
    }
  }
}

/** Classifies the request of a health check that has no token. Returns undefined for any other request. */
function anonymousCheck(
  { method, url, headers, socket }: IncomingMessage,
  query: URLSearchParams,
): 'harmless' | 'other' | undefined {
  if (!(CHECK_HEADER in headers) || tokenOf({ query, headers }) !== '') return undefined
  return ClientConnection.of(socket).isLocalCheck && HARMLESS_READ.test(`${method} ${url}`) ? 'harmless' : 'other'
}

/** Withholds what a check has read with the rights of loopback, because remote clients can read the check's output. */
function forCheck(check: ReturnType<typeof anonymousCheck>, response: ConsulResponse): ConsulResponse {
  const { status = 200 } = response
  if (check !== undefined && status === 403) return { status, body: CHECK_REFUSAL }
  return check === 'harmless' ? { status } : response
}

function readBody(request: IncomingMessage, route: ConsulRoute | undefined): Promise<Buffer> {
  checkBodySize(route, Number(request.headers['content-length'] ?? 0))
  const chunks: Buffer[] = []
  let bytes = 0
  let timer: NodeJS.Timeout | undefined
  return new Promise<Buffer>((resolve, reject) => {
    timer = setTimeout(
      () => reject(new ConsulError(408, 'The request body did not arrive in time')),
      TRANSFER_TIMEOUT_MS,
    )
    request.on('data', (chunk: Buffer) => {
      try {
        checkBodySize(route, (bytes += chunk.length))
        if (chunks.push(chunk) > MAX_CHUNKS) chunks.push(Buffer.concat(chunks.splice(0)))
      } catch (error) {
        reject(error)
      }
    })
    request.once('end', () => resolve(Buffer.concat(chunks))).once('error', reject)
  }).finally(() => {
    clearTimeout(timer)
    request.removeAllListeners('data')
  })
}

/**
 * Discards the rest of a rejected request's body, for a limited time. Closing the socket at once would reset the
 * connection, and the client would lose the response.
 */
function discardBody(request: IncomingMessage): void {
  request.resume()
  setTimeout(() => request.complete || request.socket.destroy(), 1000).unref()
}

/** The compressed form of each response body, so that a cached body is compressed only once. */
const compressed = new WeakMap<Uint8Array, Promise<Buffer>>()

async function gzip(bytes: Uint8Array): Promise<Buffer> {
  return promisify((await import('node:zlib')).gzip)(bytes)
}

async function send(
  response: ServerResponse,
  result: ConsulResponse,
  isPretty: boolean,
  mayCompress: boolean,
): Promise<void> {
  const { status = 200 } = result
  let { body, type } = responseBody(result, isPretty)
  const headers: OutgoingHttpHeaders = { ...result.headers }
  if (type !== undefined && !Object.keys(headers).some((name) => name.length === 12 && /^content-type$/i.test(name)))
    headers['Content-Type'] = type
  if (!(body instanceof Uint8Array)) {
    const stream = body
    response.writeHead(status, headers).flushHeaders()
    response.once('close', () => stream.destroy())
    return void stream.once('error', () => response.destroy()).pipe(response)
  }
  if (response.destroyed) return
  if (body.length > MAX_COPIED_BYTES)
    response.once('close', ClientConnection.of(response.req.socket).chargeSharedOutput(body))
  if (mayCompress && body.length > MIN_GZIP_BYTES) {
    const pending = compressed.get(body) ?? gzip(body)
    compressed.set(body, pending)
    body = await pending
    Object.assign(headers, { 'Content-Encoding': 'gzip', Vary: 'Accept-Encoding' })
  }
  headers['Content-Length'] = body.length
  response.writeHead(status, headers)
  if (body.length <= MAX_COPIED_BYTES && body instanceof Buffer) response.end(body.toString('latin1'), 'latin1')
  else response.end(body)
  if (response.writableLength === 0 || response.destroyed) return
  const timer = setTimeout(() => response.destroy(), TRANSFER_TIMEOUT_MS).unref()
  response.once('close', () => clearTimeout(timer))
}
