import { lookup } from 'node:dns/promises'
import { randomBytes } from 'node:crypto'
import type { Socket } from 'node:net'
import { isNative, PacketCodec, type Sealer, StreamCodec, WireError, type WireOptions } from '../codec/index.ts'
import { formatIp, parseIp } from '../base/ip.ts'
import { Rng } from '../base/rng.ts'
import { AddressBook } from '../core/address-book.ts'
import type { Channel, Env, PeerId, TimerId } from '../core/env.ts'
import type { Event, LagEvent, LinkEvent, UndeliverableEvent } from '../core/event.ts'
import type { Layer } from '../core/layer.ts'
import { type Message, PACKET, type Packet } from '../core/message.ts'
import type { Plane } from '../core/ports.ts'
import { BULK_TAGS } from '../core/tags.ts'
import type { HostPort } from './address.ts'
import type { Transport } from './api.ts'
import { bindError, codeOf } from './bind-error.ts'
import { Bursts } from './bursts.ts'
import { DropLog } from './drop-log.ts'
import { HearsayError } from './errors.ts'
import { FactQueue } from './fact-queue.ts'
import { MessageCounts } from './message-counts.ts'
import { PacketLinks } from './packet-links.ts'
import type { Outgoing } from './share-packets.ts'
import type { Runtime, RuntimeListener, Traffic } from './runtime.ts'
import { StreamExchanges, type StreamListener } from './stream-exchanges.ts'
import type { TlsFiles } from './tls/credentials.ts'
import type { PacketSocket } from './tls/stream-transport.ts'
import { openWires, type Wires } from './tls/wires.ts'
import { UdpSocket } from './udp-socket.ts'
import { LONGEST_DELAY_MS, TimerDriver } from './timer-driver.ts'

/** What a real runtime needs to know. */
export interface SocketRuntimeOptions {
  /** Where to listen; port 0 takes a free one. */
  readonly bind: HostPort
  /** What others are told; its port 0 means the bound one. */
  readonly advertise: HostPort
  readonly sealer?: Sealer | undefined
  readonly label?: string | undefined
  readonly dialect: 'serf' | 'memberlist'
  readonly compress: boolean
  readonly streamTimeoutMs: number
  readonly transport: Transport
  readonly tls?: TlsFiles | undefined
  /** @internal for tests that cut a network in two: whether a packet passes now */
  readonly gate?: Gate | undefined
}

/** @internal asked for each packet from, and each packet or stream to, "host:port" */
export type Gate = (address: string, direction: 'in' | 'out', plane: Plane) => boolean

/** With port 0 the system picks a free datagram port; that the same stream port is free too may take a few tries. */
const BIND_TRIES = 16

/** A node's life on real sockets: UDP and TCP on one port, one timer of the operating system. */
export class SocketRuntime implements Runtime, Env, StreamListener {
  readonly book: AddressBook
  readonly self: PeerId
  readonly packetBudget: number
  /** None where everything goes over links. */
  readonly #udp: PacketSocket | undefined
  readonly #wires: Wires
  readonly #links: PacketLinks
  readonly #streams: StreamExchanges
  readonly #packets: PacketCodec
  readonly #driver: TimerDriver
  readonly #drops: DropLog
  readonly #gate: Gate | undefined
  readonly #streamTimeoutMs: number
  readonly #rng = new Rng(randomBytes(6).readUIntBE(0, 6))
  readonly #facts = new FactQueue()
  readonly #sealers = new Map<PeerId, Sealer>()
  readonly #bursts = new Bursts((message) => this.#packets.encodeView(message))
  readonly #sent = new MessageCounts()
  readonly #received = new MessageCounts()
  #stack: Layer | undefined
  #listener: RuntimeListener | undefined
  #isClosed = false
  #packetsSent = 0
  #packetsReceived = 0
  #bytesSent = 0
  #bytesReceived = 0
  #linkPacketsSent = 0
  #linkPacketsReceived = 0
  #lastSent: Outgoing | undefined
  #moment: number | undefined
  /** Whose packet, come over a link, is being handled: it is answered over the link. */
  #answering: PeerId | undefined

