import type { Server, Socket } from 'node:net'
import type { StreamCodec, StreamReader } from '../codec/index.ts'
import { WireError } from '../codec/index.ts'
import { parseIp } from '../base/ip.ts'
import type { AddressBook } from '../core/address-book.ts'
import type { PeerId } from '../core/env.ts'
import type { Message } from '../core/message.ts'
import { SWIM_TAGS } from '../core/tags.ts'
import type { Refusal, StreamAck, StreamPing } from '../protocols/membership/swim/messages.ts'
import { DurationHistogram, type ExchangeStats } from './duration-histogram.ts'
import { ignoreError, CONNECTION_MARKER } from './packet-connection.ts'
import { MAX_INBOUND_CONNECTIONS } from './packet-connection-pool.ts'
import { PLAIN_STREAMS, type StreamTransport } from './tls/stream-transport.ts'

/** memberlist's limit on concurrent inbound exchanges. */
const MAX_INBOUND = 128
/** The server's hard limit: all connections that may be open, plus room for those about to be rejected. */
const MAX_CONNECTIONS = MAX_INBOUND_CONNECTIONS + 2 * MAX_INBOUND
/** How long to keep reading after the final write, so that a connection reset does not discard it. */
const LINGER_MS = 200

/** Callbacks from {@link StreamExchanges} to its runtime. */
export interface StreamListener {
  onStreamMessage(from: PeerId, message: Message): void
  /** @param refused - Whether the connection was refused (`ECONNREFUSED`). */
  onUndeliverable(to: PeerId, message: Message, reason: string, refused: boolean): void
  /** A stream contained input that could not be decoded. */
  onBadStream(error: WireError, host: string): void
  /** A peer opened a persistent connection. The listener takes ownership of the socket. */
  onPersistentConnection(socket: Socket, ip: Uint8Array, first: Uint8Array): void
}

/** Options for {@link StreamExchanges}. */
export interface StreamOptions {
  readonly book: AddressBook
  readonly codec: StreamCodec
  readonly timeoutMs: number
  readonly listener: StreamListener
  /** Default: plain TCP. */
  readonly transport?: StreamTransport
}

/** An inbound connection that awaits a response, with the reader that decoded its request. */
interface PendingRequest {
  readonly socket: Socket
  readonly reader: StreamReader
}

/**
 * memberlist's TCP streams: one request and response per connection. The dialer sends a message and reads the response;
 * the acceptor responds on the same connection and closes it.
 */
export class StreamExchanges {
  readonly #options: StreamOptions
  readonly #transport: StreamTransport
  readonly #server: Server
  /** Inbound connections whose request is being handled, by peer. */
  readonly #pendingRequests = new Map<PeerId, PendingRequest>()
  readonly #sockets = new Set<Socket>()
  readonly #exchanges = { answered: new DurationHistogram(), failed: new DurationHistogram() }
  #inbound = 0
  #isClosed = false
  opened = 0
  accepted = 0
  /** The number of inbound connections rejected at the limit. */
  refused = 0
  bytesSent = 0
  bytesReceived = 0

  constructor(options: StreamOptions) {
    this.#options = options
    this.#transport = options.transport ?? PLAIN_STREAMS
    this.#server = this.#transport.createServer((socket) => this.#accept(socket))
    this.#server.maxConnections = MAX_CONNECTIONS
    this.#server.on('drop', () => this.refused++)
  }

