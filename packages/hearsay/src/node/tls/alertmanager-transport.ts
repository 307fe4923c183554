import type { Server, Socket } from 'node:net'
import { decodeUnit, encodeUnit, type TransportUnit, UNIT_HEADER_BYTES, WireError } from '../../codec/index.ts'
import type { AddressBook } from '../../core/address-book.ts'
import type { PeerId } from '../../core/env.ts'
import { parseAddress } from '../address.ts'
import { PacketInput } from '../packet-input.ts'
import { PacketPool } from './packet-pool.ts'
import type { PacketSocket, StreamTransport } from './stream-transport.ts'

/** Twice the longest datagram. */
const MAX_UNIT_BYTES = 131_072
/** Whoever connects must say soon what it wants, ms. */
const FIRST_UNIT_MS = 10_000

/** What the transport needs of its runtime. */
export interface AlertmanagerTransportOptions {
  readonly book: AddressBook
  /** What it runs over. */
  readonly streams: StreamTransport
  /** Where this node is reached, "host:port". */
  readonly self: () => string
  /** A connection was closed since what came over it was no unit. */
  onBadUnit(error: WireError, host: string): void
}

/**
 * Alertmanager's transport for `--cluster.tls-config`, packets and streams over TLS on one port: a connection carries
 * units. One of the kind "stream" says that a stream of memberlist follows; a packet is a unit of its own.
 */
export class AlertmanagerTransport implements StreamTransport, PacketSocket {
  readonly #options: AlertmanagerTransportOptions
  readonly #pool: PacketPool
  /** Connections that others have opened, until they turn out to be streams. */
  readonly #accepted = new Set<Socket>()
  #handle: (bytes: Uint8Array, from: PeerId) => void = () => {}

  constructor(options: AlertmanagerTransportOptions) {
    this.#options = options
    this.#pool = new PacketPool(options.book, options.streams)
  }

  connect(host: string, port: number, onReady: () => void): Socket {
    const socket = this.#options.streams.connect(host, port, () => {
      socket.write(encodeUnit({ kind: 'stream', from: this.#options.self(), message: new Uint8Array(0) }))
      onReady()
    })
    return socket
  }

  createServer(onConnection: (socket: Socket) => void): Server {
    return this.#options.streams.createServer((socket) => this.#accept(socket, onConnection))
  }

  onPacket(handle: (bytes: Uint8Array, from: PeerId) => void): void {
    this.#handle = handle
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
    const forget = (): void => void this.#accepted.delete(socket)
    const giveUp = (): void => void socket.destroy()
    const onData = (chunk: Buffer): void => {
      input.add(chunk)
      socket.setTimeout(0)
      const isStream = this.#readUnits(socket, input)
      if (!isStream) return
      socket.off('data', onData).off('close', forget).off('error', giveUp).off('end', giveUp).off('timeout', giveUp)
      forget()
      socket.pause()
      const rest = input.take(input.available)
      if (rest !== undefined && rest.length > 0) socket.unshift(rest)
      onStream(socket)
      socket.resume()
    }
    this.#accepted.add(socket)
    socket.on('data', onData).on('close', forget).on('error', giveUp).on('end', giveUp)
    socket.setTimeout(FIRST_UNIT_MS, giveUp)
  }

  /** Hands on the packets that are there. @returns whether a stream follows */
  #readUnits(socket: Socket, input: PacketInput): boolean {
    const host = socket.remoteAddress ?? 'unknown'
    try {
      for (let unit = nextUnit(input); unit !== undefined; unit = nextUnit(input)) {
        if (unit.kind === 'stream') return true
        const from = this.#peerOf(unit.from)
        if (from !== undefined && unit.message.length > 0) this.#handle(unit.message, from)
      }
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      socket.destroy()
      this.#options.onBadUnit(error, host)
    }
    return false
  }

  #peerOf(address: string): PeerId | undefined {
    try {
      const { host, port } = parseAddress(address, 0)
      return this.#options.book.internText(host, port)
    } catch {
      return undefined // a packet from nowhere cannot be answered
    }
  }
}

function nextUnit(input: PacketInput): TransportUnit | undefined {
  const header = input.peek(UNIT_HEADER_BYTES)
  if (header === undefined) return undefined
  const length = new DataView(header.buffer, header.byteOffset).getUint32(0, true)
  if (length > MAX_UNIT_BYTES) throw new WireError('ERR_TOO_LARGE', `a unit of ${length} bytes`)
  const unit = input.take(UNIT_HEADER_BYTES + length)
  return unit && decodeUnit(unit.subarray(UNIT_HEADER_BYTES))
}
