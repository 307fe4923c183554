import { createSocket, type RemoteInfo, type Socket } from 'node:dgram'
import { parseIp } from 'hearsay-common'
import { plainView } from 'hearsay-common/node'
import type { AddressBook } from '../core/address-book.ts'
import type { PeerId } from '../core/env.ts'

/**
 * The size of the socket's receive buffer. The buffer absorbs bursts while the event loop is busy. At the OS default
 * size, most of a burst would be dropped.
 */
const RECEIVE_BUFFER_BYTES = 4 << 20
/** The size of the cache of parsed addresses. */
const MAX_PARSED = 4096

/** A node's UDP socket. Sends are synchronous, so acks are never delayed. */
export class UdpSocket {
  readonly book: AddressBook
  readonly #socket: Socket
  readonly #isV6: boolean
  readonly #parsed = new Map<string, Uint8Array>()
  #closing: Promise<void> | undefined

  constructor(book: AddressBook, isV6: boolean) {
    this.book = book
    this.#isV6 = isV6
    this.#socket = createSocket({
      type: isV6 ? 'udp6' : 'udp4',
      // addresses are always numeric, so skip the DNS lookup and the event loop turn that it costs
      lookup: (host, _options, callback) => callback(null, host, isV6 ? 6 : 4),
    })
  }

  /** The bound port. */
  get port(): number {
    return this.#socket.address().port
  }

  /** Binds the socket. The OS picks the port if `port` is 0. */
  bind(host: string, port: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#socket.once('error', reject)
      this.#socket.bind({ address: host, port, exclusive: true }, () => {
        this.#socket.off('error', reject)
        this.#socket.on('error', () => {}) // a failed send is a lost datagram
        this.#growReceiveBuffer()
        resolve()
      })
    })
  }

  onPacket(handle: (bytes: Uint8Array, from: PeerId) => void): void {
    this.#socket.on('message', (bytes: Buffer, remote: RemoteInfo) => {
      const ip = this.#parseIp(remote.address)
      if (ip !== undefined) handle(plainView(bytes), this.book.intern(ip, remote.port))
    })
  }

  send(bytes: Uint8Array, to: PeerId): void {
    const host = this.book.hostOf(to)
    const { port } = this.book.addressOf(to)
    if (port === 0) return
    this.#socket.send(bytes, port, this.#isV6 && !host.includes(':') ? `::ffff:${host}` : host)
  }

  close(): Promise<void> {
    this.#closing ??= new Promise((resolve) => this.#socket.close(() => resolve()))
    return this.#closing
  }

  #parseIp(host: string): Uint8Array | undefined {
    const cached = this.#parsed.get(host)
    if (cached !== undefined) return cached
    const ip = parseIp(host.split('%')[0] as string)
    if (ip === undefined) return undefined
    if (this.#parsed.size >= MAX_PARSED) this.#parsed.clear()
    this.#parsed.set(host, ip)
    return ip
  }

  #growReceiveBuffer(): void {
    for (let bytes = RECEIVE_BUFFER_BYTES; bytes >= 65_536; bytes /= 2) {
      try {
        this.#socket.setRecvBufferSize(bytes)
        return
      } catch {
        // above the OS limit; retry with half the size
      }
    }
  }
}
