import { connect, createServer, type Server, type Socket as NetSocket } from 'node:net'
import { HearsayError, isLoopback, isUnspecified, parseIp } from 'hearsay-common'
import { detached } from 'hearsay-common/io'
import { bindError, certificateFindings, errorCode, setImmediate, socketShare } from 'hearsay-common/node'
import { AddressBook } from '../core/address-book.ts'
import type { PeerId } from '../core/env.ts'
import type { Network, NetworkListener, SocketListener } from '../host/network.ts'
import { lookUpHost } from './discovery/look-up-host.ts'
import { isLoopbackHost, type SocketSettings } from './options.ts'
import { TcpSocket } from './tcp-socket.ts'
import type { TimerDriver } from './timer-driver.ts'
import { AlertmanagerTransport } from './tls/alertmanager-transport.ts'
import { TlsStreams } from './tls/tls-streams.ts'
import { UdpSocket } from './udp-socket.ts'

/**
 * How many times to try binding port 0. An attempt can fail, because the OS picks a free UDP port whose number may be
 * in use for TCP.
 */
const BIND_TRIES = 16
/**
 * The maximum total number of inbound sockets. Further connections are refused. This is a last resort, because each
 * kind of socket has its own lower limit.
 */
const MAX_INBOUND_SOCKETS = 10_240
/**
 * The maximum number of addresses used per host name. A name server can return thousands, but a few seeds are enough.
 */
const MAX_ADDRESSES_PER_NAME = 100

/** A node's UDP socket and TCP server, on one port. */
export class SocketNetwork implements Network {
  readonly book: AddressBook
  readonly self: PeerId
  readonly port: number
  readonly hasDatagrams: boolean
  readonly maxSocketsPerGroup: number = socketShare('gossip')
  readonly #driver: TimerDriver
  readonly #bindHost: string
  readonly #udp: UdpSocket | undefined
  readonly #tls: TlsStreams | undefined
  readonly #alertmanager: AlertmanagerTransport | undefined
  readonly #server: Server
  readonly #sockets = new Set<NetSocket>()
  /** Connections that arrived before {@link listen}. */
  readonly #early: NetSocket[] = []
  #listener: NetworkListener | undefined
  #closing: Promise<void> | undefined

