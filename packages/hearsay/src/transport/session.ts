import { type DropCode, type Steps, VarintReader, WireError } from 'hearsay-common'
import { MsgpackWriter } from 'hearsay-common/msgpack'
import type { PeerId } from '../core/env.ts'
import type { RuntimeEvent } from '../core/event.ts'
import { invariant } from '../core/invariant.ts'
import type { Message } from '../core/message.ts'
import type { Protocol } from '../core/protocol.ts'
import type { Signer } from '../core/signatures.ts'
import type { Alive } from '../membership/swim/messages.ts'
import type { Backpressure } from './backpressure.ts'
import { Connection, type ConnectionListener, type Failure } from './connection.ts'
import type { TransportContext } from './context.ts'
import { FRAME, type Outgoing, writeUint } from './frames.ts'
import { hasKey } from './keyring.ts'
import type { Sender } from './packet-signer.ts'
import { ReceiveQueues, type Recipient } from './receive-queues.ts'
import type { Router } from './router.ts'
import { SendQueues } from './send-queues.ts'
import type { Route } from './tunnel-protocol.ts'

/** How many times per `timeoutMs` the pool calls {@link Session.tick}. */
export const TICKS_PER_TIMEOUT = 4
/** The dialer closes a connection that has carried no message for this long. The acceptor waits twice as long. */
const IDLE_MS = 60_000
/** A connection counts as quiet after this long without a write. */
const QUIET_MS = 20
/** A connection counts as busy for this long after a write. A busy connection batches writes until the next turn. */
const BUSY_MS = 2
/**
 * That wait is of no use while each record has only one message. After `lone` such records, only one in `probe` still waits,
 * to see whether that has changed.
 */
const SPARSE = { lone: 4, probe: 16 } as const
/** How long to hold messages from an unknown or failed sender. The sender may become a live member in that time. */
const HOLD_MS = 5000
const HOLD_POLL_MS = 50
/** A receiver reports its progress each time it has read this many bytes, unless it has just sent other data. */
const PROGRESS_BYTES = 16_384

/** The record that is being assembled. Shared by all nodes in the process. */
const record = new MsgpackWriter()

/** The first record that each side of a connection sends. */
export interface Hello {
  /** The instance id that the sender expects the receiver to have, or 0 if unknown. */
  readonly expected: number
  /**
   * The connection's id, chosen by the dialer. It is needed to move the connection to a relay. 0 if the connection
   * cannot be moved.
   */
  readonly token: number
  readonly record: Alive
  readonly instance: number
}

/** Receives the messages and events of a node's connections. */
export interface PoolListener {
  /** Handles an encoded memberlist packet. */
  onPacket(from: PeerId, bytes: Uint8Array, sender: Sender | undefined): void
  /** Handles an encoded message. The sender is known to support the message's protocol. */
  onEnvelope(from: PeerId, protocol: Protocol, reader: VarintReader, signer: Signer | undefined): Steps | undefined
  /** Receives a runtime event. This callback may run synchronously during `send` or `disconnect`. */
  onEvent(event: RuntimeEvent): void
}

/** The services that the node's connection pool provides to a session. */
export interface SessionPool {
  readonly context: TransportContext
  readonly listener: PoolListener
  readonly backpressure: Backpressure
  readonly router: Router
  /** The sessions that have changed since the last check of the invariants. Undefined unless they are checked. */
  readonly unchecked: Set<Session> | undefined
  encodeHello(expected: number, token?: number): Uint8Array
  decodeHello(connection: Connection, bytes: Uint8Array): Hello
  isImpostor(peer: PeerId, signer: Signer | undefined): boolean
  emit(event: RuntimeEvent): void
  flushSoon(session: Session, isUrgent: boolean): void
  onUnsent(to: PeerId, messages: readonly Message[], code: DropCode, failure: Failure | undefined): void
  onSessionConnectionClosed(connection: Connection): void
  remove(session: Session): void
}

