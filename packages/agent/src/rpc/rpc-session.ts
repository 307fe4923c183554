import { once } from 'node:events'
import type { Socket } from 'node:net'
import { formatHostPort } from '../../../hearsay/src/base/ip.ts'
import { WireError } from '../../../hearsay/src/codec/index.ts'
import { Access, AUTHENTICATION_REQUIRED } from './access.ts'
import { answerBytes } from './answer-bytes.ts'
import { ClientStreams } from './client-streams.ts'
import type { Answer, Command, RpcClient, RpcTarget } from './command.ts'
import { COMMANDS } from './commands.ts'
import { OpenQueries } from './open-queries.ts'
import { RequestReader, type RpcRequest } from './request-reader.ts'

/** Who has not said who it is by then is no client, ms. Our choice. */
const GREETING_MS = 10_000

/** How a session is made. */
export interface SessionOptions {
  readonly agent: RpcTarget
  /** What clients must know; undefined if they need not know anything. */
  readonly key: string | undefined
  /** The client was too slow for so many records. */
  readonly onLost: (records: number) => void
}

/**
 * One client. Its requests are answered one after another; the next is read only when the client has taken the answer to
 * the last.
 */
export class RpcSession implements RpcClient {
  readonly agent: RpcTarget
  readonly access: Access
  readonly streams: ClientStreams
  readonly queries: OpenQueries = new OpenQueries()
  readonly #socket: Socket
  readonly #requests = new RequestReader(COMMANDS)
  #drained: Promise<void> | undefined

  constructor(socket: Socket, { agent, key, onLost }: SessionOptions) {
    this.#socket = socket
    this.agent = agent
    this.access = new Access(key)
    this.streams = new ClientStreams({ send: (bytes) => this.#send(bytes), onLost })
    socket.setNoDelay(true)
    socket.on('error', () => {}) // the client is gone: the end of its stream says so
  }

  /** Answers until either side ends it. */
  async serve(): Promise<void> {
    const socket = this.#socket
    const patience = setTimeout(() => this.access.isOpen || socket.destroy(), GREETING_MS)
    try {
      const chunks = socket.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>
      for await (const chunk of chunks) if (!(await this.#take(chunk))) break
    } catch (error) {
      if (error instanceof WireError) this.#complain(error)
      else if (!socket.destroyed) throw error
    } finally {
      clearTimeout(patience)
      this.streams.stopAll()
      socket.destroySoon() // once the last answer is out
    }
  }

  /** @returns whether the client may go on */
  async #take(chunk: Uint8Array): Promise<boolean> {
    this.#requests.push(chunk)
    for (let request = this.#requests.next(); request !== undefined; request = this.#requests.next())
      if (!(await this.#answer(request))) return false
    return true
  }

  async #answer({ name, seq, command, body }: RpcRequest): Promise<boolean> {
    if (!this.access.isGreeted && name !== 'handshake') return this.#refuse(seq, 'Handshake required')
    if (command === undefined) return this.#refuse(seq, 'Unsupported command')
    if (!this.access.isOpen && name !== 'handshake' && name !== 'auth') {
      await this.#send(answerBytes(seq, AUTHENTICATION_REQUIRED)) // the one error behind which clients expect no body
      return true
    }
    const answer = await this.#run(command, body, seq)
    const sent = this.#send(answerBytes(seq, answer.error ?? '', command.body, answer.body))
    answer.after?.()
    await sent
    return true
  }

  /** Whoever speaks something else, a browser for example, cannot be answered. */
  #complain({ message }: WireError): void {
    const client = formatHostPort(this.#socket.remoteAddress ?? '', this.#socket.remotePort ?? 0)
    this.agent.log.warn({ client }, `what came over RPC is no request of Serf's protocol: ${message}`)
  }

  /** The client is sent away. */
  async #refuse(seq: number, error: string): Promise<false> {
    await this.#send(answerBytes(seq, error))
    return false
  }

  async #run(command: Command, body: object, seq: number): Promise<Answer<object>> {
    try {
      return await command.run(this, body, seq)
    } catch (error) {
      return { error: error instanceof Error ? error.message : String(error) }
    }
  }

  async #send(bytes: Uint8Array): Promise<void> {
    const socket = this.#socket
    if (!socket.writable || socket.write(bytes)) return
    this.#drained ??= this.#drain()
    await this.#drained
  }

  async #drain(): Promise<void> {
    const gone = new AbortController()
    const onClose = (): void => gone.abort()
    this.#socket.once('close', onClose)
    await once(this.#socket, 'drain', { signal: gone.signal }).catch(() => {})
    this.#socket.off('close', onClose)
    this.#drained = undefined
  }
}
