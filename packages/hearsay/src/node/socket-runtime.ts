import { lookup } from 'node:dns/promises'
import { randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import { isNative, PacketCodec, type WireCipher, StreamCodec, WireError, type WireOptions } from '../codec/index.ts'
import { formatIp, parseIp } from '../base/ip.ts'
import { Rng } from '../base/rng.ts'
import { AddressBook } from '../core/address-book.ts'
import type { Channel, Env, PeerId, TimerId } from '../core/env.ts'
import type { LayerEvent, LagEvent, ConnectionEvent, UndeliverableEvent } from '../core/event.ts'
import type { Layer } from '../core/layer.ts'
import { type Message, PACKET, type Packet } from '../core/message.ts'
import type { TransportKind } from '../core/ports.ts'
import { BULK_TAGS } from '../core/tags.ts'
import type { HostPort } from './address.ts'
import type { Transport } from './api.ts'
import { bindError, errorCode } from './bind-error.ts'
import { WriteBatcher } from './write-batcher.ts'
import { DropLog } from './drop-log.ts'
import { HearsayError } from './errors.ts'
import { LayerEventQueue } from './layer-event-queue.ts'
import { MessageCounts } from './message-counts.ts'
import { PacketConnectionPool } from './packet-connection-pool.ts'
import type { Outgoing } from './group-into-packets.ts'
import type { Runtime, RuntimeListener, Traffic } from './runtime.ts'
import { StreamExchanges, type StreamListener } from './stream-exchanges.ts'
import type { TlsFiles } from './tls/credentials.ts'
import type { PacketSocket } from './tls/stream-transport.ts'
import { openTransports, type SocketTransports } from './tls/open-transports.ts'
import { UdpSocket } from './udp-socket.ts'
import { MAX_DELAY_MS, TimerDriver } from './timer-driver.ts'

/** Options for {@link SocketRuntime.open}. */
export interface SocketRuntimeOptions {
  /** The address to listen on. Port 0 picks a free port. */
  readonly bind: HostPort
  /** The address announced to other members. Port 0 means the bound port. */
  readonly advertise: HostPort
  readonly cipher?: WireCipher | undefined
  readonly label?: string | undefined
  readonly dialect: 'serf' | 'memberlist'
  readonly compress: boolean
  readonly streamTimeoutMs: number
  readonly transport: Transport
  readonly tls?: TlsFiles | undefined
  /** @internal Lets tests partition the network. */
  readonly packetFilter?: PacketFilter | undefined
}

/**
 * @internal Returns whether to allow an incoming packet, or an outgoing packet or stream, for a `host:port` address.
 */
export type PacketFilter = (address: string, direction: 'in' | 'out', transport: TransportKind) => boolean

/** With port 0, the OS picks a free UDP port. The same TCP port may be taken, so binding is retried. */
const BIND_TRIES = 16

/** Runs a node on real sockets, with UDP and TCP on one port and a single OS timer for the protocol stack. */
export class SocketRuntime implements Runtime, Env, StreamListener {
  readonly book: AddressBook
  readonly self: PeerId
  readonly packetBudget: number
  /** Undefined when all packets use persistent connections. */
  readonly #udp: PacketSocket | undefined
  readonly #wires: SocketTransports
  readonly #connections: PacketConnectionPool
  readonly #streams: StreamExchanges
  readonly #packets: PacketCodec
  readonly #driver: TimerDriver
  readonly #drops: DropLog
  readonly #packetFilter: PacketFilter | undefined
  readonly #streamTimeoutMs: number
  readonly #rng = new Rng(randomBytes(6).readUIntBE(0, 6))
  readonly #events = new LayerEventQueue()
  readonly #peerCiphers = new Map<PeerId, WireCipher>()
  readonly #batcher = new WriteBatcher((message) => this.#packets.encodeView(message))
  readonly #sent = new MessageCounts()
  readonly #received = new MessageCounts()
  #stack: Layer | undefined
  #listener: RuntimeListener | undefined
  #isClosed = false
  #packetsSent = 0
  #packetsReceived = 0
  #bytesSent = 0
  #bytesReceived = 0
  #connectionPacketsSent = 0
  #connectionPacketsReceived = 0
  #lastSent: Outgoing | undefined
  #inputTime: number | undefined
  /** The peer whose packet, received over a connection, is being handled. Responses to it use that connection. */
  #replyPeer: PeerId | undefined

  private constructor(options: SocketRuntimeOptions, book: AddressBook, udp: UdpSocket | undefined, port: number) {
    const wire: WireOptions = {
      book,
      bindPort: () => port,
      dialect: options.dialect,
      compress: options.compress,
      ...(options.label === undefined ? {} : { label: options.label }),
      ...(options.cipher === undefined ? {} : { cipher: options.cipher }),
    }
    this.book = book
    this.#packetFilter = options.packetFilter
    this.#streamTimeoutMs = options.streamTimeoutMs
    this.self = internSelf(book, options.advertise, port)
    const timeoutMs = options.streamTimeoutMs
    this.#wires = openTransports({
      ...{ book, timeoutMs, transport: options.transport, tls: options.tls },
      self: () => book.describe(this.self),
      onBadFrame: (error, host) => this.onBadStream(error, host),
      onBadFiles: ({ code, message }) =>
        this.#listener?.onWarning({ code, message: `${message}; keeping the previous certificate` }),
      onRejected: (reason, host) =>
        this.#drops.drop('ERR_BAD_CERTIFICATE', `rejected a TLS connection: ${reason}`, host),
    })
    this.#udp = udp ?? this.#wires.packets
    this.#packets = new PacketCodec(wire)
    this.packetBudget = this.#packets.packetBudget
    this.#streams = new StreamExchanges({
      book,
      codec: new StreamCodec(wire),
      timeoutMs,
      transport: this.#wires.streams,
      listener: this,
    })
    this.#connections = new PacketConnectionPool({
      book,
      self: this.self,
      timeoutMs,
      transport: this.#wires.streams,
      onPacket: (bytes, from, trust) => this.#onConnectionPacket(bytes, from, trust),
      pack: (outgoing, to) => this.#pack(outgoing, to),
      onUnsupported: (to, message) => this.#onConnectionUnsupported(to, message),
      onFailed: (to, message, reason, refused) => this.onUndeliverable(to, message, reason, refused),
      onMalformed: (reason, ip) =>
        this.#drops.drop('ERR_BAD_CONNECTION', `closed a connection: ${reason}`, formatIp(ip)),
      onFallback: (peer, isOpen) => this.#onFallback(peer, isOpen),
    })
    this.#driver = new TimerDriver({
      onTimer: (kind, key) => this.#stack?.onTimer(kind, key),
      onLag: (ms) => this.#stack?.onEvent({ type: 'lag', ms } as LagEvent),
      afterTimers: () => this.#flushEvents(),
    })
    this.#drops = new DropLog((warning) => this.#listener?.onWarning(warning))
  }

  /**
   * Binds the UDP and TCP sockets.
   *
   * @throws {HearsayError} `ERR_PORT_IN_USE` or `ERR_BAD_ADDRESS`.
   */
  static async open(options: SocketRuntimeOptions): Promise<SocketRuntime> {
    for (let tries = options.bind.port === 0 ? BIND_TRIES : 1; ; tries--) {
      const book = new AddressBook()
      const udp = new UdpSocket(book, options.bind.host.includes(':'))
      try {
        const port = await udp.bind(options.bind.host, options.bind.port)
        const hasUdp = options.transport === 'udp+tcp'
        if (!hasUdp) await udp.close() // it was only needed to pick the port
        const runtime = new SocketRuntime(options, book, hasUdp ? udp : undefined, port)
        await runtime.#listen(options.bind.host, port)
        return runtime
      } catch (error) {
        await udp.close().catch(() => {})
        if (tries <= 1 || errorCode(error) !== 'EADDRINUSE') throw bindError(error, options.bind)
      }
    }
  }

  async #listen(host: string, port: number): Promise<void> {
    try {
      await this.#streams.listen(host, port)
    } catch (error) {
      this.#connections.close() // stops its timer
      this.#wires.tls?.close()
      throw error
    }
  }

  get env(): Env {
    return this
  }

  start(stack: Layer, listener: RuntimeListener): void {
    this.#stack = stack
    this.#listener = listener
    this.book.pin(this.self)
    this.#udp?.onPacket((bytes, from) => this.#onDatagram(bytes, from))
    this.run(() => stack.start())
  }

  run<T>(action: () => T): T {
    const result = this.#withFixedTime(action)
    this.#flushEvents()
    return result
  }

  wallClock(): number {
    return Date.now()
  }

  schedule(delayMs: number, action: () => void): () => void {
    const timer = setTimeout(action, Math.min(MAX_DELAY_MS, delayMs))
    return () => clearTimeout(timer)
  }

  async resolve(host: string, port: number): Promise<readonly PeerId[]> {
    const numeric = parseIp(host)
    if (numeric !== undefined) return [this.book.intern(numeric, port)]
    const found = await lookup(host, { all: true })
    const peers = found.map(({ address }) => this.book.internText(address, port))
    return peers.filter((peer) => peer !== undefined)
  }

  traffic(): Traffic {
    return {
      packetsSent: this.#packetsSent,
      packetsReceived: this.#packetsReceived,
      bytesSent: this.#bytesSent + this.#streams.bytesSent,
      bytesReceived: this.#bytesReceived + this.#streams.bytesReceived,
      streamsOpened: this.#streams.opened,
      streamsAccepted: this.#streams.accepted,
      streamsRejected: this.#streams.refused + this.#connections.refused,
      connectionPacketsSent: this.#connectionPacketsSent,
      connectionPacketsReceived: this.#connectionPacketsReceived,
      dropped: this.#drops.counts,
      eventLoopLagMs: this.#driver.lagMs,
      ...(this.#wires.tls && { certificateExpiresAt: this.#wires.tls.expiresAt }),
      messagesSent: this.#sent.totals,
      messagesReceived: this.#received.totals,
      exchanges: this.#streams.exchanges,
    }
  }

  drained(to?: PeerId): Promise<void> {
    return to === undefined ? this.#connections.drained() : this.#connections.drainedTo(to)
  }

  setPeerCipher(peer: PeerId, cipher: WireCipher | undefined): void {
    if (cipher === undefined) this.#peerCiphers.delete(peer)
    else this.#peerCiphers.set(peer, cipher)
  }

  trackExternal<T>(work: Promise<T>): Promise<T> {
    return work
  }

  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#driver.close()
    this.#connections.close()
    this.#wires.tls?.close()
    await Promise.all([this.#udp?.close(), this.#streams.close()])
  }

  // Env implementation

  /**
   * Returns a constant time while an input is being handled. This saves a clock read per message, and keeps a slow
   * handler from seeing time that is later discounted as a pause.
   */
  now(): number {
    return this.#inputTime ?? this.#driver.now()
  }

  random(): number {
    return this.#rng.next()
  }

  sizeOf(message: Message): number {
    return this.#packets.sizeOf(message)
  }

  send(to: PeerId, message: Message, channel: Channel): void {
    if (this.#isClosed) return
    const usesConnection = channel === 'connection' || this.#needsConnection(to, message)
    this.#sent.add(message, channel === 'datagram' && usesConnection ? 'connection' : channel)
    if (channel === 'stream') this.#sendStream(to, message)
    else if (usesConnection) this.#sendOverConnection(to, message)
    else if (this.#isAllowed(to, 'out', 'datagram')) {
      const bytes = this.#packets.encode(message, this.#peerCiphers.get(to))
      this.#packetsSent++
      this.#bytesSent += bytes.length
      this.#udp?.send(bytes, to)
    }
  }

  /** SWIM picks the channel for its own packets, because some of them test whether UDP works. */
  #needsConnection(to: PeerId, message: Message): boolean {
    if (this.#udp === undefined || to === this.#replyPeer) return true
    return isNative(message) && this.#listener?.channelTo(to) === 'connection'
  }

  setTimer(delayMs: number, kind: number, key: number): TimerId {
    return this.#driver.setTimer(delayMs, kind, key)
  }

  clearTimer(timer: TimerId): void {
    this.#driver.clearTimer(timer)
  }

  emit(event: LayerEvent): void {
    this.#events.add(event)
  }

  // StreamListener implementation

  onStreamMessage(from: PeerId, message: Message): void {
    this.#driver.onInput()
    this.#received.add(message, 'stream')
    this.run(() => this.#stack?.onMessage(from, message))
  }

  onUndeliverable(to: PeerId, message: Message, reason: string, refused: boolean): void {
    this.#reportUndeliverable({ to, message, reason, refused })
  }

  onBadStream(error: WireError, host: string): void {
    this.#drops.drop(error.code, `dropped a stream: ${error.message}`, host)
  }

  onPersistentConnection(socket: Socket, ip: Uint8Array, first: Uint8Array): void {
    this.#connections.accept(socket, ip, first)
  }

  #reportUndeliverable(details: Omit<UndeliverableEvent, 'type'>): void {
    if (this.#isClosed) return
    const event: UndeliverableEvent = { type: 'undeliverable', ...details }
    this.run(() => this.#stack?.onEvent(event))
  }

  #sendStream(to: PeerId, message: Message): void {
    if (this.#isAllowed(to, 'out', 'stream')) this.#streams.send(to, message)
    else this.#loseStream(to, message)
  }

  #sendOverConnection(to: PeerId, message: Message): void {
    if (!this.#isAllowed(to, 'out', 'stream')) return this.#loseStream(to, message)
    if (message.tag === BULK_TAGS.part)
      return this.#sendLarge(to, this.#packets.encode(message, this.#peerCiphers.get(to)))
    if (this.#lastSent?.message !== message) this.#lastSent = { message, bytes: this.#packets.sizeOf(message) }
    this.#connections.send(to, this.#lastSent) // a message sent to many peers is measured once
  }

  #sendLarge(to: PeerId, packet: Uint8Array): void {
    this.#countConnectionTraffic(1, packet.length)
    this.#connections.sendLarge(to, packet)
  }

  #pack(outgoing: readonly Outgoing[], to: PeerId | undefined): Uint8Array {
    const cipher = to === undefined ? undefined : this.#peerCiphers.get(to)
    const batcher =
      cipher === undefined ? this.#batcher : new WriteBatcher((packet) => this.#packets.encodeView(packet, cipher))
    const { bytes, packets } = batcher.of(outgoing)
    this.#countConnectionTraffic(packets, bytes.length)
    return bytes
  }

  #countConnectionTraffic(packets: number, bytes: number): void {
    this.#packetsSent += packets
    this.#connectionPacketsSent += packets
    this.#bytesSent += bytes
  }

  #onConnectionUnsupported(to: PeerId, message: Message): void {
    if (this.#isClosed) return
    if (this.#udp === undefined) {
      const advice =
        'it rejected the connection or does not run hearsay, which transport "tcp" requires of every member'
      this.#drops.drop('ERR_NO_CONNECTION', `dropped packets to a peer: ${advice}`, this.book.hostOf(to))
    }
    this.#reportUndeliverable({
      to,
      message,
      reason: 'the peer does not support persistent connections',
      refused: false,
      connectionsUnsupported: true,
    })
  }

  #onConnectionPacket(bytes: Uint8Array, from: PeerId, trust: (isForDatagrams: boolean) => void): void {
    if (this.#isClosed || !this.#isAllowed(from, 'in', 'stream')) return
    this.#driver.onInput()
    this.#connectionPacketsReceived++
    this.#replyPeer = from
    this.#onPacket(bytes, from, (message) => trust(isForDatagrams(message)))
    this.#replyPeer = undefined
  }

  #onFallback(peer: PeerId, isOpen: boolean): void {
    this.#stack?.onEvent({ type: 'connection', peer, isOpen } as ConnectionEvent)
  }

  #onDatagram(bytes: Uint8Array, from: PeerId): void {
    if (this.#isClosed || !this.#isAllowed(from, 'in', 'datagram')) return
    this.#driver.onDatagram()
    this.#onPacket(bytes, from)
  }

  #onPacket(bytes: Uint8Array, from: PeerId, onRead?: (message: Message) => void): void {
    this.#packetsReceived++
    this.#bytesReceived += bytes.length
    let message: Message
    try {
      message = this.#packets.decode(bytes)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      this.#drops.drop(error.code, `dropped a packet: ${error.message}`, this.book.hostOf(from))
      return
    }
    onRead?.(message)
    this.#received.add(message, onRead === undefined ? 'datagram' : 'connection')
    const { partError } = this.#packets
    if (partError !== undefined) this.#onBadPart(partError, from)
    this.run(() => this.#stack?.onMessage(from, message))
  }

  #withFixedTime<T>(action: () => T): T {
    const outer = this.#inputTime
    this.#inputTime ??= this.#driver.now()
    try {
      return action()
    } finally {
      this.#inputTime = outer
    }
  }

  #onBadPart(error: WireError, from: PeerId): void {
    this.#drops.drop(error.code, `dropped part of a packet: ${error.message}`, this.book.hostOf(from))
  }

  #isAllowed(peer: PeerId, direction: 'in' | 'out', transport: TransportKind): boolean {
    return this.#packetFilter === undefined || this.#packetFilter(this.book.describe(peer), direction, transport)
  }

  /** Simulates dialing across a partition, which fails only after the timeout. */
  #loseStream(to: PeerId, message: Message): void {
    this.schedule(this.#streamTimeoutMs, () => {
      if (!this.#isClosed) this.onUndeliverable(to, message, 'the network is partitioned', false)
    })
  }

  #flushEvents(): void {
    this.#events.flush((event) => this.#listener?.onEvent(event))
  }
}

/** Returns whether a message used a connection only as a fallback for UDP. hearsay-native messages do not count. */
function isForDatagrams(message: Message): boolean {
  const first = message.tag === PACKET ? (message as Packet).parts[0] : message
  return first !== undefined && !isNative(first)
}

function internSelf(book: AddressBook, advertise: HostPort, boundPort: number): PeerId {
  const self = book.internText(advertise.host, advertise.port === 0 ? boundPort : advertise.port)
  if (self === undefined) {
    throw new HearsayError('ERR_BAD_ADDRESS', `advertise "${advertise.host}" is not a numeric IP address`)
  }
  return self
}
