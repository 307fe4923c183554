import type { Socket } from 'node:net'
import { encodeUnit } from '../../codec/index.ts'
import type { AddressBook } from '../../core/address-book.ts'
import type { PeerId } from '../../core/env.ts'
import type { StreamTransport } from './stream-transport.ts'

/** A connection that carries nothing for so long is closed, ms. */
const IDLE_MS = 60_000
/** What waits for a peer that does not read, or is not there yet; more is lost, as datagrams would be. */
const MAX_WAITING_BYTES = 1 << 20

interface Connection {
  readonly socket: Socket
  /** Before the other side has shown its certificate nothing is written. */
  waiting: Uint8Array[] | undefined
  waitingBytes: number
}

/** Kept connections that carry packets, one to each peer that something was sent to lately. */
export class PacketPool {
  readonly #book: AddressBook
  readonly #transport: StreamTransport
  readonly #connections = new Map<PeerId, Connection>()

  constructor(book: AddressBook, transport: StreamTransport) {
    this.#book = book
    this.#transport = transport
  }

  /** @param from where this node listens */
  send(message: Uint8Array, to: PeerId, from: string): void {
    const connection = this.#connections.get(to) ?? this.#dial(to)
    const unit = encodeUnit({ kind: 'packet', from, message })
    if (connection.waitingBytes + connection.socket.writableLength > MAX_WAITING_BYTES) return
    if (connection.waiting === undefined) {
      connection.socket.write(unit)
      return
    }
    connection.waiting.push(unit)
    connection.waitingBytes += unit.length
  }

  close(): void {
    for (const { socket } of this.#connections.values()) socket.destroy()
  }

  #dial(to: PeerId): Connection {
    const socket = this.#transport.connect(this.#book.hostOf(to), this.#book.addressOf(to).port, () => {
      for (const unit of connection.waiting ?? []) socket.write(unit)
      connection.waiting = undefined
      connection.waitingBytes = 0
    })
    const connection: Connection = { socket, waiting: [], waitingBytes: 0 }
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