  private constructor(settings: SocketSettings, timeoutMs: number, driver: TimerDriver, udp: UdpSocket) {
    this.book = udp.book
    this.port = udp.port
    this.self = internSelf(this.book, settings, this.port)
    this.hasDatagrams = settings.transport !== 'tcp'
    this.#driver = driver
    this.#bindHost = settings.bind.host
    this.#udp = settings.transport === 'udp+tcp' ? udp : undefined
    this.#tls = settings.tls && this.#openTls(settings.tls, timeoutMs)
    this.#alertmanager = settings.transport === 'alertmanager-tls' ? this.#openAlertmanager() : undefined
    const onConnection = (socket: NetSocket): void => this.#onConnection(socket)
    this.#server = this.#tls?.createServer(onConnection) ?? createServer({ allowHalfOpen: true }, onConnection)
    this.#server.maxConnections = MAX_INBOUND_SOCKETS
    this.#server.on('connection', (socket) => this.#track(socket)) // with TLS, before the handshake
    this.#server.on('drop', (peer) => {
      const message = `rejected a connection: ${MAX_INBOUND_SOCKETS} are already open`
      this.#listener?.onDrop({ code: 'ERR_TOO_MANY_CONNECTIONS', message, peer: peer?.remoteAddress })
    })
  }

  /**
   * Binds the sockets.
   *
   * @param timeoutMs - The deadline for an inbound TLS handshake.
   * @throws {HearsayError} `ERR_PORT_IN_USE`, `ERR_BAD_ADDRESS` or `ERR_BAD_CERTIFICATE`.
   */
  static async open(settings: SocketSettings, timeoutMs: number, driver: TimerDriver): Promise<SocketNetwork> {
    const { bind, portCount, transport } = settings
    const maxTries = bind.port === 0 ? BIND_TRIES : portCount
    for (let tries = 1; ; tries++) {
      const udp = new UdpSocket(new AddressBook(), bind.host.includes(':'))
      let network: SocketNetwork | undefined
      try {
        await udp.bind(bind.host, bind.port === 0 ? 0 : bind.port + tries - 1)
        network = new SocketNetwork(settings, timeoutMs, driver, udp)
        await network.#bindServer()
        if (transport !== 'udp+tcp') await udp.close() // it was only needed to pick the port
        return network
      } catch (error) {
        await Promise.all([network?.close(), udp.close()])
        // Windows reserves ranges of ports for TCP only, and refuses them with EACCES.
        const isTaken = errorCode(error) === 'EADDRINUSE' || (errorCode(error) === 'EACCES' && bind.port === 0)
        if (tries >= maxTries || !isTaken) throw bindError(error, bind, portCount)
      }
    }
  }

  get certificateExpiresAt(): number | undefined {
    return this.#tls?.files.current.expiresAt
  }

  get findings(): Network['findings'] {
    return this.#tls && certificateFindings(this.#tls.files)
  }

  listen(listener: NetworkListener): void {
    this.#listener = listener
    this.#udp?.onPacket((bytes, source) => this.#onDatagram(bytes, source))
    for (const socket of this.#early.splice(0)) setImmediate(() => this.#onConnection(socket))
  }

  send(bytes: Uint8Array, to: PeerId): void {
    if (this.#closing === undefined) (this.#udp ?? this.#alertmanager)?.send(bytes, to)
  }

  connect(to: PeerId, listener: SocketListener): TcpSocket {
    const raw = this.#dial(to, () => {
      this.#alertmanager?.beginStream(raw)
      this.#driver.handleInput(
        () => listener.onConnect(),
        () => raw.destroy(),
      )
    })
    if (listener.onAccepted !== undefined)
      raw.prependOnceListener('connect', () => this.#driver.handleInput(() => listener.onAccepted?.()))
    const socket = new TcpSocket(raw)
    socket.listen(listener, this.#driver)
    return socket
  }

  async resolve(host: string, port: number): Promise<readonly PeerId[]> {
    const numeric = parseIp(host)
    if (numeric !== undefined) return [this.book.intern(numeric, port)]
    const found = (await lookUpHost(host)).slice(0, MAX_ADDRESSES_PER_NAME)
    // Debian resolves a machine's own name to 127.0.1.1. A node that is bound to another address does not listen there,
    // so a loopback result with this node's port is treated as this node.
    const mayBeSelf = port === this.port && host !== 'localhost' && !isLoopbackHost(this.#bindHost)
    return found.flatMap((ip) => (mayBeSelf && isLoopbackHost(ip) ? this.self : (this.book.internText(ip, port) ?? [])))
  }

  /** Destroys all connections and releases the port. */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    this.#tls?.files.close()
    for (const socket of this.#sockets) socket.destroy()
    await Promise.all([this.#udp?.close(), new Promise((resolve) => this.#server.close(resolve))])
  }

  #bindServer(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#server.on('error', reject) // later errors are failed accepts, which the dialer retries
      this.#server.listen({ host: this.#bindHost, port: this.port, exclusive: true }, resolve)
    })
  }

  #openTls(files: NonNullable<SocketSettings['tls']>, timeoutMs: number): TlsStreams {
    return new TlsStreams(files, timeoutMs, {
      onBadFiles: (warning) => this.#listener?.onWarning(warning),
      onRejected: (code, reason, peer) =>
        this.#listener?.onDrop({ code, message: `rejected a TLS connection: ${reason}`, peer }),
    })
  }

  #openAlertmanager(): AlertmanagerTransport {
    return new AlertmanagerTransport({
      book: this.book,
      self: this.book.describe(this.self),
      dial: (to, onReady) => this.#dial(to, onReady),
      onPacket: (bytes, from) => this.#onDatagram(bytes, from),
      onStream: (socket) => this.#offer(socket),
      onBadFrame: ({ code, message }, peer) =>
        this.#listener?.onDrop({ code, message: `dropped a stream: ${message}`, peer }),
    })
  }

  #dial(to: PeerId, onReady: () => void): NetSocket {
    const { ip, port } = this.book.addressOf(to)
    const localAddress = sourceAddress(this.#bindHost, ip)
    const target = { host: this.book.hostOf(to), port, ...(localAddress !== undefined && { localAddress }) }
    const socket = detached(
      () => this.#tls?.connect(target, onReady) ?? connect({ ...target, allowHalfOpen: true }, onReady),
    )
    this.#track(socket)
    if (this.#closing !== undefined) socket.destroy()
    return socket
  }

  #onDatagram(bytes: Uint8Array, source: PeerId): void {
    if (this.#closing === undefined) this.#driver.handleDatagram(() => this.#listener?.onDatagram(bytes, source))
  }

  #onConnection(socket: NetSocket): void {
    if (socket.destroyed) return
    if (this.#tls !== undefined) this.#track(socket)
    if (this.#listener === undefined) this.#early.push(socket)
    else if (this.#alertmanager === undefined) this.#offer(socket)
    else this.#alertmanager.accept(socket)
  }

  #offer(raw: NetSocket): void {
    const ip = parseIp((raw.remoteAddress ?? '').split('%')[0] as string)
    const socket = new TcpSocket(raw)
    this.#driver.handleInput(
      () => {
        const listener = ip && this.#listener?.onSocket(socket, ip, raw.remotePort ?? 0)
        if (listener === undefined) raw.destroy()
        else socket.listen(listener, this.#driver)
      },
      () => raw.destroy(),
    )
  }

  #track(socket: NetSocket): void {
    this.#sockets.add(socket)
    socket.on('error', () => socket.destroy())
    socket.on('close', () => this.#sockets.delete(socket))
  }
}

/**
 * Returns the local address for an outbound TCP connection. Binding to it gives TCP the same source address as UDP.
 * Returns `undefined` if binding is unnecessary, or if `bindHost` cannot reach `target`.
 */
export function sourceAddress(bindHost: string, target: Uint8Array): string | undefined {
  const bound = parseIp(bindHost)
  if (bound === undefined || isUnspecified(bound) || bindHost === '127.0.0.1' || bindHost === '::1') return undefined
  return bound.length === target.length && isLoopback(bound) === isLoopback(target) ? bindHost : undefined
}

function internSelf(book: AddressBook, { bind, advertise }: SocketSettings, boundPort: number): PeerId {
  const shift = bind.port === 0 ? 0 : boundPort - bind.port
  const self = book.internText(advertise.host, advertise.port === 0 ? boundPort : advertise.port + shift)
  if (self === undefined) {
    throw new HearsayError('ERR_BAD_ADDRESS', `advertise "${advertise.host}" is not a numeric IP address`)
  }
  book.pin(self)
  return self
}
