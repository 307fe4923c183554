import { setMaxListeners } from 'node:events'
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { isLoopback as isLoopbackIp, parseIp } from 'hearsay/internal/base'
import { foreignHostProblem, foreignOriginProblem } from '../http/browser-guard.ts'
import type { RequestTimer } from '../metrics/request-times.ts'
import { CHECK_HEADER } from '../services/probes/probe.ts'
import { responseBody } from './response-body.ts'
import { ConsulError, type ConsulRequest, type ConsulResponse, type ConsulRoute, type Permissions } from './route.ts'
import { checkBodySize, type ConsulRouter, errorResponse, queryOf, type RouteMatch, routeOf } from './router.ts'

/** Authorizes requests. */
export interface Authorizer {
  /** The host names under which clients without a token may reach the agent. */
  hosts(): readonly string[]
  permissionsOf(request: Pick<ConsulRequest, 'query' | 'headers' | 'isLoopback'>): Permissions
}

interface Connection {
  isLoopback: boolean
  /** Whether its client already had the maximum number of connections. */
  readonly isExcess: boolean
  /** Shared by the connection's requests, because creating a signal costs as much as answering from a cache. */
  readonly closed: AbortController
  /** The requests whose responses have not been sent completely. */
  requests: number
}

/** The time allowed for receiving a request's body, and for a client to accept a response. */
const TRANSFER_TIMEOUT_MS = 30_000
const MAX_PIPELINED_REQUESTS = 32
const MAX_CONNECTIONS_PER_CLIENT = 1000
const SHUTDOWN_GRACE_MS = 1000
const MIN_GZIP_BYTES = 1024
const NO_BODY = Buffer.alloc(0)

/** Serves a {@link ConsulRouter} over HTTP. */
export class HttpTransport {
  readonly #router: ConsulRouter
  readonly #authorizer: Authorizer
  readonly #connections = new Map<Socket, Connection>()
  readonly #timer: RequestTimer
  /** The number of connections from each address other than loopback. */
  readonly #clients = new Map<string, number>()
  #handling = 0
  #isClosing = false

  constructor(router: ConsulRouter, timer: RequestTimer, authorizer: Authorizer) {
    this.#timer = timer
    this.#router = router
    this.#authorizer = authorizer
  }

  /** Serves a request if its path belongs to this API, and returns whether it does. */
  serve(request: IncomingMessage, response: ServerResponse): boolean {
    const match = this.#router.match(request.url ?? '')
    if (match === undefined) return false
    const connection = this.#connectionOf(request.socket)
    if (++connection.requests > MAX_PIPELINED_REQUESTS) request.socket.destroy()
    else void this.#respond(request, response, match, connection).catch(() => response.destroy())
    return true
  }

