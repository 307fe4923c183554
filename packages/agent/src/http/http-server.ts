import { once } from 'node:events'
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type Server,
  type ServerResponse,
  STATUS_CODES as STATUS_TEXTS,
} from 'node:http'
import { createRequire } from 'node:module'
import type { Socket } from 'node:net'
import type { ConnectionError, fastify, FastifyInstance, FastifyReply } from 'fastify'
import type { NodeWarning } from 'hearsay'
import { errorMessage, formatHostPort, nearest } from 'hearsay-common'
import type { ListenSetting } from '../default-address.ts'
import { checkListenAddress, listenError } from '../listen-address.ts'
import { type Https, TLS_HANDSHAKE } from './https.ts'
import { setRequestDeadline } from './request-deadline.ts'
import { type ErrorResponse, SCHEMA } from './responses.ts'
import { type ClientPolicy, serveClients } from './serve-clients.ts'

const BODY_LIMIT_BYTES = 131_072
/** The time limit for receiving a request's headers. The same limit applies to receiving the body. */
const REQUEST_TIMEOUT_MS = 30_000
/**
 * How long an idle connection stays open. It must be longer than 90 s, because Go clients reuse connections that have
 * been idle for up to 90 s.
 */
const KEEP_ALIVE_MS = 120_000
const PLAIN_TEXT = {
  code: 'ERR_BAD_REQUEST',
  message: 'this port serves HTTPS, but the request is plain HTTP: use https://',
}
const TIMED_OUT = { code: 'ERR_HTTP_REQUEST_TIMEOUT', message: 'Request timeout' }

/** Handles a request before Fastify sees it, and returns whether the request was handled. */
export type Intercept = (request: IncomingMessage, response: ServerResponse) => boolean

/**
 * One of an agent's HTTP listeners. Fastify takes several MiB of memory, so it is loaded only when a request needs it.
 */
export class HttpServer {
  readonly #setting: ListenSetting
  readonly #addRoutes: (http: FastifyInstance) => void
  readonly #server: Server
  /** All open sockets, including those that are still in the TLS handshake. */
  readonly #sockets = new Set<Socket>()
  #fastify: Promise<RequestListener> | undefined
  #address = ''
  #isClosing = false

