import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Http2ServerRequest, Http2Session, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2'
import type { Server as NetServer, Socket } from 'node:net'
import { scheduler } from 'node:timers/promises'
import { type Interceptor, interceptListeners } from 'hearsay-common/io'
import { setTimeout, sleep } from 'hearsay-common/node'
import type { RunningWork } from '../../node/running-work.ts'
import { Exchange, type Input, type Output } from './exchange.ts'
import { FrameworkHandlers } from './framework-handlers.ts'

/** How long to wait for a busy client to send its next request, or to answer a WebSocket's closing handshake. */
const CLIENT_GRACE_MS = 250
const POLL_MS = 10
/**
 * The maximum number of event loop turns to spend accepting queued connections. The value is twice the default listen
 * backlog.
 */
const MAX_QUEUED = 1024
const DISCOVERY_CHANNELS = ['tracing:net.server.listen:asyncStart', 'net.server.socket', 'http.server.request.start']
const REQUEST_EVENTS = ['request', 'checkContinue', 'checkExpectation', 'stream']

type Server = NetServer & { closeIdleConnections?: () => void }

/**
 * Closes HTTP servers without failing any request. A plain `server.close()` resets keep-alive connections even if a
 * request is in transit, and does not wait for a handler whose client has gone. It also waits forever for WebSockets,
 * for HTTP/2 sessions and for clients that keep sending.
 */
