import { once } from 'node:events'
import type { Socket } from 'node:net'
import { errorMessage, formatHostPort, WireError } from 'hearsay-common'
import type { AgentAccess } from '../access/agent-access.ts'
import type { ClientConnection } from '../clients/client-connection.ts'
import { RpcAccess, AUTHENTICATION_REQUIRED } from './access.ts'
import { ClientStreams } from './client-streams.ts'
import type { RpcResponse, RpcCommand, RpcClient, RpcTarget } from './command.ts'
import { COMMANDS } from './commands.ts'
import { encodeResponse } from './encode-response.ts'
import { PendingRpcQueries } from './pending-queries.ts'
import { RequestReader, type RpcRequest } from './request-reader.ts'

/** The time allowed for the handshake and authentication, in milliseconds. */
const HANDSHAKE_TIMEOUT_MS = 10_000

/** Options for an {@link RpcSession}. */
export interface SessionOptions {
  readonly agent: RpcTarget
  readonly access: AgentAccess
  readonly connection: ClientConnection
  /** Called with the number of records dropped because the client was too slow. */
  readonly onLost: (records: number) => void
}

/**
 * One client connection. Requests are handled in order, and the next one is read only after the previous response has
 * been written.
 */
export class RpcSession implements RpcClient {
  readonly agent: RpcTarget
  readonly access: RpcAccess
  readonly streams: ClientStreams
  readonly queries: PendingRpcQueries = new PendingRpcQueries()
  readonly #socket: Socket
  readonly #connection: ClientConnection
  readonly #requests = new RequestReader(COMMANDS)
  #drained: Promise<void> | undefined

  constructor(socket: Socket, { agent, access, connection, onLost }: SessionOptions) {
    this.#connection = connection
    this.#socket = socket
    this.agent = agent
    this.access = new RpcAccess(access)
    this.streams = new ClientStreams({ send: (bytes) => this.#send(bytes), onLost })
    socket.setNoDelay(true)
    socket.on('error', () => {}) // serve() handles the disconnect
  }

  /** Handles requests until either side closes the connection. */
  async serve(): Promise<void> {
    const socket = this.#socket
    const handshakeTimer = setTimeout(() => this.access.isAuthorized || socket.destroy(), HANDSHAKE_TIMEOUT_MS)
    try {
      await this.access.identify(socket)
      const chunks = socket.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>
      for await (const chunk of chunks) if (!(await this.#onChunk(chunk))) break
    } catch (error) {
      if (error instanceof WireError) this.#logInvalidRequest(error)
      else if (!socket.destroyed) throw error
    } finally {
      clearTimeout(handshakeTimer)
      this.streams.stopAll()
      socket.destroySoon() // after the last response is flushed
    }
  }

  /** Handles the requests in a chunk. Returns whether to keep the connection open. */
  async #onChunk(chunk: Uint8Array): Promise<boolean> {
    this.#requests.push(chunk)
    for (let request = this.#requests.next(); request !== undefined; request = this.#requests.next())
      if (!(await this.#handle(request))) return false
    if (this.access.isAuthorized) {
      this.#connection.authenticate('agent')
      this.#connection.onAnswered()
    }
    return true
  }

  async #handle({ name, seq, command, body }: RpcRequest): Promise<boolean> {
    if (!this.access.hasHandshake && name !== 'handshake') return this.#reject(seq, 'Handshake required')
    if (command === undefined) return this.#reject(seq, 'Unsupported command')
    if (!this.access.isAuthorized && name !== 'handshake' && name !== 'auth') {
      await this.#send(encodeResponse(seq, AUTHENTICATION_REQUIRED)) // clients expect no body after this error
      return true
    }
    const response = await this.#run(command, body, seq)
    const sent = this.#send(encodeResponse(seq, response.error ?? '', command.body, response.body))
    response.after?.()
    await sent
    return true
  }

  /** Logs a request that is not Serf RPC, such as an HTTP request. Such a request cannot be answered. */
  #logInvalidRequest({ message }: WireError): void {
    const client = formatHostPort(this.#socket.remoteAddress ?? '', this.#socket.remotePort ?? 0)
    this.agent.log.warn({ client }, `invalid Serf RPC request: ${message}`)
  }

  /** Sends an error. The connection is closed afterward. */
  async #reject(seq: number, error: string): Promise<false> {
    await this.#send(encodeResponse(seq, error))
    return false
  }

  async #run(command: RpcCommand, body: object, seq: number): Promise<RpcResponse<object>> {
    try {
      return await command.run(this, body, seq)
    } catch (error) {
      return { error: errorMessage(error) }
    }
  }

  async #send(bytes: Uint8Array): Promise<void> {
    const socket = this.#socket
    if (!socket.writable || socket.write(bytes)) return
    this.#drained ??= this.#drain()
    await this.#drained
  }

  async #drain(): Promise<void> {
    const closed = new AbortController()
    const onClose = (): void => closed.abort()
    this.#socket.once('close', onClose)
    await once(this.#socket, 'drain', { signal: closed.signal }).catch(() => {})
    this.#socket.off('close', onClose)
    this.#drained = undefined
  }
}