  private constructor(options: SocketRuntimeOptions, book: AddressBook, udp: UdpSocket | undefined, port: number) {
    const wire: WireOptions = {
      book,
      bindPort: () => port,
      dialect: options.dialect,
      compress: options.compress,
      ...(options.label === undefined ? {} : { label: options.label }),
      ...(options.sealer === undefined ? {} : { sealer: options.sealer }),
    }
    this.book = book
    this.#gate = options.gate
    this.#streamTimeoutMs = options.streamTimeoutMs
    this.self = internSelf(book, options.advertise, port)
    const timeoutMs = options.streamTimeoutMs
    this.#wires = openWires({
      ...{ book, timeoutMs, transport: options.transport, tls: options.tls },
      self: () => book.describe(this.self),
      onBadUnit: (error, host) => this.onBadStream(error, host),
      onBadFiles: ({ code, message }) => this.#listener?.onWarning({ code, message: `${message}; the old one stays` }),
      onRefused: (reason, host) => this.#drops.drop('ERR_BAD_CERTIFICATE', `a stream was refused: ${reason}`, host),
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
    this.#links = new PacketLinks({
      book,
      self: this.self,
      timeoutMs,
      transport: this.#wires.streams,
      onPacket: (bytes, from, trust) => this.#onLinkPacket(bytes, from, trust),
      pack: (outgoing, to) => this.#pack(outgoing, to),
      onRefused: (to, message) => this.#onNoLink(to, message),
      onFailed: (to, message, reason, refused) => this.onUndeliverable(to, message, reason, refused),
      onBadLink: (reason, ip) => this.#drops.drop('ERR_BAD_LINK', `a link was closed: ${reason}`, formatIp(ip)),
      onLink: (peer, isOpen) => this.#onPeersLink(peer, isOpen),
    })
    this.#driver = new TimerDriver({
      onTimer: (kind, key) => this.#stack?.onTimer(kind, key),
      onLag: (ms) => this.#stack?.onEvent({ type: 'lag', ms } as LagEvent),
      afterTimers: () => this.#tellFacts(),
    })
    this.#drops = new DropLog((warning) => this.#listener?.onWarning(warning))
  }

  /**
   * Binds both sockets.
   * @throws HearsayError ERR_PORT_IN_USE, ERR_BAD_ADDRESS
   */
  static async open(options: SocketRuntimeOptions): Promise<SocketRuntime> {
    for (let tries = options.bind.port === 0 ? BIND_TRIES : 1; ; tries--) {
      const book = new AddressBook()
      const udp = new UdpSocket(book, options.bind.host.includes(':'))
      try {
        const port = await udp.bind(options.bind.host, options.bind.port)
        const hasUdp = options.transport === 'udp+tcp'
        if (!hasUdp) await udp.close() // it has found the port
        const runtime = new SocketRuntime(options, book, hasUdp ? udp : undefined, port)
        await runtime.#listen(options.bind.host, port)
        return runtime
      } catch (error) {
        await udp.close().catch(() => {})
        if (tries <= 1 || codeOf(error) !== 'EADDRINUSE') throw bindError(error, options.bind)
      }
    }
  }

  async #listen(host: string, port: number): Promise<void> {
    try {
      await this.#streams.listen(host, port)
    } catch (error) {
      this.#links.close() // its timer would run on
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
    const result = this.#inOneMoment(action)
    this.#tellFacts()
    return result
  }

  wallClock(): number {
    return Date.now()
  }

  later(delayMs: number, action: () => void): () => void {
    const timer = setTimeout(action, Math.min(LONGEST_DELAY_MS, delayMs))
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
      streamsRefused: this.#streams.refused + this.#links.refused,
      linkPacketsSent: this.#linkPacketsSent,
      linkPacketsReceived: this.#linkPacketsReceived,
      dropped: this.#drops.counts,
      eventLoopLagMs: this.#driver.lagMs,
      ...(this.#wires.tls && { certificateExpiresAt: this.#wires.tls.expiresAt }),
      messagesSent: this.#sent.totals,
      messagesReceived: this.#received.totals,
      exchanges: this.#streams.exchanges,
    }
  }

  drained(to?: PeerId): Promise<void> {
    return to === undefined ? this.#links.drained() : this.#links.drainedTo(to)
  }

  sealFor(peer: PeerId, sealer: Sealer | undefined): void {
    if (sealer === undefined) this.#sealers.delete(peer)
    else this.#sealers.set(peer, sealer)
  }

  outside<T>(work: Promise<T>): Promise<T> {
    return work
  }

  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#driver.close()
    this.#links.close()
    this.#wires.tls?.close()
    await Promise.all([this.#udp?.close(), this.#streams.close()])
  }

  // Env, for the stack

  /**
   * While an input is handled time stands still: a clock is asked once for its many messages, and a handler that takes long
   * is told no time that is found to be a pause afterwards.
   */
  now(): number {
    return this.#moment ?? this.#driver.now()
  }

  random(): number {
    return this.#rng.next()
  }

  sizeOf(message: Message): number {
    return this.#packets.sizeOf(message)
  }

  send(to: PeerId, message: Message, channel: Channel): void {
    if (this.#isClosed) return
    const isLinked = channel === 'link' || this.#needsLink(to, message)
    this.#sent.add(message, channel === 'datagram' && isLinked ? 'link' : channel)
    if (channel === 'stream') this.#sendStream(to, message)
    else if (isLinked) this.#sendOverLink(to, message)
    else if (this.#passes(to, 'out', 'datagram')) {
      const bytes = this.#packets.encode(message, this.#sealers.get(to))
      this.#packetsSent++
      this.#bytesSent += bytes.length
      this.#udp?.send(bytes, to)
    }
  }

  /** SWIM sees for itself which way its packets take: some are to find out whether datagrams get through. */
  #needsLink(to: PeerId, message: Message): boolean {
    if (this.#udp === undefined || to === this.#answering) return true
    return isNative(message) && this.#listener?.channelTo(to) === 'link'
  }

  setTimer(delayMs: number, kind: number, key: number): TimerId {
    return this.#driver.setTimer(delayMs, kind, key)
  }

  clearTimer(timer: TimerId): void {
    this.#driver.clearTimer(timer)
  }

  emit(event: Event): void {
    this.#facts.add(event)
  }

  // StreamListener

  onStreamMessage(from: PeerId, message: Message): void {
    this.#driver.onInput()
    this.#received.add(message, 'stream')
    this.run(() => this.#stack?.onMessage(from, message))
  }

  onUndeliverable(to: PeerId, message: Message, reason: string, refused: boolean): void {
    this.#tellUndeliverable({ to, message, reason, refused })
  }

  onBadStream(error: WireError, host: string): void {
    this.#drops.drop(error.code, `a stream was dropped: ${error.message}`, host)
  }

  onLink(socket: Socket, ip: Uint8Array, first: Uint8Array): void {
    this.#links.accept(socket, ip, first)
  }

  #tellUndeliverable(facts: Omit<UndeliverableEvent, 'type'>): void {
    if (this.#isClosed) return
    const event: UndeliverableEvent = { type: 'undeliverable', ...facts }
    this.run(() => this.#stack?.onEvent(event))
  }

  #sendStream(to: PeerId, message: Message): void {
    if (this.#passes(to, 'out', 'stream')) this.#streams.send(to, message)
    else this.#loseStream(to, message)
  }

  #sendOverLink(to: PeerId, message: Message): void {
    if (!this.#passes(to, 'out', 'stream')) return this.#loseStream(to, message)
    if (message.tag === BULK_TAGS.part) return this.#sendLarge(to, this.#packets.encode(message, this.#sealers.get(to)))
    if (this.#lastSent?.message !== message) this.#lastSent = { message, bytes: this.#packets.sizeOf(message) }
    this.#links.send(to, this.#lastSent) // one to many is measured once
  }

  #sendLarge(to: PeerId, packet: Uint8Array): void {
    this.#countLinked(1, packet.length)
    this.#links.sendLarge(to, packet)
  }

  #pack(outgoing: readonly Outgoing[], to: PeerId | undefined): Uint8Array {
    const sealer = to === undefined ? undefined : this.#sealers.get(to)
    const bursts =
      sealer === undefined ? this.#bursts : new Bursts((packet) => this.#packets.encodeView(packet, sealer))
    const { bytes, packets } = bursts.of(outgoing)
    this.#countLinked(packets, bytes.length)
    return bytes
  }

  #countLinked(packets: number, bytes: number): void {
    this.#packetsSent += packets
    this.#linkPacketsSent += packets
    this.#bytesSent += bytes
  }

  #onNoLink(to: PeerId, message: Message): void {
    if (this.#isClosed) return
    if (this.#udp === undefined) {
      const advice = 'it does not run hearsay, or refused: with transport "tcp" every member must'
      this.#drops.drop('ERR_NO_LINK', `packets to it were dropped: ${advice}`, this.book.hostOf(to))
    }
    this.#tellUndeliverable({ to, message, reason: 'the peer knows no links', refused: false, knowsNoLinks: true })
  }

  #onLinkPacket(bytes: Uint8Array, from: PeerId, trust: (isForDatagrams: boolean) => void): void {
    if (this.#isClosed || !this.#passes(from, 'in', 'stream')) return
    this.#driver.onInput()
    this.#linkPacketsReceived++
    this.#answering = from
    this.#onPacket(bytes, from, (message) => trust(isForDatagrams(message)))
    this.#answering = undefined
  }

  #onPeersLink(peer: PeerId, isOpen: boolean): void {
    this.#stack?.onEvent({ type: 'link', peer, isOpen } as LinkEvent)
  }

  #onDatagram(bytes: Uint8Array, from: PeerId): void {
    if (this.#isClosed || !this.#passes(from, 'in', 'datagram')) return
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
      this.#drops.drop(error.code, `a packet was dropped: ${error.message}`, this.book.hostOf(from))
      return
    }
    onRead?.(message)
    this.#received.add(message, onRead === undefined ? 'datagram' : 'link')
    const { partError } = this.#packets
    if (partError !== undefined) this.#onBadPart(partError, from)
    this.run(() => this.#stack?.onMessage(from, message))
  }

  #inOneMoment<T>(action: () => T): T {
    const outer = this.#moment
    this.#moment ??= this.#driver.now()
    try {
      return action()
    } finally {
      this.#moment = outer
    }
  }

  #onBadPart(error: WireError, from: PeerId): void {
    this.#drops.drop(error.code, `a part of a packet was dropped: ${error.message}`, this.book.hostOf(from))
  }

  #passes(peer: PeerId, direction: 'in' | 'out', plane: Plane): boolean {
    return this.#gate === undefined || this.#gate(this.book.describe(peer), direction, plane)
  }

  /** Whoever dials across a cut hears nothing until the time-out. */
  #loseStream(to: PeerId, message: Message): void {
    this.later(this.#streamTimeoutMs, () => {
      if (!this.#isClosed) this.onUndeliverable(to, message, 'the network is cut', false)
    })
  }

  #tellFacts(): void {
    this.#facts.tell((fact) => this.#listener?.onEvent(fact))
  }
}

/** Whether it went over a link only because datagrams do not get through: hearsay's own messages always do. */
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