/** The state of a session that has an open connection. */
interface OpenLink {
  readonly state: 'open'
  readonly connection: Connection
  /** Whether the last record arrived through a tunnel. */
  wasRelayed: boolean
  /** The number of ticks since the peer last confirmed that it is reading. -1 if no confirmation is expected. */
  stalledTicks: number
  idleTicks: number
}

/** A `disconnected` session may have connections that are still opening or closing. A `closed` one never reopens. */
type Link = OpenLink | { readonly state: 'disconnected' | 'closed' }

/**
 * Manages the connections and message queues for one peer instance. The queues belong to the session, so they survive
 * when a connection is replaced. A queue is allocated only while it is in use.
 *
 * Two rules keep messages in order across connections. First, the session neither dials nor accepts a connection while
 * an earlier one is closing. Second, when a new connection delivers its first record, all earlier connections are
 * destroyed.
 */
export class Session implements ConnectionListener, Recipient {
  readonly peer: PeerId
  /** The peer's instance id, or 0 while it is unknown. */
  instance: number
  /** Whether the peer is, or ever was, the live member at this address. */
  isMember = false
  /** In strict mode, the member that signed the peer's hello. It is the same for all of the session's connections. */
  signer: Signer | undefined
  readonly #pool: SessionPool
  /** The session's connections, oldest first. */
  #connections: readonly Connection[] = []
  #link: Link = { state: 'disconnected' }
  /** The connections that have stopped reading because the node has no memory for their messages. */
  #paused: Set<Connection> | undefined
  #sending: SendQueues | undefined
  #receiving: ReceiveQueues | undefined
  /** Received envelopes are attributed to this peer id. */
  #sender: PeerId
  #cancelHold: (() => void) | undefined
  /** Whether the peer has dialed a fallback connection, which carries its memberlist packets in place of datagrams. */
  #isFallback = false
  /** If set, the session must dial the peer again over `route`, even if there is nothing to send. */
  #nextDial: { readonly route?: Route | undefined } | undefined
  #isFlushScheduled = false
  #flushedAt = Number.NEGATIVE_INFINITY
  #bytesSinceFlush = 0
  #messagesSinceFlush = 0
  /** The number of flushes since the last one with several messages. */
  #loneFlushes = 0
  #mustPing = false
  #mustPong = false
  #mustCredit = false
  /** Whether a frame of the current record has been passed on without a copy. */
  #keepsRecord = false
  /**
   * The number of ticks during which the peer has held receive-buffer memory without completing a message. A tick
   * counts only if other peers are waiting for memory.
   */
  #hoardingTicks = 0
  #ticks = 0

  constructor(pool: SessionPool, peer: PeerId, instance: number) {
    this.#pool = pool
    this.peer = this.#sender = peer
    this.instance = instance
  }

  get isOpen(): boolean {
    return this.#link.state === 'open'
  }

  get hasUnsent(): boolean {
    return this.#sending?.isEmpty === false
  }

