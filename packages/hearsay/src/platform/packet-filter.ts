import { formatHostPort, formatIp } from 'hearsay-common'
import type { AddressBook } from '../core/address-book.ts'
import type { PeerId } from '../core/env.ts'
import type { TransportKind } from '../core/ports.ts'
import type { Host } from '../host/host.ts'
import type { Network, NetworkListener, Socket, SocketListener } from '../host/network.ts'
import type { SocketNetwork } from './socket-network.ts'

/**
 * Returns whether traffic may pass to or from a `host:port` address.
 *
 * A rejected datagram is lost. Rejected connection traffic (a dial, data or a close) is retried until it passes, like a
 * TCP retransmission. For an inbound connection, `address` is normally the source address. If the dialer runs in this
 * process and also has a filter, `address` is the dialer's advertised address.
 */
export type PacketFilter = (address: string, direction: 'in' | 'out', transport: TransportKind) => boolean

const RETRY_MS = 20

/**
 * Maps each outbound connection to the advertised address of the node that opened it. The key combines the connection's
 * source port and target address.
 */
const dialers = new Map<string, string>()

/**
 * A network whose traffic passes through a {@link PacketFilter}. Tests use it to create partitions between real
 * sockets.
 */
export class FilteredNetwork implements Network {
  readonly book: AddressBook
  readonly self: PeerId
  readonly port: number
  readonly hasDatagrams: boolean
  readonly #network: SocketNetwork
  readonly #filter: PacketFilter
  readonly #host: Host

  constructor(network: SocketNetwork, filter: PacketFilter, host: Host) {
    this.book = network.book
    this.self = network.self
    this.port = network.port
    this.hasDatagrams = network.hasDatagrams
    this.#network = network
    this.#filter = filter
    this.#host = host
  }

  get certificateExpiresAt(): number | undefined {
    return this.#network.certificateExpiresAt
  }

  get findings(): Network['findings'] {
    return this.#network.findings
  }

  listen(listener: NetworkListener): void {
    this.#network.listen({
      onDatagram: (bytes, source) => {
        if (this.#filter(this.book.describe(source), 'in', 'datagram')) listener.onDatagram(bytes, source)
      },
      onSocket: (inner, ip, port) => {
        let dialer: string | undefined // known once the dialer has seen the connection open
        const socket = this.#socket(() => {
          dialer ??= dialers.get(`${port} ${this.book.describe(this.self)}`)
          return dialer ?? formatHostPort(formatIp(ip), port)
        })
        socket.inner = inner
        const accepted = listener.onSocket(socket, ip, port)
        return accepted && socket.filterInput(accepted)
      },
      onDrop: (warning) => listener.onDrop(warning),
      onWarning: (warning) => listener.onWarning(warning),
    })
  }

  send(bytes: Uint8Array, to: PeerId): void {
    if (this.#filter(this.book.describe(to), 'out', 'datagram')) this.#network.send(bytes, to)
  }

  connect(to: PeerId, listener: SocketListener): Socket {
    const address = this.book.describe(to)
    const socket = this.#socket(() => address)
    const input = socket.filterInput(listener)
    let key = ''
    socket.pass('out', () => {
      const inner = this.#network.connect(to, {
        ...input,
        onConnect: () => {
          key = `${inner.localPort} ${address}`
          dialers.set(key, this.book.describe(this.self))
          input.onConnect()
        },
        onClose: (error) => {
          dialers.delete(key)
          input.onClose(error)
        },
      })
      socket.inner = inner
    })
    return socket
  }

  resolve(host: string, port: number): Promise<readonly PeerId[]> {
    return this.#network.resolve(host, port)
  }

  #socket(address: () => string): FilteredSocket {
    return new FilteredSocket((direction) => this.#filter(address(), direction, 'stream'), this.#host)
  }
}

/**
 * A socket that obeys the packet filter. While a direction is blocked, the socket delays every step in that direction:
 * dialing, transferring data and closing. Delayed steps keep their order.
 */
class FilteredSocket implements Socket {
  /** The real socket. Undefined until the filter has allowed dialing. */
  inner: Socket | undefined
  readonly #passes: (direction: 'in' | 'out') => boolean
  readonly #host: Host
  readonly #held = { in: [] as (() => void)[], out: [] as (() => void)[] }
  #listener: SocketListener | undefined
  #isClosed = false

  constructor(passes: (direction: 'in' | 'out') => boolean, host: Host) {
    this.#passes = passes
    this.#host = host
  }

  /** Returns the listener for the inner socket. */
  filterInput(listener: SocketListener): SocketListener {
    this.#listener = listener
    return {
      onConnect: () => this.pass('in', () => listener.onConnect()),
      onData: (chunk) => this.pass('in', () => listener.onData(chunk)),
      onDrain: () => this.pass('in', () => listener.onDrain()),
      onEnd: () => this.pass('in', () => listener.onEnd()),
      onClose: (error) =>
        this.pass('in', () => {
          this.#isClosed = true
          listener.onClose(error)
        }),
    }
  }

  /** Runs `step` as soon as the filter allows traffic in `direction`. Steps in the same direction run in order. */
  pass(direction: 'in' | 'out', step: () => void): void {
    if (this.#held[direction].push(step) === 1) this.#release(direction)
  }

  write(bytes: Uint8Array): boolean {
    let hasRoom = true
    this.pass('out', () => {
      hasRoom = this.inner?.write(bytes) ?? true
    })
    return hasRoom
  }

  end(): void {
    this.pass('out', () => this.inner?.end())
  }

  destroy(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.inner?.destroy()
    this.#host.defer(() => this.#listener?.onClose())
  }

  pause(): void {
    this.inner?.pause()
  }

  resume(): void {
    this.inner?.resume()
  }

  #release(direction: 'in' | 'out'): void {
    const held = this.#held[direction]
    while (held.length > 0 && !this.#isClosed) {
      if (!this.#passes(direction)) return void this.#host.schedule(RETRY_MS, () => this.#release(direction))
      held[0]?.()
      held.shift()
    }
  }
}
