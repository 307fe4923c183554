import type { Socket } from 'node:net'
import type { AddressBook } from '../core/address-book.ts'
import type { PeerId } from '../core/env.ts'
import type { Message } from '../core/message.ts'
import { type PacketConnectionListener, PacketConnection } from './packet-connection.ts'
import type { Outgoing } from './group-into-packets.ts'
import type { StreamTransport } from './tls/stream-transport.ts'

/** The limit on inbound persistent connections, and therefore on the size of a cluster without UDP. */
export const MAX_INBOUND_CONNECTIONS = 1024
/**
 * The limit on packets queued while a connection is being dialed. Further packets are dropped, as datagrams would be.
 */
const MAX_QUEUED = 256
/** Publishers wait while more than this is buffered for one peer. */
const HIGH_WATER_BYTES = 256 * 1024
/** Large packets wait while more than this is buffered ahead of them. */
const LOW_WATER_BYTES = 65_536
/** The default of {@link ConnectionPoolOptions.idleMs}. */
const IDLE_MS = 60_000
/** How long to wait before redialing a peer that does not support persistent connections. */
const UNSUPPORTED_RETRY_MS = 60_000

/** Settings and callbacks of a {@link PacketConnectionPool}. */
export interface ConnectionPoolOptions {
  readonly book: AddressBook
  /** This node's advertised address. */
  readonly self: PeerId
  readonly timeoutMs: number
  /** The dialer closes a connection after this many milliseconds without traffic. Default: 60000. */
  readonly idleMs?: number
  readonly transport: StreamTransport
  /**
   * Handles a received packet.
   *
   * @param trust - Call it once the packet has been decoded; only then is the connection used to reach that peer. Pass
   *   true if the packet would normally be a datagram: the peer then wants its datagrams over this connection too.
   */
  onPacket(bytes: Uint8Array, from: PeerId, trust: (isForDatagrams: boolean) => void): void
  /** Encodes queued messages for a peer into one write. */
  pack(outgoing: readonly Outgoing[], to: PeerId | undefined): Uint8Array
  /** The peer is reachable but does not support persistent connections. */
  onUnsupported(to: PeerId, message: Message): void
  /**
   * Dialing the peer failed.
   *
   * @param refused - Whether the connection was refused (`ECONNREFUSED`).
   */
  onFailed(to: PeerId, message: Message, reason: string, refused: boolean): void
  /** An inbound connection sent malformed or truncated input. */
  onMalformed(reason: string, ip: Uint8Array): void
  /** A peer started using its own connection in place of datagrams, or that connection closed. */
  onFallback(peer: PeerId, isOpen: boolean): void
}

/** An outbound connection whose handshake is not complete. */
interface PendingDial {
  readonly queue: Outgoing[]
  readonly timeout: NodeJS.Timeout
  /** Whether the TCP connection has been established. */
  isConnected: boolean
}

/** An inbound connection that has not delivered a valid packet yet. */
interface UnverifiedConnection {
  readonly ip: Uint8Array
  readonly timeout: NodeJS.Timeout
}

