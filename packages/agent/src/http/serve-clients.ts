import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { HandshakeGate, socketShare } from 'hearsay-common/node'
import { ClientConnection, type OnEvicted } from '../clients/client-connection.ts'
import { CHECK_HEADER } from '../services/probes/probe.ts'

/** What an HTTP listener needs to know about its clients. */
export interface ClientPolicy {
  /** Returns the name of the request's token, or undefined if the request has no valid token. */
  tokenNameOf(request: IncomingMessage): string | undefined
  readonly onEvicted: OnEvicted
}

const MAX_PIPELINED_REQUESTS = 32
/**
 * The maximum number of headers in a request. Keep it below 1,000, because Node.js silently drops any headers after the
 * first 1,000.
 */
const MAX_HEADERS = 256
/**
 * The maximum number of concurrent TLS handshakes. Each handshake computes a signature, so too many at once would block
 * the event loop.
 */
const MAX_TLS_HANDSHAKES = 512
/** Matches the paths of the identity and health requests, which are cheap to answer. */
const QUICK_PATH = /^\/v1\/hearsay\/(?:identity\?|health\/(?:live|ready)$)/

/** Passes an HTTP or HTTPS server's requests to `listener`, and enforces the limits of {@link ClientConnection}. */
export function serveClients(server: Server, policy: ClientPolicy, listener: RequestListener): void {
  const pending = new WeakMap<Socket, number>()
  const count = (socket: Socket, change: number): number => {
    const requests = (pending.get(socket) ?? 0) + change
    pending.set(socket, requests)
    return requests
  }
  const accept = (socket: Socket): void => {
    void new ClientConnection(socket, policy.onEvicted)
    socket.on('data', () => {}) // makes the HTTP parser read from the stream, instead of from the socket's handle
  }
  if ('setSecureContext' in server) {
    const gate = new HandshakeGate(policy.onEvicted, Math.min(MAX_TLS_HANDSHAKES, socketShare('handshakes')))
    server.on('connection', (socket: Socket) => gate.admit(socket))
    server.on('secureConnection', (socket: Socket) => gate.onAuthenticated(socket)).on('secureConnection', accept)
  } else server.on('connection', accept)
  const refuse = (response: ServerResponse, status: number, message: string): void =>
    void response.writeHead(status, { connection: 'close' }).end(message)
  server.on('checkExpectation', (_request, response) => refuse(response, 417, 'Only "100-continue" can be expected'))
  server.on('request', (request, response) => {
    const { socket, headers, rawHeaders, url = '' } = request
    if (socket.destroyed || count(socket, 1) > MAX_PIPELINED_REQUESTS) return void socket.destroy()
    if (rawHeaders.length > 2 * MAX_HEADERS) return refuse(response, 431, `Send at most ${MAX_HEADERS} headers`)
    const connection = ClientConnection.of(socket)
    if (CHECK_HEADER in headers) {
      connection.isLocalCheck ||= connection.isLoopback
      connection.isLoopback = false
    }
    const tokenName = connection.isAuthenticated ? undefined : policy.tokenNameOf(request)
    if (tokenName !== undefined) connection.authenticate(tokenName)
    response.once('prefinish', () => connection.chargeOutput())
    response.once('finish', () => {
      connection.chargeOutput()
      if (count(socket, -1) === 0) connection.onAnswered()
    })
    const start = (): void =>
      void connection.takeTurn(QUICK_PATH.test(url)).then((isOpen) => isOpen && listener(request, response))
    // A pipelined request starts when the previous response has been sent, and never after a refusal.
    if (response.socket === null) response.once('socket', start)
    else start()
  })
}
