import type { Server, Socket } from 'node:net'
import {
  decodeTransportFrame,
  encodeTransportFrame,
  type TransportFrame,
  FRAME_HEADER_BYTES,
  WireError,
} from '../../codec/index.ts'
import type { AddressBook } from '../../core/address-book.ts'
import type { PeerId } from '../../core/env.ts'
import { parseAddress } from '../address.ts'
import { PacketInput } from '../packet-input.ts'
import { PacketPool } from './packet-pool.ts'
import type { PacketSocket, StreamTransport } from './stream-transport.ts'

/** Twice the maximum datagram size. */
const MAX_FRAME_BYTES = 131_072
/** How long an inbound connection may stay silent before its first data, in milliseconds. */
const FIRST_FRAME_TIMEOUT_MS = 10_000

/** Options for {@link AlertmanagerTransport}. */
export interface AlertmanagerTransportOptions {
  readonly book: AddressBook
  /** The underlying stream transport. */
  readonly streams: StreamTransport
  /** Returns this node's advertised `host:port`. */
  readonly self: () => string
  /** Called when a connection is closed because it carried an invalid frame. */
  onBadFrame(error: WireError, host: string): void
}

/**
 * The transport that Alertmanager uses with `--cluster.tls-config`: packets and streams share one TLS port. A
 * connection carries length-prefixed frames. A `packet` frame contains one packet, and a `stream` frame turns the rest
 * of the connection into a memberlist stream.
 */
export class AlertmanagerTransport implements StreamTransport, PacketSocket {
  readonly #options: AlertmanagerTransportOptions
  readonly #pool: PacketPool
  /** Inbound connections that have not been handed over as streams. */
  readonly #accepted = new Set<Socket>()
  #handler: (bytes: Uint8Array, from: PeerId) => void = () => {}

  constructor(options: AlertmanagerTransportOptions) {
    this.#options = options
    this.#pool = new PacketPool(options.book, options.streams)
  }

  connect(host: string, port: number, onReady: () => void): Socket {
    const socket = this.#options.streams.connect(host, port, () => {
      socket.write(encodeTransportFrame({ kind: 'stream', from: this.#options.self(), message: new Uint8Array(0) }))
      onReady()
    })
    return socket
  }

  createServer(onConnection: (socket: Socket) => void): Server {
    return this.#options.streams.createServer((socket) => this.#accept(socket, onConnection))
  }

  onPacket(handler: (bytes: Uint8Array, from: PeerId) => void): void {
    this.#handler = handler
  }

  send(bytes: Uint8Array, to: PeerId): void {
    this.#pool.send(bytes, to, this.#options.self())
  }

  close(): Promise<void> {
    this.#pool.close()
    for (const socket of this.#accepted) socket.destroy()
    return Promise.resolve()
  }

  #accept(socket: Socket, onStream: (socket: Socket) => void): void {
    const input = new PacketInput()
    const untrack = (): void => void this.#accepted.delete(socket)
    const destroy = (): void => void socket.destroy()
    const onData = (chunk: Buffer): void => {
      input.add(chunk)
      socket.setTimeout(0)
      const isStream = this.#readFrames(socket, input)
      if (!isStream) return
      socket.off('data', onData).off('close', untrack).off('error', destroy).off('end', destroy).off('timeout', destroy)
      untrack()
      socket.pause()
      const rest = input.take(input.available)
      if (rest !== undefined && rest.length > 0) socket.unshift(rest)
      onStream(socket)
      socket.resume()
    }
    this.#accepted.add(socket)
    socket.on('data', onData).on('close', untrack).on('error', destroy).on('end', destroy)
    socket.setTimeout(FIRST_FRAME_TIMEOUT_MS, destroy)
  }

  /** Delivers the buffered packets and returns whether a stream follows. */
  #readFrames(socket: Socket, input: PacketInput): boolean {
    const host = socket.remoteAddress ?? 'unknown'
    try {
      for (let frame = nextFrame(input); frame !== undefined; frame = nextFrame(input)) {
        if (frame.kind === 'stream') return true
        const from = this.#peerOf(frame.from)
        if (from !== undefined && frame.message.length > 0) this.#handler(frame.message, from)
      }
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      socket.destroy()
      this.#options.onBadFrame(error, host)
    }
    return false
  }

  #peerOf(address: string): PeerId | undefined {
    try {
      const { host, port } = parseAddress(address, 0)
      return this.#options.book.internText(host, port)
    } catch {
      return undefined // there is no address to reply to
    }
  }
}

function nextFrame(input: PacketInput): TransportFrame | undefined {
  const header = input.peek(FRAME_HEADER_BYTES)
  if (header === undefined) return undefined
  const length = new DataView(header.buffer, header.byteOffset).getUint32(0, true)
  if (length > MAX_FRAME_BYTES) throw new WireError('ERR_TOO_LARGE', `frame of ${length} bytes is too large`)
  const frame = input.take(FRAME_HEADER_BYTES + length)
  return frame && decodeTransportFrame(frame.subarray(FRAME_HEADER_BYTES))
}