/** A node's persistent TCP connections, by peer. */
export class PacketConnectionPool {
  readonly #options: ConnectionPoolOptions
  readonly #ready = new Map<PeerId, PacketConnection>()
  readonly #dialing = new Map<PeerId, PendingDial>()
  readonly #unsupportedAt = new Map<PeerId, number>()
  readonly #peers = new Map<PacketConnection, PeerId>()
  readonly #accepted = new Set<PacketConnection>()
  readonly #unverified = new Map<PacketConnection, UnverifiedConnection>()
  /** Inbound connections that have delivered a valid packet. */
  readonly #trusted = new Set<PacketConnection>()
  /** Trusted connections that the peer uses in place of datagrams. */
  readonly #fallbacks = new Set<PacketConnection>()
  /** Connections that were above the high-water mark at their last send. */
  readonly #congested = new Set<PacketConnection>()
  readonly #idleMs: number
  readonly #sweep: NodeJS.Timeout
  #isClosed = false
  /** Shared by all connections, to save memory. */
  readonly #listener: PacketConnectionListener = {
    onHello: (connection, port) => this.#onHello(connection, port),
    onPacket: (connection, bytes) => this.#onPacket(connection, bytes),
    pack: (connection, outgoing) => this.#options.pack(outgoing, this.#peers.get(connection)),
    onMalformed: (connection, reason) => this.#onMalformed(connection, reason),
    onClose: (connection) => this.#onClose(connection),
  }
  /** The number of inbound connections rejected at the limit. */
  refused = 0

  constructor(options: ConnectionPoolOptions) {
    this.#options = options
    this.#idleMs = options.idleMs ?? IDLE_MS
    this.#sweep = setInterval(() => this.#closeIdle(), this.#idleMs / 4).unref()
  }

  /** Sends a message to a peer, dialing it first if necessary. */
  send(to: PeerId, outgoing: Outgoing): void {
    const connection = this.#ready.get(to)
    if (connection !== undefined) {
      connection.send(outgoing)
      if (connection.bufferedBytes > HIGH_WATER_BYTES) this.#congested.add(connection)
      return
    }
    if (performance.now() - (this.#unsupportedAt.get(to) ?? Number.NEGATIVE_INFINITY) < UNSUPPORTED_RETRY_MS) {
      queueMicrotask(() => this.#options.onUnsupported(to, outgoing.message)) // the stack may be inside a handler
      return
    }
    const pending = this.#dialing.get(to) ?? this.#dial(to)
    if (pending.queue.length < MAX_QUEUED) pending.queue.push(outgoing)
  }

  /**
   * Sends a large packet that the peer requested. Without a connection it is dropped, and the peer requests it again.
   */
  sendLarge(to: PeerId, packet: Uint8Array): void {
    this.#ready.get(to)?.sendLarge(packet)
  }

  /** Takes over an inbound socket whose first byte is the connection marker. */
  accept(socket: Socket, ip: Uint8Array, first: Uint8Array): void {
    if (this.#isClosed || this.#accepted.size >= MAX_INBOUND_CONNECTIONS) {
      this.refused++
      socket.destroy()
      return
    }
    const connection = new PacketConnection(socket, false, this.#listener)
    this.#accepted.add(connection)
    // a real peer sends a packet promptly; silent connections must not use up the limit
    const timeout = setTimeout(() => connection.close(), this.#options.timeoutMs)
    this.#unverified.set(connection, { ip, timeout })
    connection.read(first)
  }

  /** Resolves once every connection that was above the high-water mark has drained. */
  async drained(): Promise<void> {
    for (const connection of this.#congested) {
      if (connection.bufferedBytes > HIGH_WATER_BYTES)
        await new Promise<void>((resolve) => connection.onceDrained(resolve))
      this.#congested.delete(connection)
    }
  }

  /** Resolves when at most the low-water mark is buffered for a peer. */
  async drainedTo(peer: PeerId): Promise<void> {
    const connection = this.#ready.get(peer)
    if (connection === undefined || connection.bufferedBytes <= LOW_WATER_BYTES) return
    await new Promise<void>((resolve) => connection.onceDrained(resolve))
  }

  close(): void {
    this.#isClosed = true
    clearInterval(this.#sweep)
    for (const connection of [...this.#accepted, ...this.#peers.keys()]) connection.close()
  }

  #dial(to: PeerId): PendingDial {
    const { book, self, timeoutMs, transport } = this.#options
    const socket = transport.connect(book.hostOf(to), book.addressOf(to).port, () => {
      pending.isConnected = true
      connection.sendHello(book.addressOf(self).port)
    })
    const connection = new PacketConnection(socket, true, this.#listener)
    const pending: PendingDial = {
      queue: [],
      timeout: setTimeout(() => connection.close(), timeoutMs),
      isConnected: false,
    }
    this.#dialing.set(to, pending)
    this.#assignPeer(connection, to)
    return pending
  }

  #onHello(connection: PacketConnection, port: number): void {
    const accepted = this.#unverified.get(connection)
    if (accepted === undefined) this.#onReady(connection, this.#peers.get(connection) as PeerId)
    else this.#assignPeer(connection, this.#options.book.intern(accepted.ip, port))
  }

  #onReady(connection: PacketConnection, to: PeerId): void {
    const waiting = this.#endDialing(to)?.queue ?? []
    const inbound = this.#yieldsTo(to) ? this.#findIn(this.#trusted, to) : undefined
    if (inbound === undefined) this.#ready.set(to, connection)
    for (const outgoing of waiting) (inbound ?? connection).send(outgoing)
    if (inbound !== undefined) connection.end()
  }

  #endDialing(to: PeerId): PendingDial | undefined {
    const pending = this.#dialing.get(to)
    clearTimeout(pending?.timeout)
    this.#dialing.delete(to)
    return pending
  }

  /**
   * Breaks the tie when two nodes dial each other at once: the node with the greater address uses the other's
   * connection.
   */
  #yieldsTo(peer: PeerId): boolean {
    const { book, self } = this.#options
    return book.describe(self) > book.describe(peer)
  }

  /** A peer that accepts the TCP connection but sends no hello does not support persistent connections. */
  #failDial(to: PeerId, { queue, isConnected }: PendingDial, error: NodeJS.ErrnoException | null): void {
    if (isConnected) this.#unsupportedAt.set(to, performance.now())
    const reason = error?.message ?? `no connection within ${this.#options.timeoutMs} ms`
    for (const { message } of queue) {
      if (isConnected) this.#options.onUnsupported(to, message)
      else this.#options.onFailed(to, message, reason, error?.code === 'ECONNREFUSED')
    }
  }

  /** Outbound connections are not reported here, because a bad hello only means that the peer lacks support. */
  #onMalformed(connection: PacketConnection, reason: string): void {
    if (connection.isOutbound) return
    const peer = this.#peers.get(connection)
    const ip = peer === undefined ? this.#unverified.get(connection)?.ip : this.#options.book.addressOf(peer).ip
    if (ip !== undefined) this.#options.onMalformed(reason, ip)
  }

  #onPacket(connection: PacketConnection, bytes: Uint8Array): void {
    const peer = this.#peers.get(connection)
    if (peer === undefined) return
    this.#options.onPacket(bytes, peer, (isForDatagrams) => {
      if (connection.isOutbound) return
      this.#trust(connection, peer)
      if (isForDatagrams) this.#useAsFallback(connection, peer)
    })
  }

  /** Starts using an inbound connection. The newest one wins, because an older one may be dead. */
  #trust(connection: PacketConnection, peer: PeerId): void {
    if (this.#trusted.has(connection)) return
    this.#trusted.add(connection)
    this.#clearUnverified(connection)
    const used = this.#ready.get(peer)
    if (used?.isOutbound === true && !this.#yieldsTo(peer)) return
    this.#ready.set(peer, connection)
    if (used?.isOutbound === true) used.end()
  }

  #clearUnverified(connection: PacketConnection): void {
    clearTimeout(this.#unverified.get(connection)?.timeout)
    this.#unverified.delete(connection)
  }

  #useAsFallback(connection: PacketConnection, peer: PeerId): void {
    if (this.#fallbacks.has(connection)) return
    const isFirst = this.#findIn(this.#fallbacks, peer) === undefined
    this.#fallbacks.add(connection)
    if (isFirst) this.#options.onFallback(peer, true)
  }

  #findIn(connections: ReadonlySet<PacketConnection>, peer: PeerId): PacketConnection | undefined {
    for (const connection of connections) if (this.#peers.get(connection) === peer) return connection
    return undefined
  }

  /** Pins the peer, because the address book reuses unpinned ids. */
  #assignPeer(connection: PacketConnection, peer: PeerId): void {
    this.#options.book.pin(peer)
    this.#peers.set(connection, peer)
  }

  #onClose(connection: PacketConnection): void {
    const peer = this.#peers.get(connection)
    this.#accepted.delete(connection)
    this.#clearUnverified(connection)
    this.#congested.delete(connection)
    if (peer === undefined) return
    const pending = connection.isOutbound && !connection.isReady ? this.#endDialing(peer) : undefined
    if (pending !== undefined && !this.#isClosed) this.#failDial(peer, pending, connection.error)
    this.#peers.delete(connection)
    this.#trusted.delete(connection)
    const wasFallback = this.#fallbacks.delete(connection)
    const other = this.#findIn(this.#trusted, peer)
    if (this.#ready.get(peer) === connection) {
      if (other === undefined) this.#ready.delete(peer)
      else this.#ready.set(peer, other)
    }
    const isLast = wasFallback && this.#findIn(this.#fallbacks, peer) === undefined
    if (isLast && !this.#isClosed) this.#options.onFallback(peer, false)
    this.#options.book.unpin(peer)
  }

  #closeIdle(): void {
    const now = performance.now()
    for (const [peer, connection] of this.#ready) {
      if (!connection.isOutbound || connection.idleMs(now) <= this.#idleMs) continue
      this.#ready.delete(peer)
      connection.end() // in-flight data is still received
    }
    for (const [peer, at] of this.#unsupportedAt) if (now - at > UNSUPPORTED_RETRY_MS) this.#unsupportedAt.delete(peer)
  }
}