  /** The route of the newest connection, or `undefined` if that connection is direct. */
  get route(): Route | undefined {
    return (this.#current ?? this.#connections.at(-1))?.socket.route
  }

  /** Returns whether a connection from `instance`, signed by `signer`, can belong to this session. */
  isWith(instance: number, signer: Signer | undefined): boolean {
    return (this.instance === 0 || instance === this.instance) && signer?.name === (this.signer ?? signer)?.name
  }

  /** Returns whether this session belongs to a different instance and has no connections. */
  isLeftOver(instance: number): boolean {
    return this.instance !== instance && this.instance !== 0 && this.#connections.length === 0
  }

  /** Queues a message, and dials if necessary. Returns false if the queue for this message is full. */
  send(outgoing: Outgoing): boolean {
    this.#sending ??= new SendQueues(this.peer, this.#pool.backpressure, this.#pool.context.sendBudget)
    if (!this.#sending.add(outgoing)) return false
    this.#messagesSinceFlush++
    this.#markActive()
    this.expectProgress()
    if (this.isOpen) this.#flushSoon()
    else this.#connect()
    return true
  }

  /** Starts a timeout. The connection closes if the peer shows no sign of reading before the timeout expires. */
  expectProgress(): void {
    if (this.#link.state === 'open' && this.#link.stalledTicks < 0) this.#link.stalledTicks = 0
  }

  /** Asks the peer to confirm that it is reading. */
  ping(): void {
    this.#mustPing = true
    this.#flushSoon()
  }

  /** Tests the direct link to the peer. If the link is broken, the connection moves to a relay. */
  testPath(): void {
    if (this.route !== undefined) return
    if (this.#connections.length === 0) return this.#dial({})
    this.#current?.socket.suspect()
    if (this.isOpen) this.ping()
  }

  /** Takes over an inbound connection whose hello has arrived. */
  adopt(connection: Connection): void {
    connection.listener = this
    this.#connections = this.#connections.concat(connection)
    this.#connect()
  }

  /** Writes as many queued frames as flow control and the socket allow. */
  flush(isFinal = false): void {
    const { counters, host } = this.#pool.context
    const connection = this.#current
    this.#pool.unchecked?.add(this)
    this.#isFlushScheduled = false
    if (isFinal) this.#sending?.ignoreWindows()
    if (connection === undefined) return
    const now = host.now()
    do {
      if (!isFinal && !(connection.isWritable && !connection.socket.hasFailed)) break
      const needsAck = this.#fillRecord(connection.socket.takeAck(now))
      if (record.length === 0) break
      counters.packetsSent++
      counters.connectionPacketsSent++
      connection.write(record.view())
      if (needsAck) connection.socket.expectAck()
    } while (this.hasUnsent || this.#mustCredit)
    this.#flushedAt = now
    this.#loneFlushes = this.#messagesSinceFlush > 1 ? 0 : this.#loneFlushes + 1
    this.#messagesSinceFlush = 0
    this.#bytesSinceFlush = 0
  }

  /** Checks the deadlines and frees unused memory. */
  tick(): void {
    const { directory, timeoutMs, stallMs } = this.#pool.context
    const link = this.#link
    this.#pool.unchecked?.add(this)
    this.isMember ||= directory.instanceAt(this.peer) === this.instance
    if (this.#sending?.isIdle === true) this.#sending = undefined
    this.#sending?.prune()
    if (this.#receiving?.prune() === true) this.#receiving = undefined
    if (link.state !== 'open') return this.#closeIfUnused()
    const { connection } = link
    if (connection.partials?.size === 0) connection.partials = undefined
    // the peer's confirmations are not being read, and it must learn that this node is still there
    if (this.#receiving?.isWaiting === true) return this.#pong()
    if (this.#isHoarding()) return this.#evictHoarder(connection)
    if (link.stalledTicks >= 0) link.stalledTicks++
    if (this.#isStalled(link)) return connection.destroy(`no progress within ${stallMs} ms`)
    // credit at every second tick is usually in time to save the ping
    if (++this.#ticks % 2 === 0 && this.#receiving?.owesCredit === true) this.onCreditDue()
    if (link.stalledTicks === TICKS_PER_TIMEOUT - 1) this.ping()
    const idleMs = (link.idleTicks++ * timeoutMs) / TICKS_PER_TIMEOUT
    if (idleMs >= (connection.isOutbound ? IDLE_MS : 2 * IDLE_MS) && link.stalledTicks < 0) connection.end()
    else this.checkKey()
  }

  /**
   * Closes the connection gracefully if its encryption key has been removed. Queued messages move to a new connection.
   */
  checkKey(): void {
    const { keyring, peerKeys } = this.#pool.context
    const key = this.#current?.key
    if (key === undefined || keyring === undefined || key === keyring.keys[0]) return
    if (key !== peerKeys.get(this.peer) && !hasKey(keyring.keys, key)) this.#current?.end()
  }

  /**
   * Closes the connections and drops the unsent messages. Received messages are still delivered.
   * @param reason - If given, the layers are notified that messages were lost.
   */
  close(code: DropCode, reason?: string): void {
    const wasOpen = this.isOpen
    this.#link = { state: 'closed' }
    this.#dropUnsent(code, reason === undefined ? undefined : { message: reason, refused: false, isUnanswered: false })
    if (reason !== undefined && wasOpen) this.#reportLoss()
    for (const connection of this.#connections) connection.destroy('the session has closed')
    this.#pool.remove(this)
  }

  /**
   * Closes the session of a member that is gone. If the member left gracefully, its remaining messages are still read.
   */
  disconnect(hasLeft: boolean): void {
    if (hasLeft) {
      this.#current?.end()
      this.#connections = this.#connections.filter(({ state }) => state !== 'closing') // these have a deadline
    }
    this.close('ERR_NOT_A_MEMBER')
  }

  /** Hands the queued messages to the socket and closes the session. Called when the node is closing. */
  release(): void {
    this.flush(true)
    this.#link = { state: 'closed' }
    this.#cancelHold?.()
    for (const connection of this.#connections) connection.release()
    this.close('ERR_CLOSED')
  }

  checkInvariants(): void {
    const link = this.#link
    if (link.state === 'closed')
      return invariant(this.#connections.length === 0 && !this.hasUnsent, 'a closed session has nothing to send')
    for (const connection of this.#connections) {
      const isInUse = (connection.state === 'open') === (connection === this.#current) && connection.state !== 'closed'
      invariant(isInUse, 'a session uses its only open connection, and keeps no closed one')
      connection.socket.checkInvariants()
    }
    const hasDeadline = link.state === 'open' ? link.stalledTicks >= 0 : this.#connections.length > 0
    invariant(hasDeadline || !this.hasUnsent, 'an unsent message has a connection with a deadline')
    invariant(this.#paused === undefined || this.#receiving?.isWaiting === true, 'only a lack of memory pauses reading')
    this.#sending?.checkInvariants()
    this.#receiving?.checkInvariants(this.#cancelHold !== undefined, this.#connections)
  }

  // ConnectionListener implementation

  hello(connection: Connection): Uint8Array {
    const isKnown = this.#pool.context.directory.instanceAt(this.peer) === this.instance
    return this.#pool.encodeHello(isKnown ? this.instance : 0, connection.isOutbound ? connection.socket.token : 0)
  }

  onHello(connection: Connection, bytes: Uint8Array): void {
    const hello = this.#pool.decodeHello(connection, bytes)
    const signer = connection.sender?.signer
    if (!this.isWith(hello.instance, signer) || this.#pool.isImpostor(this.peer, signer))
      return connection.destroy('another instance is running at this address')
    this.instance = hello.instance
    this.signer = signer
    connection.socket.expectAck(0)
    this.#mustPong = true // the acceptor waits for a first record, even if nothing is queued
    this.#use(connection)
    for (const other of this.#connections) if (other.state === 'identified') other.destroy('both nodes dialed')
    this.flush()
  }

  onRecord(connection: Connection, bytes: Uint8Array): boolean {
    this.#keepsRecord = false
    this.#onRecord(connection, bytes)
    return this.#keepsRecord
  }

  #onRecord(connection: Connection, bytes: Uint8Array): void {
    const { counters, host } = this.#pool.context
    const { backpressure } = this.#pool
    this.#pool.unchecked?.add(this)
    counters.packetsReceived++
    counters.connectionPacketsReceived++
    if (connection.state === 'accepted') this.#use(connection)
    const reader = new VarintReader(bytes)
    let isConfirmed = false
    while (!reader.isAtEnd && connection.state !== 'closed')
      isConfirmed = this.#onFrame(connection, reader) || isConfirmed
    if (this.#receiving?.isWaiting === true) {
      this.#paused = (this.#paused ?? new Set()).add(connection)
      connection.pause()
    }
    const link = this.#link
    if (link.state !== 'open' || connection !== link.connection) return
    const isRelayed = connection.socket.route !== undefined
    if (isRelayed !== link.wasRelayed) this.#setFallback((link.wasRelayed = isRelayed))
    this.#bytesSinceFlush += bytes.length
    // on a slow link, a ping would take too long to get here
    if (this.#bytesSinceFlush >= PROGRESS_BYTES && host.now() - this.#flushedAt > backpressure.checkMs) this.#pong()
    if (!isConfirmed) return
    backpressure.onReading(this.peer)
    link.stalledTicks = this.#sending?.isIdle === false ? 0 : -1
    this.#sending?.resume()
    if (this.hasUnsent) this.#flushSoon()
  }

  onDrain(): void {
    if (this.#link.state === 'open' && this.#link.stalledTicks > 0) this.#link.stalledTicks = 0
    this.flush()
  }

  onAckDue(): void {
    this.onCreditDue()
  }

  onRoute(connection: Connection, route: Route | undefined): void {
    this.#nextDial = { route }
    connection.destroy('its path is broken')
  }

  onEnding(connection: Connection): void {
    if (connection !== this.#current) return
    this.#link = { state: 'disconnected' }
    this.#sending?.rewind()
  }

  onClose(connection: Connection, failure: Failure | undefined): void {
    const link = this.#link
    const isStalled =
      link.state === 'open' && connection === link.connection && (this.#isStalled(link) || connection.socket.hasFailed)
    this.#connections = this.#connections.filter((other) => other !== connection)
    this.#pool.onSessionConnectionClosed(connection)
    if (connection.partials !== undefined) this.#receiving?.abandon(connection.partials)
    if (this.#isFallback && this.#connections.every(({ isOutbound, wasOpen }) => isOutbound || !wasOpen))
      this.#setFallback(false)
    if (failure !== undefined && !this.#isClosed) {
      // if another connection is open, an unused one is merely left over from dialing at the same time
      if (connection.wasOpen || (connection.wasAccepted && !this.isOpen)) this.#reportLoss()
      const isDialFailed = connection.isOutbound && !connection.wasOpen && this.#connections.length === 0
      if (isStalled || (isDialFailed && this.#nextDial === undefined)) this.#dropUnsent('ERR_UNREACHABLE', failure)
    }
    this.onEnding(connection)
    this.#connect()
    this.#closeIfUnused()
  }

  // Recipient implementation

  mayDeliver(): boolean {
    if (this.#cancelHold !== undefined) return false
    const { directory } = this.#pool.context
    if (this.#isClosed) {
      // the member sent these messages before it went; if it is back, a new session may have delivered later ones
      const isGone = this.isMember && directory.instanceAt(this.peer) === undefined
      if (!isGone) this.#dropReceived()
      return isGone
    }
    const isLive = directory.instanceAt(this.peer) === this.instance // the usual case, and cheaper to check
    const sender = isLive ? this.peer : directory.senderOf(this.instance)
    if (sender === undefined) this.#hold(HOLD_MS)
    else this.#sender = sender
    this.isMember ||= sender === this.peer
    return sender !== undefined
  }

  deliver(protocol: Protocol, reader: VarintReader): Steps | undefined {
    const { directory, drops } = this.#pool.context
    this.#hoardingTicks = 0
    if (directory.speaks(this.#sender, protocol) || (this.#isClosed && !directory.isExcluded?.(this.#sender)))
      return this.#pool.listener.onEnvelope(this.#sender, protocol, reader, this.signer)
    drops.count(directory.isExcluded?.(this.#sender) ? 'ERR_MEMBER_QUARANTINED' : 'ERR_PROTOCOL_MISMATCH')
    return undefined
  }

  onSkipped({ code, message }: WireError): void {
    const { drops, host } = this.#pool.context
    drops.warn(code, `dropped a message: ${message}`, host.network.book.hostOf(this.peer))
  }

  onCreditDue(): void {
    this.#mustCredit = true
    this.#flushSoon()
  }

  onMemoryGranted(): void {
    for (const connection of this.#paused ?? []) connection.resume()
    this.#paused = undefined
  }

  get #current(): Connection | undefined {
    return this.#link.state === 'open' ? this.#link.connection : undefined
  }

  get #isClosed(): boolean {
    return this.#link.state === 'closed'
  }

  #markActive(): void {
    if (this.#link.state === 'open') this.#link.idleTicks = 0
  }

  #isStalled({ stalledTicks }: OpenLink): boolean {
    const { timeoutMs, stallMs } = this.#pool.context
    return stalledTicks > Math.ceil((TICKS_PER_TIMEOUT * stallMs) / timeoutMs)
  }

  /** Returns whether the peer has held receive memory for too long while other peers need it. Call once per tick. */
  #isHoarding(): boolean {
    const isInTheWay = this.#pool.context.receiveBudget.isContended && (this.#receiving?.granted ?? 0) > 0
    this.#hoardingTicks = isInTheWay ? this.#hoardingTicks + 1 : 0
    return this.#hoardingTicks > TICKS_PER_TIMEOUT
  }

  #evictHoarder(connection: Connection): void {
    const { drops, timeoutMs } = this.#pool.context
    const reason = `the peer has not finished a message for ${timeoutMs} ms while others wait for memory`
    this.#hoardingTicks = 0
    drops.warn('ERR_OVERLOADED', `closed a connection: ${reason}`, connection.remoteHost)
    connection.destroy(reason)
  }

  /** Handles a frame. Returns true if the frame proves that the peer is reading from the connection. */
  #onFrame(connection: Connection, reader: VarintReader): boolean {
    const type = reader.next()
    if (type === FRAME.data || type === FRAME.packet) {
      connection.socket.oweAck()
      this.#markActive()
    }
    if (type === FRAME.data) {
      const { protocols, loop, receiveBudget } = this.#pool.context
      this.#receiving ??= new ReceiveQueues(this, protocols, loop, receiveBudget)
      if (this.#receiving.add(reader.next(), takeBody(reader), (connection.partials ??= new Map())))
        this.#keepsRecord = true
    } else if (type === FRAME.packet) {
      if (!connection.isOutbound && !this.#isFallback) this.#setFallback(true)
      this.#keepsRecord = true
      this.#pool.listener.onPacket(this.peer, takeBody(reader), connection.sender)
    } else if (type === FRAME.credit) {
      const queue = reader.next()
      const bytes = reader.next()
      if (Number.isNaN(bytes)) throw truncated()
      if (connection !== this.#current) return false
      this.#sending?.credit(queue, bytes)
      this.#pool.backpressure.reset(this.peer)
    } else if (type === FRAME.ack) {
      const bytes = reader.next()
      if (Number.isNaN(bytes)) throw truncated()
      connection.socket.onAck(bytes)
    } else if (type === FRAME.ping) {
      connection.socket.oweAck(0)
      this.#pong()
    } else if (type !== FRAME.pong) throw new WireError('ERR_MALFORMED', `unknown frame type ${type}`)
    return type === FRAME.credit || type === FRAME.pong
  }

  #pong(): void {
    this.#mustPong = true
    this.onCreditDue()
  }

  /** Assembles the next record. Returns whether the peer must acknowledge it. */
  #fillRecord(ackBytes: number): boolean {
    const isPing = this.#mustPing
    record.truncate(0)
    if (ackBytes > 0) {
      record.byte(FRAME.ack)
      writeUint(record, ackBytes)
    }
    if (this.#mustPing) record.byte(FRAME.ping)
    if (this.#mustPong) record.byte(FRAME.pong)
    this.#mustPing = this.#mustPong = false
    if (this.#mustCredit) {
      this.#receiving?.writeCredit(record)
      this.#mustCredit = this.#receiving?.owesCredit === true
    }
    const controlBytes = record.length
    this.#sending?.fill(record)
    return isPing || record.length > controlBytes
  }

  /**
   * Schedules a flush. On a busy connection, the flush waits for the next turn of the event loop, to batch more
   * messages.
   */
  #flushSoon(): void {
    if (this.#isFlushScheduled) return
    this.#isFlushScheduled = true
    const idleMs = this.#pool.context.host.now() - this.#flushedAt
    this.#mustCredit ||= idleMs > QUIET_MS // saves an occasional exchange a record of its own
    const isSparse = this.#loneFlushes >= SPARSE.lone && this.#loneFlushes % SPARSE.probe !== 0
    this.#pool.flushSoon(this, idleMs > BUSY_MS || isSparse)
  }

  /**
   * Makes `connection` the current connection. Records from older connections are no longer delivered, because the peer
   * has abandoned those connections.
   */
  #use(connection: Connection): void {
    connection.open()
    for (const older of this.#connections.slice(0, this.#connections.indexOf(connection)))
      older.destroy('the peer has opened a new connection')
    if (this.#isClosed) return
    const { hasUnsent } = this
    this.#link = { state: 'open', connection, wasRelayed: false, stalledTicks: hasUnsent ? 0 : -1, idleTicks: 0 }
    this.#nextDial = undefined
    if (hasUnsent) this.#flushSoon()
  }

  /**
   * Accepts the peer's inbound connection, or dials the peer if there is something to send. If both nodes have dialed
   * and sent a hello, they keep the connection that was dialed by the node with the lower instance id. The other
   * connection carries no messages.
   */
  #connect(): void {
    const { context } = this.#pool
    this.#pool.unchecked?.add(this)
    if (this.#isClosed || this.#connections.some(({ state }) => state === 'closing')) return
    const dial = this.#connections.find(({ isOutbound, wasOpen }) => isOutbound && !wasOpen)
    if (dial?.state === 'hello' && context.directory.instance < this.instance) return
    const offered = this.#connections.filter(({ state }) => state === 'identified')
    for (const connection of offered) connection.accept(this.hello(connection))
    if (offered.length > 0) dial?.destroy('the peer dialed at the same time')
    const isNeeded = this.#nextDial !== undefined || this.hasUnsent
    if (this.#connections.length === 0 && isNeeded) this.#dial(this.#nextDial ?? {})
  }

  #dial({ route }: { readonly route?: Route | undefined }): void {
    const { context, router } = this.#pool
    const { peer } = this
    const key = context.peerKeys.get(peer) ?? context.keyring?.keys[0]
    this.#nextDial = undefined
    this.#connections = [new Connection(context, this, { peer, key }, (next) => router.connect(peer, next, route))]
  }

  #reportLoss(): void {
    this.#pool.emit({ type: 'connection-lost', peer: this.peer })
  }

  #dropReceived(): void {
    this.#pool.context.drops.count('ERR_NOT_A_MEMBER', this.#receiving?.discard())
  }

  #dropUnsent(code: DropCode, failure: Failure | undefined): void {
    const messages = this.#sending?.discard() ?? []
    this.#sending = undefined
    this.#pool.onUnsent(this.peer, messages, code, failure)
  }

  #closeIfUnused(): void {
    if (this.#isClosed || this.#connections.length > 0 || this.#receiving?.isEmpty === false) return
    this.close('ERR_UNREACHABLE')
  }

  #setFallback(isOpen: boolean): void {
    this.#isFallback = isOpen
    this.#pool.emit({ type: 'connection', peer: this.peer, isOpen })
  }

  /**
   * Holds received messages until their sender is a live member. Drops the messages if the sender is still not live
   * after `remainingMs`.
   */
  #hold(remainingMs: number): void {
    const { host, directory, loop } = this.#pool.context
    this.#cancelHold = host.schedule(HOLD_POLL_MS, () => {
      const isLive = directory.instanceAt(this.peer) === this.instance
      if (!isLive && remainingMs > HOLD_POLL_MS) return this.#hold(remainingMs - HOLD_POLL_MS)
      this.#cancelHold = undefined
      if (!isLive) return this.#dropReceived()
      this.#receiving?.resume()
      loop.run()
    })
  }
}

/** Reads a frame's contents, which are preceded by their length (uint16, big-endian). */
function takeBody(reader: VarintReader): Uint8Array {
  const body = reader.take(256 * reader.byte() + reader.byte())
  if (body === undefined) throw truncated()
  return body
}

function truncated(): WireError {
  return new WireError('ERR_MALFORMED', 'a frame is truncated')
}
