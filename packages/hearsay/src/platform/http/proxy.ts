import {
  Agent,
  type AgentOptions,
  type ClientRequest,
  type IncomingMessage,
  request as httpRequest,
  type ServerResponse,
} from 'node:http'
import { Socket, type TcpNetConnectOpts } from 'node:net'
import type { Duplex } from 'node:stream'
import { finished } from 'node:stream/promises'
import { HearsayError } from 'hearsay-common'
import { setTimeout } from 'hearsay-common/node'
import type { TraceContext } from '../../core/trace-context.ts'
import { hasKey } from '../../transport/keyring.ts'
import { EncryptedSocket } from './encrypted-socket.ts'
import { type Budget, endToEnd, hasBody, requestHeaders } from './headers.ts'
import { dialTunnel, type TunnelNode } from './tunnel.ts'

/** The connect timeout. It allows for one lost SYN. */
const CONNECT_TIMEOUT_MS = 2000
const NO_CONNECTION = 'the owner accepts no HTTP connections'
const NO_TUNNEL =
  'the owner accepts no encrypted connections; its HTTP port must lead straight to a process that has the cluster key and has called forwardToOwner()'
const IDEMPOTENT = new Set(['GET', 'HEAD', 'OPTIONS', 'TRACE', 'PUT', 'DELETE'])

/** The destination and settings for forwarding one request. */
export interface Hop extends Budget {
  readonly host: string
  readonly port: number
  readonly agent: ProxyAgent
  readonly signal: AbortSignal
  /** Replaces the request's trace context. */
  readonly traceContext?: TraceContext | undefined
}

/**
 * Sends a request to another member, and resolves when its response starts. The body is read only once the connection
 * is open, and is never buffered.
 *
 * @throws {HearsayError} `ERR_UNAVAILABLE` if nothing was sent; `ERR_MEMBER_LOST` if the request may have run.
 */
export function sendRequest(request: IncomingMessage & { originalUrl?: string }, hop: Hop): Promise<IncomingMessage> {
  const { host, port, agent, signal } = hop
  const { method = 'GET', originalUrl: path = request.url } = request // routers remove their prefix from `url`
  return new Promise((resolve, reject) => {
    const headers = requestHeaders(request, hop)
    if (hop.traceContext !== undefined) delete headers['tracestate']
    const upstream = httpRequest({
      host,
      port,
      agent,
      signal,
      method,
      path,
      headers: { ...headers, ...hop.traceContext },
    })
    let isReachable = false
    let isSent = false
    const send = (): void => {
      isSent = true
      if (!hasBody(request)) return void upstream.end()
      request.pipe(upstream).flushHeaders()
      upstream.once('close', () => request.unpipe(upstream).resume()) // or the client could not finish its upload
    }
    const fail = (cause?: unknown): void => {
      upstream.off('close', fail).off('error', fail)
      const isRepeatable = IDEMPOTENT.has(method) && !hasBody(request)
      if (!isSent) reject(new HearsayError('ERR_UNAVAILABLE', isReachable ? NO_TUNNEL : NO_CONNECTION, { cause }))
      else if (upstream.reusedSocket && isRepeatable && !signal.aborted)
        resolve(sendRequest(request, { ...hop, agent: agent.withoutReuse() }))
      else reject(lost(cause))
    }
    whenConnected(upstream, () => (isReachable = true), send)
    upstream.on('close', fail).on('error', fail)
    upstream.on('error', () => undefined) // once the response has started, it reports the failure
    upstream.on('response', (response) => {
      upstream.off('close', fail).off('error', fail)
      response.once('end', () => upstream.writableEnded || upstream.destroy()) // the owner did not wait for the body
      resolve(response)
    })
  })
}

/**
 * Streams the owner's response to the client.
 *
 * @throws {HearsayError} `ERR_MEMBER_LOST` if the response is cut off, or makes no progress for `idleMs`.
 */
export async function relayResponse(from: IncomingMessage, to: ServerResponse, idleMs: number): Promise<void> {
  try {
    to.writeHead(from.statusCode as number, from.statusMessage, endToEnd(from.headersDistinct))
    if (from.headers['content-length'] === undefined) to.flushHeaders()
    from.setTimeout(idleMs, () => from.destroy(new Error(`no data for ${idleMs} ms`))).pipe(to)
    await finished(from)
  } catch (cause) {
    from.destroy()
    throw lost(cause)
  }
}

/** Only TCP has a timeout of its own. The handshake of a tunnel needs the owner's event loop, which may be busy. */
function whenConnected(upstream: ClientRequest, onReachable: () => void, send: () => void): void {
  upstream.once('socket', (socket) => {
    if (upstream.reusedSocket) return send()
    const timer = setTimeout(() => upstream.destroy(new Error('connect timed out')), CONNECT_TIMEOUT_MS)
    upstream.once('close', () => timer.close())
    const tcp = socket instanceof EncryptedSocket ? socket.tcp : socket
    tcp.once('connect', () => {
      timer.close()
      onReachable()
    })
    socket.once('connect', send)
  })
}

function lost(cause: unknown): HearsayError {
  return new HearsayError('ERR_MEMBER_LOST', 'the connection to the owner was lost', { cause })
}

/**
 * An HTTP agent whose sockets can still read a response after a write has failed. This matters when a server rejects an
 * upload and closes the connection early.
 */
export class ProxyAgent extends Agent {
  readonly #tunnelNode: TunnelNode | undefined
  /** The cluster key with which each tunnel was opened. */
  readonly #keys = new WeakMap<Duplex, Uint8Array>()

  /** @param tunnelNode - The node whose key encrypts the connections. Without it, they are plain HTTP. */
  constructor(tunnelNode: TunnelNode | undefined, options?: AgentOptions) {
    super(options)
    this.#tunnelNode = tunnelNode
  }

  /** Returns an agent that opens a new connection for each request. */
  withoutReuse(): ProxyAgent {
    return new ProxyAgent(this.#tunnelNode)
  }

  override createConnection(options: TcpNetConnectOpts): Socket {
    const tcp = new ReadFirstSocket(options).connect(options)
    if (this.#tunnelNode === undefined) return tcp
    const key = this.#tunnelNode.keyring.keys[0] as Uint8Array
    const tunnel = dialTunnel(this.#tunnelNode, key, tcp)
    this.#keys.set(tunnel, key)
    return tunnel
  }

  /** A tunnel is not kept once its key has been removed, because that key may have leaked. */
  override keepSocketAlive(socket: Duplex): unknown {
    const key = this.#keys.get(socket)
    return (key === undefined || hasKey(this.#tunnelNode?.keyring.keys ?? [], key)) && super.keepSocketAlive(socket)
  }
}

type WriteCallback = (error?: NodeJS.ErrnoException | null) => void

/**
 * A socket that ignores write errors after the peer has closed the connection, so that the response can still be read.
 */
class ReadFirstSocket extends Socket {
  override _write(chunk: unknown, encoding: BufferEncoding, callback: WriteCallback): void {
    super['_write'](chunk, encoding, ignoringClosedPeer(callback))
  }

  override _writev(chunks: { chunk: unknown; encoding: BufferEncoding }[], callback: WriteCallback): void {
    super['_writev']?.(chunks, ignoringClosedPeer(callback))
  }
}

function ignoringClosedPeer(callback: WriteCallback): WriteCallback {
  return (error) => callback(error?.code === 'EPIPE' || error?.code === 'ECONNRESET' ? undefined : error)
}
