import type { Socket } from 'node:net'
import { encodeTransportFrame } from '../../codec/index.ts'
import type { AddressBook } from '../../core/address-book.ts'
import type { PeerId } from '../../core/env.ts'
import type { StreamTransport } from './stream-transport.ts'

/** The idle timeout of a connection, in milliseconds. */
const IDLE_MS = 60_000
/** The send buffer limit per connection. Further packets are dropped, as datagrams would be. */
const MAX_QUEUED_BYTES = 1 << 20

interface Connection {
  readonly socket: Socket
  /** Frames queued until the TLS handshake completes; `undefined` afterwards. */
  queued: Uint8Array[] | undefined
  queuedBytes: number
}

/** A pool of persistent connections that carry packets, one per recently used peer. */
export class PacketPool {
  readonly #book: AddressBook
  readonly #transport: StreamTransport
  readonly #connections = new Map<PeerId, Connection>()

  constructor(book: AddressBook, transport: StreamTransport) {
    this.#book = book
    this.#transport = transport
  }

  /** @param from - This node's advertised address. */
  send(message: Uint8Array, to: PeerId, from: string): void {
    const connection = this.#connections.get(to) ?? this.#dial(to)
    const frame = encodeTransportFrame({ kind: 'packet', from, message })
    if (connection.queuedBytes + connection.socket.writableLength > MAX_QUEUED_BYTES) return
    if (connection.queued === undefined) {
      connection.socket.write(frame)
      return
    }
    connection.queued.push(frame)
    connection.queuedBytes += frame.length
  }

  close(): void {
    for (const { socket } of this.#connections.values()) socket.destroy()
  }

  #dial(to: PeerId): Connection {
    const socket = this.#transport.connect(this.#book.hostOf(to), this.#book.addressOf(to).port, () => {
      for (const frame of connection.queued ?? []) socket.write(frame)
      connection.queued = undefined
      connection.queuedBytes = 0
    })
    const connection: Connection = { socket, queued: [], queuedBytes: 0 }
    this.#connections.set(to, connection)
    this.#book.pin(to)
    socket.setNoDelay(true)
    socket.setTimeout(IDLE_MS, () => socket.destroy())
    socket.on('error', () => socket.destroy())
    socket.on('end', () => socket.destroy())
    socket.resume()
    socket.once('close', () => {
      this.#connections.delete(to)
      this.#book.unpin(to)
    })
    return connection
  }
}