  /**
   * Creates the listener, without binding a port.
   * @param setting - The name of the address setting. It is used in error messages.
   * @param clients - The client policy. Its `warn` function is called when a client is refused because of a TLS
   *   problem.
   */
  constructor(
    setting: ListenSetting,
    addRoutes: (http: FastifyInstance) => void,
    intercept: Intercept,
    clients: ClientPolicy & { warn(warning: NodeWarning): void },
    https?: Https,
  ) {
    this.#setting = setting
    this.#addRoutes = addRoutes
    const refuse = (code: NodeWarning['code'], reason: string, { remoteAddress: peer = 'unknown' }: Socket): void =>
      clients.warn({ code, message: `refused a client of the ${setting} port: ${reason}`, peer })
    const options = { keepAliveTimeout: KEEP_ALIVE_MS, requestTimeout: 0, connectionsCheckingInterval: 1000 }
    this.#server =
      https?.createServer(options, REQUEST_TIMEOUT_MS, (socket) => {
        refuse('ERR_MALFORMED', PLAIN_TEXT.message, socket)
        sendConnectionError(PLAIN_TEXT, socket)
      }) ?? createServer(options)
    this.#server.headersTimeout = REQUEST_TIMEOUT_MS
    this.#server.on('connection', (socket) =>
      this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket))),
    )
    this.#server.on(
      'clientError',
      (error: ConnectionError & { reason?: string; rawPacket?: unknown }, socket: Socket) => {
        if (error.code?.startsWith('ERR_SSL_')) refuse('ERR_BAD_CERTIFICATE', `TLS failed (${error.reason})`, socket)
        else if (Buffer.isBuffer(error.rawPacket) && error.rawPacket[0] === TLS_HANDSHAKE)
          refuse('ERR_MALFORMED', 'this port serves plain HTTP, but the client speaks TLS', socket)
        sendConnectionError(error, socket)
      },
    )
    serveClients(this.#server, clients, (request, response) => {
      const refusal = https?.refusal(request)
      if (refusal === undefined) return void (intercept(request, response) || this.#route(request, response))
      refuse('ERR_BAD_CERTIFICATE', refusal, request.socket)
      sendAndClose(response, 403, 'ERR_BAD_CERTIFICATE', refusal)
    })
  }

  /** The bound `host:port`. */
  get address(): string {
    return this.#address
  }

  /** @throws HearsayError ERR_BAD_ADDRESS or ERR_PORT_IN_USE */
  async listen(address: string): Promise<void> {
    const { host, port } = checkListenAddress(this.#setting, address, true)
    try {
      await once(this.#server.listen({ host, port, exclusive: true }), 'listening')
    } catch (error) {
      throw listenError(this.#setting, address, error)
    }
    const bound = this.#server.address()
    this.#address = bound === null || typeof bound === 'string' ? address : formatHostPort(bound.address, bound.port)
  }

  async close(): Promise<void> {
    this.#isClosing = true
    for (const socket of this.#sockets) socket.destroy()
    await new Promise((resolve) => this.#server.close(resolve))
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      const route = await (this.#fastify ??= this.#startFastify())
      route(request, response)
    } catch (error) {
      this.#fastify = undefined // for example, the process is out of file descriptors
      sendInternalError(response, error)
    }
  }

  async #startFastify(): Promise<RequestListener> {
    // Unlike import(), require() does not remember a failure.
    const create = createRequire(import.meta.url)('fastify') as typeof fastify
    const http = create({
      bodyLimit: BODY_LIMIT_BYTES,
      frameworkErrors: (error, _request, reply) => void sendError(reply, error),
      schemaController: { compilersFactory: { buildValidator: refuseSchemas, buildSerializer: refuseSchemas } },
    })
    const routes: Route[] = []
    http.addHook('onRoute', ({ method, url }) => {
      if (method !== 'HEAD') routes.push({ method: String(method), url })
    })
    // This hook runs first, so an unknown path gives 404 before a token is checked or a body is read.
    http.addHook('onRequest', (request, reply, done) => {
      const { socket } = request.raw
      setRequestDeadline(request.raw, REQUEST_TIMEOUT_MS, () =>
        reply.sent ? socket.destroy() : sendConnectionError(TIMED_OUT, socket),
      )
      if (this.#isClosing) void reply.code(503).send(errorBody('ERR_CLOSED', 'the agent is shutting down'))
      else if (request.is404) void reply.code(404).send(errorBody('ERR_NO_ROUTE', noRouteMessage(request, routes)))
      else done()
    })
    http.removeContentTypeParser('text/plain') // browsers send text/plain cross-origin without a preflight
    http.setErrorHandler((error, _request, reply) => sendError(reply, error as RouteError))
    this.#addRoutes(http)
    await http.ready()
    return (request, response) => http.routing(request, response)
  }
}

/** Replaces Fastify's schema compilers, which would load Ajv. */
function refuseSchemas(): never {
  throw new Error('routes validate their input with valibot')
}

/** Reports a failure that occurred outside Fastify, and closes the connection. */
export function sendInternalError(response: ServerResponse, error: unknown): void {
  sendAndClose(response, 500, 'ERR_INTERNAL', errorMessage(error))
}

function sendAndClose(response: ServerResponse, status: number, code: string, message: string): void {
  const body = JSON.stringify(errorBody(code, message))
  response.writeHead(status, { 'content-type': 'application/json', connection: 'close' }).end(body)
}

interface Route {
  readonly method: string
  readonly url: string
}

/**
 * Only this many characters of a path are used for "did you mean" suggestions, so that long paths do not waste CPU
 * time.
 */
const MAX_PATH_LENGTH = 64

/** Returns the error message for an unknown route. It suggests the route with the most similar path. */
function noRouteMessage({ method, url }: Route, routes: readonly Route[]): string {
  const path = url.slice(0, MAX_PATH_LENGTH).replace(/\?.*/, '')
  const suffix = (full: string): string => full.replace(/^(?:\/v1)?(?:\/hearsay)?/, '')
  const closest = nearest(
    suffix(path),
    routes.map((route) => suffix(route.url)),
  )
  const matches = routes.filter((route) => suffix(route.url) === closest)
  const guess = matches.find((route) => route.method === method) ?? matches[0]
  return `no route for ${method} ${path}${guess === undefined ? '' : `; did you mean ${guess.method} ${guess.url}?`}`
}

/** HTTP status codes by error code. */
const STATUS_CODES: Readonly<Record<string, number>> = {
  ERR_BAD_ADDRESS: 400,
  ERR_BAD_CERTIFICATE: 409,
  ERR_BAD_CONFIG: 409,
  ERR_BAD_KEY: 400,
  ERR_BAD_OPTION: 400,
  ERR_NO_SUCH_KEY: 404,
  ERR_NO_SUCH_MEMBER: 404,
  ERR_NOT_FOUND: 404,
  ERR_NOT_CAUGHT_UP: 409,
  ERR_REFUSED: 409,
  ERR_TOO_LARGE: 413,
  ERR_OPERATOR_KEY: 403,
  ERR_BUSY: 409,
  ERR_UNDECODABLE: 409,
  ERR_NO_QUORUM: 409,
  ERR_UNSUPPORTED: 409,
  ERR_QUERY_ENDED: 409,
  ERR_CLOSED: 503,
  ERR_CORRUPT: 503,
  ERR_UNAVAILABLE: 504,
  ERR_TIMEOUT: 504,
  ERR_MEMBER_LOST: 504,
  ERR_OUTCOME_UNKNOWN: 504,
  ERR_DISK_FULL: 507,
  ERR_STORE_FULL: 507,
}

/** Additions to Fastify's error messages, by error code. */
const FASTIFY_ADVICE: Readonly<Record<string, string>> = {
  FST_ERR_CTP_INVALID_MEDIA_TYPE:
    '; send JSON, with "content-type: application/json", or a backup as "application/octet-stream"',
  FST_ERR_CTP_INVALID_JSON_BODY: '; check the syntax, and do not use the reserved key "__proto__"',
}

/** Maps connection error codes to HTTP status codes. Any other error gets status 400. */
const CONNECTION_STATUS_CODES: Readonly<Record<string, number>> = {
  ERR_HTTP_REQUEST_TIMEOUT: 408,
  HPE_HEADER_OVERFLOW: 431,
}

type RouteError = Error & { readonly statusCode?: number; readonly code?: string }

/** Maps an error thrown by a route to a status, an error code and a message. */
function describeError({ statusCode = 500, code = 'ERR_INTERNAL', message }: RouteError): {
  status: number
  code: string
  message: string
} {
  if (code.startsWith('FST_')) {
    const advice = FASTIFY_ADVICE[code] ?? ''
    return { status: statusCode, code: 'ERR_BAD_REQUEST', message: `${message}${advice}` }
  }
  return { status: STATUS_CODES[code] ?? statusCode, code, message }
}

function sendError(reply: FastifyReply, error: RouteError): FastifyReply {
  const { status, code, message } = describeError(error)
  return reply.code(status).send(errorBody(code, message))
}

/** Responds to a request that timed out or is not valid HTTP, and closes the connection. */
function sendConnectionError(error: Pick<ConnectionError, 'code' | 'message'>, socket: Socket): void {
  if (socket.writable && error.code !== 'ECONNRESET') {
    const status = CONNECTION_STATUS_CODES[error.code] ?? 400
    const body = JSON.stringify(errorBody('ERR_BAD_REQUEST', error.message))
    const headers = `content-type: application/json\r\ncontent-length: ${Buffer.byteLength(body)}\r\nconnection: close`
    socket.write(`HTTP/1.1 ${status} ${STATUS_TEXTS[status] ?? ''}\r\n${headers}\r\n\r\n${body}`)
  }
  socket.destroy()
}

function errorBody(code: string, message: string): ErrorResponse {
  return { schema: SCHEMA, error: { code, message } }
}