  /** Answers the requests that are waiting, and refuses new ones. */
  async close(): Promise<void> {
    this.#isClosing = true
    for (const { closed } of this.#connections.values()) closed.abort()
    for (let ms = 0; this.#handling > 0 && ms < SHUTDOWN_GRACE_MS; ms += 5) await sleep(5)
  }

  #connectionOf(socket: Socket): Connection {
    const known = this.#connections.get(socket)
    if (known !== undefined) return known
    const address = (socket.remoteAddress ?? '').replace(/^::ffff:/, '')
    const ip = parseIp(address)
    const isLocal = ip !== undefined && isLoopbackIp(ip)
    const isExcess = !isLocal && this.#countClient(address, 1) > MAX_CONNECTIONS_PER_CLIENT
    const connection = { isLoopback: isLocal, isExcess, closed: new AbortController(), requests: 0 }
    setMaxListeners(0, connection.closed.signal)
    this.#connections.set(socket, connection)
    socket.once('close', () => {
      this.#connections.delete(socket)
      if (!isLocal) this.#countClient(address, -1)
      connection.closed.abort()
    })
    return connection
  }

  #countClient(address: string, change: number): number {
    const count = (this.#clients.get(address) ?? 0) + change
    if (count === 0) this.#clients.delete(address)
    else this.#clients.set(address, count)
    return count
  }

  async #respond(
    request: IncomingMessage,
    response: ServerResponse,
    match: RouteMatch,
    connection: Connection,
  ): Promise<void> {
    const { method = '', url = '', headers } = request
    // A remote client can register a check of this port, whose body can hold further requests.
    if (CHECK_HEADER in headers) connection.isLoopback = false
    const { isLoopback, closed } = connection
    const hasBody = headers['transfer-encoding'] !== undefined || (headers['content-length'] ?? '0') !== '0'
    const query = queryOf(url)
    const startedAt = performance.now()
    let result: ConsulResponse
    this.#handling++
    try {
      if (this.#isClosing) throw new ConsulError(503, 'The agent is shutting down')
      if (connection.isExcess)
        throw new ConsulError(429, `Your address has more than ${MAX_CONNECTIONS_PER_CLIENT} connections to this agent`)
      const permissions = this.#authorizer.permissionsOf({ query, headers, isLoopback })
      // A web page has no token, so a client with a token may use any host name.
      const hostProblem =
        permissions.tokenName === undefined ? foreignHostProblem(request, this.#authorizer.hosts()) : undefined
      const problem = hostProblem
        ? `${hostProblem}: send a token, or add it to "acl.hosts"`
        : foreignOriginProblem(headers)
      if (problem !== undefined) throw new ConsulError(403, `Permission denied: ${problem}`)
      const body = hasBody ? await readBody(request, routeOf(match, method)) : NO_BODY
      const call = { method, url, headers, body, isLoopback, permissions, signal: closed.signal }
      result = await this.#router.dispatch(call, match)
    } catch (error) {
      result = errorResponse(error)
      if (hasBody) discardBody(request)
    }
    try {
      const mayCompress = !isLoopback && /\bgzip\b(?!;q=0(?:$|,))/.test(headers['accept-encoding'] ?? '')
      if (this.#isClosing || connection.isExcess) response.shouldKeepAlive = false
      this.#timer.add(match.routes[0]?.path ?? '', method, String(result.status ?? 200), performance.now() - startedAt)
      await send(response, result, query.has('pretty'), mayCompress, () => connection.requests--)
    } finally {
      this.#handling--
    }
  }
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
        chunks.push(chunk)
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

/** Reads the rest of a refused body for a moment. Closing at once would reset the connection and lose the response. */
function discardBody(request: IncomingMessage): void {
  request.resume()
  setTimeout(() => request.complete || request.socket.destroy(), 1000).unref()
}

/** Compressed bodies by their source, so that a cached body is compressed once. */
const compressed = new WeakMap<Uint8Array, Promise<Buffer>>()

async function gzip(bytes: Uint8Array): Promise<Buffer> {
  return promisify((await import('node:zlib')).gzip)(bytes)
}

async function send(
  response: ServerResponse,
  result: ConsulResponse,
  isPretty: boolean,
  mayCompress: boolean,
  onSent: () => void,
): Promise<void> {
  const { status = 200 } = result
  let { body, type } = responseBody(result, isPretty)
  const headers: OutgoingHttpHeaders = { ...result.headers }
  if (type !== undefined && !Object.keys(headers).some((name) => /^content-type$/i.test(name)))
    headers['Content-Type'] = type
  if (!(body instanceof Uint8Array)) {
    const stream = body
    response.writeHead(status, headers).flushHeaders()
    response.once('close', () => stream.destroy()).once('finish', onSent)
    return void stream.once('error', () => response.destroy()).pipe(response)
  }
  if (mayCompress && body.length > MIN_GZIP_BYTES) {
    const pending = compressed.get(body) ?? gzip(body)
    compressed.set(body, pending)
    body = await pending
    Object.assign(headers, { 'Content-Encoding': 'gzip', Vary: 'Accept-Encoding' })
  }
  headers['Content-Length'] = body.length
  response.writeHead(status, headers).end(body, onSent)
  if (response.writableLength === 0 || response.destroyed) return
  const timer = setTimeout(() => response.destroy(), TRANSFER_TIMEOUT_MS).unref()
  response.once('close', () => clearTimeout(timer))
}
