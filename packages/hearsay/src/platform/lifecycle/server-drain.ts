import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Server, Socket } from 'node:net'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'

/** How long to wait for a busy client to send its next request, or to answer a WebSocket's closing handshake. */
const CLIENT_GRACE_MS = 250
const POLL_MS = 10
/**
 * The maximum number of event loop turns to spend accepting queued connections. The value is twice the default listen
 * backlog.
 */
const MAX_QUEUED = 1024
const REQUEST_CHANNEL = 'http.server.request.start'

interface Exchange {
  readonly server: Server
  readonly request: IncomingMessage
  readonly response: ServerResponse
}

/**
 * Closes HTTP servers without failing any request. A plain `server.close()` resets keep-alive connections even if a
 * request is in transit. `server.close()` also waits forever for WebSockets and for clients that keep sending.
 */
export class ServerDrain {
  readonly #servers: Set<Server>
  readonly #sockets = new Set<Socket>()
  readonly #responses = new Set<ServerResponse>()
  #isDraining = false

  /**
   * @param servers - The servers to drain. Default: every HTTP server in the process. With the default, a server is
   *   discovered when it receives its first request.
   */
  constructor(servers: readonly Server[] | undefined) {
    this.#servers = new Set(servers)
    if (servers === undefined) subscribe(REQUEST_CHANNEL, this.#onExchange)
    for (const server of this.#servers) this.#watch(server)
  }

  /** Starts tracking the server that received a request, unless it is already tracked. */
  adopt(request: IncomingMessage, response: ServerResponse): void {
    const server = Reflect.get(request.socket, 'server') as Server | undefined
    if (server === undefined || this.#servers.has(server)) return
    this.#servers.add(this.#watch(server))
    this.#onRequest(request, response)
  }

  /** Asks clients to close their connections after the next response, and gives busy connections time to do so. */
  async endKeepAlive(signal: AbortSignal): Promise<void> {
    this.#isDraining = true
    this.#responses.forEach(closeAfter)
    await this.#waitForSockets(signal)
    await this.#emptyAcceptQueues(signal)
  }

  /**
   * Stops listening, and waits for the running requests. Returns the requests that had not finished when the signal was
   * aborted.
   */
  async close(signal: AbortSignal): Promise<IncomingMessage[]> {
    const running = (): ServerResponse[] => [...this.#responses].filter((response) => !isEventStream(response))
    for (const server of this.#servers) {
      this.#protectDownloads(server)
      if (server.listening) server.close()
      else server.once('listening', () => server.close())
    }
    do {
      while (running().length > 0 && !signal.aborted) await sleep(POLL_MS)
      await this.#waitForSockets(signal) // a connection that has just opened may still send a request
    } while (running().length > 0 && !signal.aborted)
    return running().map(({ req }) => req)
  }

  /** Waits briefly, and then cuts the remaining connections: WebSockets, event streams and unfinished requests. */
  async destroy(signal: AbortSignal): Promise<void> {
    await this.#waitForSockets(signal)
    for (const socket of this.#sockets) socket.destroy()
    await sleep(POLL_MS) // so that their `close` listeners can still use the node
  }

  /** Stops watching the servers. */
  dispose(): void {
    unsubscribe(REQUEST_CHANNEL, this.#onExchange)
    for (const server of this.#servers) server.off('connection', this.#onSocket).off('request', this.#onRequest)
  }

  #watch(server: Server): Server {
    return server.on('connection', this.#onSocket).prependListener('request', this.#onRequest)
  }

  /**
   * Keeps `server.close()` from cutting off downloads. Node.js counts a connection as idle after `response.end()`, even
   * if data is still being sent, and `close()` destroys idle connections.
   */
  #protectDownloads(server: Server & { closeIdleConnections?: () => void }): void {
    const closeIdle = server.closeIdleConnections?.bind(server)
    if (closeIdle === undefined) return
    server.closeIdleConnections = () => [...this.#responses].some(({ writableEnded }) => writableEnded) || closeIdle()
  }

  async #waitForSockets(signal: AbortSignal): Promise<void> {
    for (let ms = 0; ms < CLIENT_GRACE_MS && this.#sockets.size > 0 && !signal.aborted; ms += POLL_MS)
      await sleep(POLL_MS)
  }

  /**
   * Waits until the servers have accepted all queued connections. Closing a server too soon would reset those
   * connections.
   */
  async #emptyAcceptQueues(signal: AbortSignal): Promise<void> {
    let accepted = 0
    const count = (): void => void accepted++
    for (const server of this.#servers) server.on('connection', count)
    await nextTurn() // from here on, each turn polls the sockets
    for (let turn = 0; turn < MAX_QUEUED && !signal.aborted; turn++) {
      const before = accepted
      await nextTurn()
      if (accepted === before) break
    }
    for (const server of this.#servers) server.off('connection', count)
  }

  readonly #onExchange = (message: unknown): void => {
    const { server, request, response } = message as Exchange
    this.#servers.add(server)
    this.#onRequest(request, response)
  }

  readonly #onSocket = (socket: Socket): void => {
    if (!this.#sockets.has(socket)) this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)))
  }

  readonly #onRequest = (request: IncomingMessage, response: ServerResponse): void => {
    if (request.httpVersionMajor === 1) this.#onSocket(request.socket)
    if (this.#isDraining) closeAfter(response)
    const track = (): void => void this.#responses.add(response.once('close', () => this.#responses.delete(response)))
    if (response.socket === null)
      response.once('socket', track) // pipelined: until then, it gets no `close` event
    else track()
  }
}

/**
 * Returns whether a response is a server-sent event stream. `getHeader()` misses headers set by `writeHead()`, so this
 * function also searches the serialized headers.
 */
function isEventStream(response: ServerResponse): boolean {
  const headers = `${String(Reflect.get(response, '_header'))}\ncontent-type: ${String(response.getHeader('content-type'))}`
  return response.req.headers.accept === 'text/event-stream' || /^content-type: text\/event-stream/im.test(headers)
}

function closeAfter(response: ServerResponse): void {
  if (!response.headersSent && response.req.httpVersionMajor === 1) response.setHeader('connection', 'close')
}