  /** Durations of the push-pull exchanges that this node started. */
  get exchanges(): ExchangeStats {
    return { answered: this.#exchanges.answered.stats, failed: this.#exchanges.failed.stats }
  }

  listen(host: string, port: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject)
      this.#server.listen({ host, port, exclusive: true }, () => {
        this.#server.off('error', reject)
        this.#server.on('error', () => {}) // the dialer retries if an accept fails
        resolve()
      })
    })
  }

  /** Responds to the peer's pending request, or starts a new exchange. */
  send(to: PeerId, message: Message): void {
    const waiting = this.#pendingRequests.get(to)
    if (waiting === undefined) this.#dial(to, message)
    else this.#respond(waiting, message)
  }

  close(): Promise<void> {
    this.#isClosed = true
    for (const socket of this.#sockets) socket.destroy()
    return new Promise((resolve) => this.#server.close(() => resolve()))
  }

  #dial(to: PeerId, message: Message): void {
    const { book, codec, listener } = this.#options
    const { port } = book.addressOf(to)
    const reader = codec.reader('dialer')
    const startedAt = performance.now()
    const expectsResponse = message.tag !== SWIM_TAGS.userData // user data is one-way
    const socket = this.#transport.connect(book.hostOf(to), port, () => {
      this.#write(socket, codec.encode(message, 'dialer'))
      if (!expectsResponse) socket.end()
    })
    let isDone = false
    const finish = (reason?: string, refused = false): void => {
      if (isDone) return
      isDone = true
      socket.destroy()
      if (message.tag === SWIM_TAGS.pushPull)
        this.#exchanges[reason === undefined ? 'answered' : 'failed'].add(performance.now() - startedAt)
      if (reason !== undefined && !this.#isClosed) listener.onUndeliverable(to, message, reason, refused)
    }
    this.opened++
    this.#track(socket)
    book.pin(to) // otherwise the id could be reused before the outcome is reported
    socket.once('close', () => book.unpin(to))
    socket.setNoDelay(true)
    this.#setTimeouts(socket, finish)
    socket.on('error', (error: NodeJS.ErrnoException) => finish(error.message, error.code === 'ECONNREFUSED'))
    socket.on('close', () => finish(expectsResponse ? 'the connection was closed without a response' : undefined))
    socket.on('data', (chunk) => {
      const response = this.#read(reader, chunk, book.hostOf(to))
      if (response === undefined) return
      const failure = response === 'bad' ? 'the response could not be decoded' : responseError(message, response)
      finish(failure)
      if (failure === undefined && response !== 'bad') listener.onStreamMessage(to, response)
    })
  }

  /** Applies the timeout to each idle period, and twice the timeout to the whole exchange. */
  #setTimeouts(socket: Socket, abort: (reason: string) => void): void {
    const { timeoutMs } = this.#options
    socket.setTimeout(timeoutMs, () => abort(`no response within ${timeoutMs} ms`))
    const end = setTimeout(() => abort(`no complete response within ${2 * timeoutMs} ms`), 2 * timeoutMs)
    socket.once('close', () => clearTimeout(end))
  }

  #accept(socket: Socket): void {
    const ip = parseIp((socket.remoteAddress ?? '').split('%')[0] as string)
    const isAtLimit = this.#inbound >= MAX_INBOUND
    if (ip === undefined || isAtLimit) {
      if (isAtLimit) this.refused++
      socket.destroy()
      return
    }
    this.accepted++
    this.#inbound++
    this.#track(socket)
    socket.setNoDelay(true)
    socket.on('error', ignoreError)
    const abort = setTimeout(() => socket.destroy(), this.#options.timeoutMs)
    const release = (): void => {
      clearTimeout(abort)
      this.#inbound--
    }
    const onFirst = (first: Buffer): void => {
      clearTimeout(abort)
      socket.off('end', onSilentEnd)
      if (first[0] !== CONNECTION_MARKER) return this.#serve(socket, ip, first)
      socket.off('close', release) // a long-lived connection must not retain this closure
      release()
      this.#options.listener.onPersistentConnection(socket, ip, first)
    }
    const { book, codec } = this.#options
    const onSilentEnd = (): void =>
      this.#onInboundEnd(socket, book.intern(ip, socket.remotePort ?? 0), codec.reader('acceptor'))
    socket.on('close', release)
    socket.once('data', onFirst)
    socket.once('end', onSilentEnd)
  }

  /** Reads an inbound request and passes it to the listener. */
  #serve(socket: Socket, ip: Uint8Array, first: Buffer): void {
    const { book, codec } = this.#options
    const from = book.intern(ip, socket.remotePort ?? 0)
    const reader = codec.reader('acceptor')
    book.pin(from)
    this.#setTimeouts(socket, () => socket.destroy())
    socket.once('close', () => {
      this.#pendingRequests.delete(from)
      book.unpin(from)
    })
    socket.on('data', (chunk) => this.#onInbound(socket, from, reader, chunk))
    socket.on('end', () => this.#onInboundEnd(socket, from, reader))
    this.#onInbound(socket, from, reader, first)
  }

  #onInbound(socket: Socket, from: PeerId, reader: StreamReader, chunk: Uint8Array): void {
    if (!socket.writable || socket.writableEnded || this.#pendingRequests.has(from)) return
    const { book, listener } = this.#options
    const message = this.#read(reader, chunk, book.hostOf(from), socket)
    if (message === undefined || message === 'bad') return
    this.#pendingRequests.set(from, { socket, reader })
    listener.onStreamMessage(from, message)
    if (this.#pendingRequests.delete(from)) socket.end() // no layer responded
  }

  #onInboundEnd(socket: Socket, from: PeerId, reader: StreamReader): void {
    const { book, listener } = this.#options
    if (!socket.writableEnded && !this.#pendingRequests.has(from)) {
      try {
        reader.end()
      } catch (error) {
        if (error instanceof WireError) listener.onBadStream(error, book.hostOf(from))
        else throw error
      }
    }
    socket.end()
  }

  #respond({ socket, reader }: PendingRequest, message: Message): void {
    for (const [peer, waiting] of this.#pendingRequests)
      if (waiting.socket === socket) this.#pendingRequests.delete(peer)
    this.#end(socket, this.#options.codec.encode(message, 'acceptor', reader))
  }

  /** Returns the decoded message, undefined if it is incomplete, or `'bad'` if it is malformed. */
  #read(reader: StreamReader, chunk: Uint8Array, host: string, rejectOn?: Socket): Message | undefined | 'bad' {
    this.bytesReceived += chunk.length
    try {
      return reader.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length)) // not a Buffer, whose slice() shares memory
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      this.#options.listener.onBadStream(error, host)
      if (rejectOn !== undefined) this.#reject(rejectOn, error)
      return 'bad'
    }
  }

  /** As in memberlist, only encryption errors get a response. Any other error closes the connection silently. */
  #reject(socket: Socket, error: WireError): void {
    const reason = REFUSALS[error.code]
    if (reason === undefined) {
      socket.destroy()
      return
    }
    const refusal: Refusal = { tag: SWIM_TAGS.refusal, reason }
    this.#end(socket, this.#options.codec.encode(refusal, 'acceptor'))
  }

  #end(socket: Socket, bytes: Uint8Array): void {
    this.bytesSent += bytes.length
    socket.end(bytes)
    socket.setTimeout(LINGER_MS, () => socket.destroy())
  }

  #write(socket: Socket, bytes: Uint8Array): void {
    this.bytesSent += bytes.length
    socket.write(bytes)
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket)
    socket.once('close', () => this.#sockets.delete(socket))
  }
}

/**
 * Returns why a response does not match its request, or undefined if it does. Every request must end in a valid
 * response or a failure. A refusal is a valid response to a push-pull, whose caller reports the reason, but not to a
 * ping.
 */
function responseError(request: Message, response: Message): string | undefined {
  if (request.tag === SWIM_TAGS.pushPull) {
    const matches = response.tag === SWIM_TAGS.pushPullReply || response.tag === SWIM_TAGS.refusal
    return matches ? undefined : 'the response is not a member list'
  }
  if (response.tag === SWIM_TAGS.refusal) return `refused: ${(response as Refusal).reason}`
  const matches =
    response.tag === SWIM_TAGS.streamAck && (response as StreamAck).sequence === (request as StreamPing).sequence
  return matches ? undefined : 'the response is not an ack for the ping'
}

/** memberlist's exact error messages, so that operators can search for them. */
const REFUSALS: Readonly<Record<string, string>> = {
  ERR_NOT_ENCRYPTED: 'Encryption is configured but remote state is not encrypted',
  ERR_ENCRYPTED: 'Remote state is encrypted and encryption is not configured',
  ERR_WRONG_KEY: 'No installed keys could decrypt the message',
}