export class ServerDrain {
  /** Maps each server to the function that stops intercepting its requests. */
  readonly #servers = new Map<Server, () => void>()
  readonly #sockets = new Set<Socket>()
  readonly #sessions = new Set<Http2Session>()
  readonly #exchanges = new Set<Exchange>()
  /** Maps each request and each response to its exchange. */
  readonly #byMessage = new WeakMap<object, Exchange>()
  readonly frameworks: FrameworkHandlers = new FrameworkHandlers(this.#byMessage)
  /** The latest response of a connection, if it is pipelined or closes the connection. */
  readonly #lastResponses = new WeakMap<Socket, ServerResponse>()
  #isDraining = false
  #isClosing = false
  #mayCloseIdle = false

  /**
   * @param servers - The servers to drain. Default: every HTTP/1 server in the process. With the default, a server is
   *   discovered when it starts to listen. One that listens already is discovered at its next connection or request.
   */
  constructor(servers: readonly Server[] | undefined) {
    if (servers === undefined) for (const name of DISCOVERY_CHANNELS) subscribe(name, this.#onDiscovered)
    for (const server of servers ?? []) this.#watch(server)
  }

  /** Starts tracking the server that received a request, unless it is already tracked. */
  adopt(request: IncomingMessage, response: ServerResponse): void {
    const server = Reflect.get(request.socket, 'server') as Server | undefined
    if (server === undefined || this.#servers.has(server)) return
    this.#watch(server)
    this.#onRequest(request, response)
  }

  /**
   * Waits until the servers have accepted all queued connections. Closing a server too soon would reset those
   * connections.
   */
  async prepareClose(signal: AbortSignal): Promise<void> {
    // Bun's `server.close()` always destroys keep-alive connections, so under Bun they are drained first.
    if ('bun' in process.versions) await this.#endKeepAlive(signal)
    if (![...this.#servers.keys()].some(({ listening }) => listening)) return
    let accepted = 0
    const count = (): void => void accepted++
    for (const server of this.#servers.keys()) server.on('connection', count)
    await scheduler.yield() // from here on, each turn polls the sockets
    for (let turn = 0; turn < MAX_QUEUED && !signal.aborted; turn++) {
      const before = accepted
      await scheduler.yield()
      if (accepted === before) break
    }
    for (const server of this.#servers.keys()) server.off('connection', count)
  }

  /**
   * Stops listening, asks clients to close their connections, and waits for the running requests. Returns the requests
   * that had not finished when `signal` was aborted.
   *
   * The order matters. A client reconnects after `Connection: close`, and the kernel resets a connection that arrives
   * just before the listening socket closes. Unlike a refusal, a reset does not show that a retry is safe.
   *
   * @param subscriptionsEnd - Ends the wait for event streams that answer a GET request. They may be endless, and their
   *   clients reconnect. It also ends the wait for clients that are slow to send headers, or to close a connection.
   */
  async close(signal: AbortSignal, subscriptionsEnd: AbortSignal = signal): Promise<string[]> {
    const isIdle = (): boolean => [...this.#exchanges].every((one) => subscriptionsEnd.aborted && isSubscription(one))
    this.#isClosing = true
    for (const server of this.#servers.keys()) this.#stopListening(server)
    for (const session of this.#sessions) session.close()
    await this.#endKeepAlive(signal)
    await scheduler.yield() // reads the requests that have arrived
    this.#mayCloseIdle = true
    for (const server of this.#servers.keys()) server.closeIdleConnections?.()
    const arriving = [...this.#sockets].filter(awaitsHeaders)
    await until(() => subscriptionsEnd.aborted || !arriving.some(awaitsHeaders), signal)
    do {
      await until(isIdle, signal)
      await this.#waitForSockets(signal) // a connection that is still open may send another request
    } while (!isIdle() && !signal.aborted)
    // Wait for clients to close their side. If a client writes to a fully closed socket, the kernel discards the end of
    // the response (RFC 9112, section 9.6).
    await until(() => subscriptionsEnd.aborted || ![...this.#sockets].some(isHalfClosed), signal)
    return [...this.#exchanges]
      .filter((one) => (one.output === undefined ? !one.isHarmless : !isSubscription(one)))
      .map(({ description }) => description)
  }

  /**
   * Waits briefly, and then cuts the remaining connections: WebSockets, event streams and unfinished requests. The
   * `close` listeners of their requests and responses are added to `work`.
   */
  async destroy(signal: AbortSignal, work: RunningWork): Promise<void> {
    await this.#waitForSockets(signal)
    if (this.#sockets.size + this.#sessions.size === 0) return
    const track: Interceptor = (_event, _args, call) => work.track('a "close" listener of a request', call())
    for (const output of this.#outputs())
      for (const emitter of new Set([output, (output as Partial<ServerResponse>).req ?? output]))
        interceptListeners(emitter, track, ['close'])
    for (const connection of [...this.#sessions, ...this.#sockets]) connection.destroy()
    await sleep(POLL_MS) // so that their `close` listeners can still use the node
    await until(() => [...this.#exchanges].every(({ pending }) => pending === 0), signal)
  }

  /** Stops watching the servers. */
  dispose(): void {
    for (const name of DISCOVERY_CHANNELS) unsubscribe(name, this.#onDiscovered)
    this.frameworks.dispose()
    for (const [server, stopIntercepting] of this.#servers) {
      server.off('connection', this.#onSocket).off('secureConnection', this.#onSocket).off('session', this.#onSession)
      stopIntercepting()
    }
  }

  #watch(server: Server): void {
    if (this.#servers.has(server)) return
    const intercept: Interceptor = (event, args, call) => {
      const [request, response] = args as [IncomingMessage, ServerResponse]
      if (event !== 'stream')
        return this.#isTooLate(request) ? undefined : this.#onRequest(request, response).call(call)
      // With a `request` listener, Node.js turns each HTTP/2 stream into a request.
      if (server.listenerCount('request') > 0) return call()
      return this.#onStream(...(args as [ServerHttp2Stream, IncomingHttpHeaders])).call(call)
    }
    this.#servers.set(server, interceptListeners(server, intercept, REQUEST_EVENTS))
    server.on('connection', this.#onSocket).on('secureConnection', this.#onSocket).on('session', this.#onSession)
    if (this.#isClosing) this.#stopListening(server)
  }

  #stopListening(server: Server): void {
    this.#protectConnections(server)
    if (server.listening) server.close()
    // The application's own `listening` listeners run first, because they expect the server to have an address.
    else server.once('listening', () => void scheduler.yield().then(() => server.close()))
  }

  /** Asks clients to close their connections after the next response, and gives busy connections time to do so. */
  async #endKeepAlive(signal: AbortSignal): Promise<void> {
    this.#isDraining = true
    for (const output of this.#outputs()) {
      const { req } = output as Partial<ServerResponse>
      const pipelined = req && this.#lastResponses.get(req.socket)
      this.#closeAfter(pipelined?.writableFinished === false ? pipelined : output)
    }
    await this.#waitForSockets(signal)
  }

  /**
   * Returns whether a request was pipelined behind a response with `Connection: close`. That header has told the client
   * that later requests will not run (RFC 9112, section 9.6).
   */
  #isTooLate(request: IncomingMessage): boolean {
    if (!this.#isDraining || this.#byMessage.has(request)) return false
    const earlier = this.#lastResponses.get(request.socket)
    return earlier?.headersSent === true && earlier.getHeader('connection') === 'close'
  }

  /** Only the last response on a connection may close it, or the requests pipelined behind it would get no answer. */
  #closeAfter(output: Output): void {
    const response = output as ServerResponse
    if (response.headersSent || (output as Partial<ServerResponse>).req?.httpVersionMajor !== 1) return
    const { socket } = response.req
    // Keep the socket half-open while the request body is still arriving, because some clients read the response only
    // after they have sent the whole body.
    socket.destroySoon = () => void socket.end(() => response.req.complete && socket.destroy())
    const earlier = this.#lastResponses.get(socket)
    if (earlier?.headersSent === false) earlier.setHeader('connection', 'keep-alive')
    this.#lastResponses.set(socket, response.setHeader('connection', 'close'))
  }

  #outputs(): Output[] {
    return [...this.#exchanges].flatMap(({ output }) => output ?? [])
  }

  /**
   * Keeps `server.close()` from destroying connections that only seem idle. Node.js counts a connection as idle while
   * its next request is in transit (in Node.js 26, also its first), and after `response.end()` while data is being
   * sent.
   */
  #protectConnections(server: Server): void {
    const closeIdle = server.closeIdleConnections?.bind(server)
    if (closeIdle === undefined) return
    server.closeIdleConnections = () => {
      if (this.#mayCloseIdle && !this.#outputs().some(({ writableEnded }) => writableEnded)) closeIdle()
    }
  }

  async #waitForSockets(signal: AbortSignal): Promise<void> {
    for (let ms = 0; ms < CLIENT_GRACE_MS && this.#sockets.size > 0 && !signal.aborted; ms += POLL_MS)
      await sleep(POLL_MS)
  }

  #onRequest(request: IncomingMessage, response: ServerResponse): Exchange {
    if (request.httpVersionMajor === 1) this.#onSocket(request.socket)
    else this.#onSession((request as unknown as Http2ServerRequest).stream.session)
    if (this.#isDraining) this.#closeAfter(response)
    else if (response.socket === null) this.#lastResponses.set(request.socket, response)
    // An HTTP/2 request counts as complete only once its body has been read.
    const { method, url } = request
    const exchange = this.#exchangeOf(request.httpVersionMajor === 1 ? request : { method, url }, response)
    this.#byMessage.set(request, exchange)
    return exchange
  }

  #onStream(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): Exchange {
    this.#onSession(stream.session)
    return this.#exchangeOf({ method: headers[':method'], url: headers[':path'] }, stream)
  }

  #exchangeOf(input: Input, output: Output): Exchange {
    const exchange = this.#byMessage.get(output) ?? new Exchange(input, output, this.#exchanges)
    this.#byMessage.set(output, exchange)
    return exchange
  }

  readonly #onDiscovered = (message: unknown): void => {
    const { socket, server = socket?.server } = message as { server?: Server; socket?: Socket & { server?: Server } }
    const isRequest = 'request' in (message as object)
    // Of Node's servers, only those of `node:http` and `node:https` have this method.
    if (server === undefined || !(isRequest || 'closeAllConnections' in server)) return
    this.#watch(server)
    if (socket !== undefined) this.#onSocket(socket)
  }

  readonly #onSocket = (socket: Socket): void => {
    if (!this.#sockets.has(socket)) this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)))
  }

  readonly #onSession = (session: Http2Session | undefined): void => {
    if (session === undefined || this.#sessions.has(session)) return
    this.#sessions.add(session.once('close', () => this.#sessions.delete(session)))
    // Its TLS handshake has ended after the server closed, so its first requests are in transit.
    if (this.#isClosing) setTimeout(() => session.close(), CLIENT_GRACE_MS).unref()
  }
}

/** Resolves when a condition holds, or when the signal has aborted. */
export async function until(condition: () => boolean, signal: AbortSignal): Promise<void> {
  while (!condition() && !signal.aborted) await sleep(POLL_MS)
}

/**
 * Returns whether an HTTP/1 connection has received data, but has no running request. Once the idle connections are
 * closed, such a connection is still receiving a request's headers. The check of `parser` excludes WebSockets.
 */
function awaitsHeaders(socket: Socket): boolean {
  return (
    socket.writable && socket.bytesRead > 0 && Reflect.get(socket, 'parser') && !Reflect.get(socket, '_httpMessage')
  )
}

/**
 * Returns whether a socket is waiting for the client to close its side. A paused socket does not count, because it
 * would never notice the close.
 */
function isHalfClosed(socket: Socket): boolean {
  return socket.writableEnded && !socket.isPaused()
}

/**
 * Returns whether an open response is a server-sent event stream that its client can request again. `getHeader()`
 * misses headers set by `writeHead()`, so this function also searches the serialized headers.
 */
function isSubscription({ output, isHarmless }: Exchange): boolean {
  if (output === undefined || !isHarmless) return false
  const response = output as Partial<ServerResponse & ServerHttp2Stream>
  const type = response.getHeader?.('content-type') ?? response.sentHeaders?.['content-type']
  const headers = `${String(Reflect.get(response, '_header'))}\ncontent-type: ${String(type)}`
  return response.req?.headers.accept === 'text/event-stream' || /^content-type: text\/event-stream/im.test(headers)
}
