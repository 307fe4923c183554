import { BoundedMap, type DropCode, varintLength, VarintReader, WireError, writeVarint } from 'hearsay-common'
import { SocketBudget, type SocketLimits } from 'hearsay-common/io'
import type { PacketCodec } from '../codec/index.ts'
import type { PeerId } from '../core/env.ts'
import type { RuntimeEvent } from '../core/event.ts'
import { invariant } from '../core/invariant.ts'
import type { Message } from '../core/message.ts'
import { isEnvelope } from '../core/protocol.ts'
import type { Signer } from '../core/signatures.ts'
import type { Socket, SocketListener } from '../host/network.ts'
import { type Alive, SWIM_TAGS } from '../membership/swim/messages.ts'
import { Backpressure } from './backpressure.ts'
import { Connection, type ConnectionListener, type Failure } from './connection.ts'
import { reportEviction, type TransportContext } from './context.ts'
import type { Outgoing } from './frames.ts'
import { ResumableSocket } from './resumable-socket.ts'
import { Router, type RouterListener } from './router.ts'
import { type Hello, type PoolListener, Session, type SessionPool, TICKS_PER_TIMEOUT } from './session.ts'
import { readResumption, TUNNEL_PROTOCOL } from './tunnel-protocol.ts'

/**
 * The maximum number of inbound persistent connections. In a cluster without UDP, this limit also caps the number of
 * members.
 */
const MAX_INBOUND = 2048
/**
 * The limits on inbound connections that have finished the handshake but have not sent their hello message yet. The
 * per-host limit is high, because many members may share one host.
 */
const HANDSHAKE_LIMITS: SocketLimits = {
  name: 'unfinished handshakes',
  maxSockets: MAX_INBOUND,
  maxSocketsPerHost: MAX_INBOUND,
  maxBytes: 0,
}
/** How many handshakes are remembered, so that a replay is rejected before the costly key exchange. */
const MAX_SEEN_HANDSHAKES = 4096
/** How long to wait before redialing a peer that does not support persistent connections. */
const UNSUPPORTED_RETRY_MS = 60_000
/**
 * A hello message starts with either a token or an instance id. To distinguish them, this number is added to every
 * token. The number is larger than any instance id.
 */
const TOKEN_MARKER = 2 ** 48
const ADDRESS_IN_USE = 'another member has this address'

/**
 * A node's persistent connections: one {@link Session} per peer, and the inbound connections that have no session yet.
 */
export class ConnectionPool implements SessionPool {
  readonly context: TransportContext
  readonly listener: PoolListener
  readonly backpressure: Backpressure
  readonly router: Router
  unchecked: Set<Session> | undefined
  readonly #codec: PacketCodec
  readonly #sessions = new Map<PeerId, Session>()
  /**
   * The inbound connections that have no session yet. Each maps to a function that frees the connection's slot in the
   * socket budget.
   */
  readonly #pending = new Map<Connection, () => void>()
  readonly #handshakes: SocketBudget
  readonly #seenHandshakes = new BoundedMap<string, true>(MAX_SEEN_HANDSHAKES)
  /** The addresses at which no hearsay node answered. The value is the time of the last connection attempt. */
  readonly #unsupportedAt = new BoundedMap<string, number>(4096)
  readonly #flushAfterCallback: Session[] = []
  readonly #flushNextTurn: Session[] = []
  #inbound = 0
  #cancelTick: (() => void) | undefined

  /** @param codec - Encodes memberlist's messages. It adds no label and does not encrypt. */
  constructor(context: TransportContext, codec: PacketCodec, listener: PoolListener & Pick<RouterListener, 'send'>) {
    this.context = context
    this.listener = listener
    this.backpressure = new Backpressure(context.host, context.timeoutMs, (peer) => this.#sessions.get(peer)?.ping())
    this.router = new Router(context, {
      send: (to, message, needsConnection) => listener.send(to, message, needsConnection),
      routeTo: (peer) => this.#sessions.get(peer)?.route,
      accept: (host) => this.#accept(host),
    })
    this.#codec = codec
    this.#handshakes = new SocketBudget(
      HANDSHAKE_LIMITS,
      () => context.host.now(),
      context.host.network.maxSocketsPerGroup,
    )
    context.keyring?.onChange(() => {
      for (const session of this.#sessions.values()) context.listener.handle(() => session.checkKey())
    })
  }

  /** The number of peers with an open connection. */
  get openCount(): number {
    return [...this.#sessions.values()].filter(({ isOpen }) => isOpen).length
  }

  /**
   * Sends a message to a peer, dialing it first if necessary.
   * @param instance - The instance id of the live member at that address, if there is one.
   */
  send(to: PeerId, instance: number | undefined, outgoing: Outgoing): void {
    const { message } = outgoing
    let session = this.#sessions.get(to)
    if (session !== undefined && this.isImpostor(to, session.signer)) {
      session.close('ERR_NOT_A_MEMBER', ADDRESS_IN_USE)
      session = undefined
    }
    if (instance !== undefined && session?.isLeftOver(instance) === true) {
      session.close('ERR_NOT_A_MEMBER')
      session = undefined
    }
    if (session === undefined) {
      if (instance === undefined && this.#isUnsupported(to)) return this.#reportUnsupported(to, message)
      session = this.#open(to, instance ?? 0)
    }
    if (session.instance === 0) session.instance = instance ?? 0
    if (session.instance === instance) session.isMember = true
    else if (isEnvelope(message)) {
      session.expectProgress() // either the member list or the connection is out of date
      return this.reject(to, message, 'ERR_NOT_A_MEMBER', 'another instance is running at this address')
    }
    if (!session.send(outgoing)) this.reject(to, message, 'ERR_OVERLOADED', 'the send queue is full')
  }

  /** Reports a message as undeliverable without sending it, and counts it under `code`. */
  reject(to: PeerId, message: Message, code: DropCode, reason: string): void {
    this.context.unsent.count(code)
    this.emit({ type: 'undeliverable', to, message, reason, refused: false, isLocal: true })
  }

  /**
   * Tests whether the persistent connection to a member still works. Called when a TCP ping cannot reach the member.
   */
  testPath(peer: PeerId): void {
    const { directory } = this.context
    const instance = directory.instanceAt(peer)
    if (instance === undefined || !directory.speaks(peer, TUNNEL_PROTOCOL)) return
    if (directory.peers(TUNNEL_PROTOCOL).length < 2) return
    const session = this.#sessions.get(peer) ?? this.#open(peer, instance)
    session.isMember ||= session.instance === instance
    session.testPath()
  }

  /** Takes over an inbound socket whose first chunk starts with the connection marker. */
  accept(tcp: Socket, host: string, chunk: Uint8Array): SocketListener {
    const resumption = readResumption(chunk)
    return resumption === undefined ? this.#accept(host).useTcp(() => tcp) : this.router.resume(tcp, host, resumption)
  }

  #accept(host: string): ResumableSocket {
    const listener: ConnectionListener = {
      onHandshake: (message) => {
        if (message.length > 0) this.#rememberHandshake(message)
        this.#addPending(connection, this.#handshakes)
      },
      onHello: (_, bytes) => this.#onInboundHello(connection, this.decodeHello(connection, bytes)),
      onClose: () => this.#removePending(connection),
    }
    const connection = new Connection(
      this.context,
      listener,
      { host },
      (next) => new ResumableSocket(this.router, next, false),
    )
    this.#addPending(connection, this.context.unauthenticated)
    return connection.socket
  }

  /** Ends the session with `peer`. Does nothing if that peer has not become a member yet. */
  disconnect(peer: PeerId, hasLeft: boolean): void {
    this.backpressure.reset(peer)
    const session = this.#sessions.get(peer)
    if (session?.isMember === true) session.disconnect(hasLeft)
  }

  close(): void {
    this.router.close()
    // the last records of a tunnel pass through the connection to its relay
    for (const session of this.#sessions.values()) if (session.route !== undefined) session.release()
    for (const session of this.#sessions.values()) session.release()
    for (const connection of this.#pending.keys()) connection.release()
    this.#cancelTick?.()
  }

  /** Checks the sessions that have changed since the last call. */
  checkInvariants(): void {
    this.unchecked ??= new Set(this.#sessions.values())
    if (this.unchecked.size === 0) return
    for (const session of this.unchecked) session.checkInvariants()
    this.unchecked.clear()
    const isNeeded = this.context.sendBudget.isUnused || [...this.#sessions.values()].some(({ hasUnsent }) => hasUnsent)
    invariant(isNeeded, 'only queued messages use the send budget')
  }

  // SessionPool implementation

  encodeHello(expected: number, token = 0): Uint8Array {
    const record = this.#codec.encodeView(this.context.directory.ownRecord())
    const numbers = token === 0 ? [expected] : [TOKEN_MARKER + token, expected]
    const hello = new Uint8Array(numbers.reduce((length, number) => length + varintLength(number), record.length))
    hello.set(
      record,
      numbers.reduce((at, number) => writeVarint(number, hello, at), 0),
    )
    return hello
  }

  /** @throws WireError */
  decodeHello({ sender }: Connection, bytes: Uint8Array): Hello {
    const { directory } = this.context
    const reader = new VarintReader(bytes)
    const first = reader.next()
    const [token, expected] = first > TOKEN_MARKER ? [first - TOKEN_MARKER, reader.next()] : [0, first]
    const record = Number.isNaN(expected) ? undefined : (this.#codec.decode(reader.rest().slice()) as Alive)
    const instance =
      record?.tag === SWIM_TAGS.alive ? (sender?.signer.instance ?? directory.instanceIn(record)) : undefined
    if (record === undefined || instance === undefined) throw new WireError('ERR_MALFORMED', 'invalid hello')
    return { expected, token, record, instance }
  }

  /** Returns whether `signer` is using the address of a live member that has a different name. */
  isImpostor(peer: PeerId, signer: Signer | undefined): boolean {
    return signer !== undefined && signer.name !== (this.context.directory.liveNameAt(peer) ?? signer.name)
  }

  emit(event: RuntimeEvent): void {
    this.listener.onEvent(event)
  }

  /** Schedules a flush of `session`, batched with the flushes of other sessions. */
  flushSoon(session: Session, isUrgent: boolean): void {
    const sessions = isUrgent ? this.#flushAfterCallback : this.#flushNextTurn
    if (sessions.push(session) > 1) return
    const flush = (): void => {
      for (const due of sessions.splice(0)) due.flush()
    }
    if (isUrgent) this.context.host.afterCallback(flush)
    else this.context.host.defer(flush)
  }

  /** Runs the scheduled flushes now. */
  flush(): void {
    for (const due of [...this.#flushAfterCallback.splice(0), ...this.#flushNextTurn.splice(0)]) due.flush()
  }

  /** Reports dropped messages as undeliverable. If `failure` is undefined, skips memberlist and Serf messages. */
  onUnsent(to: PeerId, messages: readonly Message[], code: DropCode, failure: Failure | undefined): void {
    const { directory, unsent, host } = this.context
    const envelopes = messages.filter(isEnvelope)
    if (failure === undefined)
      return envelopes.forEach((message) => this.reject(to, message, code, 'the member is gone'))
    if (envelopes.length > 0) unsent.count(code, envelopes.length)
    // a hearsay node that is exiting also closes a connection unanswered
    const isUnsupported = failure.isUnanswered && (directory.instanceAt(to) ?? directory.receiverAt(to)) === undefined
    if (isUnsupported) this.#unsupportedAt.set(host.network.book.describe(to), host.now())
    for (const message of messages) {
      if (isUnsupported) this.#reportUnsupported(to, message)
      else this.emit({ type: 'undeliverable', to, message, reason: failure.message, refused: failure.refused })
    }
  }

  onSessionConnectionClosed(connection: Connection): void {
    if (!connection.isOutbound) this.#inbound--
    invariant(this.#inbound >= 0, 'an inbound connection closes once')
  }

  remove({ peer }: Session): void {
    this.#sessions.delete(peer)
    this.context.host.network.book.unpin(peer)
  }

  /** Opens a session. Pins the peer's id, so that the address book does not reuse the id for another address. */
  #open(peer: PeerId, instance: number): Session {
    const session = new Session(this, peer, instance)
    this.context.host.network.book.pin(peer)
    this.#sessions.set(peer, session)
    if (this.#cancelTick === undefined) this.#scheduleTick()
    return session
  }

  /** Schedules the timer that all sessions share. The timer runs only while sessions exist. */
  #scheduleTick(): void {
    this.#cancelTick = this.context.host.schedule(this.context.timeoutMs / TICKS_PER_TIMEOUT, () => {
      for (const session of this.#sessions.values()) session.tick()
      if (this.#sessions.size > 0) this.#scheduleTick()
      else this.#cancelTick = undefined
    })
  }

  /**
   * Registers a connection that has no session yet, and counts it against `budget`. The connection is removed from its
   * previous budget, if any.
   */
  #addPending(connection: Connection, budget: SocketBudget): void {
    this.#removePending(connection)
    const slot = budget.add(connection.remoteHost, (reason) => this.#refuse(connection, reason))
    this.#pending.set(connection, () => budget.release(slot))
  }

  #removePending(connection: Connection): boolean {
    this.#pending.get(connection)?.()
    return this.#pending.delete(connection)
  }

  /** @throws WireError if the message has been seen before */
  #rememberHandshake(message: Uint8Array): void {
    const tag = String.fromCharCode(...message.subarray(-16))
    if (this.#seenHandshakes.has(tag)) throw new WireError('ERR_MALFORMED', 'the handshake is a replay')
    this.#seenHandshakes.set(tag, true)
  }

  #onInboundHello(connection: Connection, { expected, token, record, instance }: Hello): void {
    const { directory, listener } = this.context
    const { peer } = record
    const signer = connection.sender?.signer
    // the dialer learns from this node's hello that it has reached another instance, and closes the connection
    if (expected !== 0 && expected !== directory.instance) return connection.refuse(this.encodeHello(0))
    if (instance === directory.instance) return connection.destroy('this node dialed itself')
    if (this.#inbound >= MAX_INBOUND) return this.#refuse(connection, `${MAX_INBOUND} inbound connections are open`)
    if (!this.context.guard.filterPacket(peer, record)) return connection.destroy('the peer is in another cluster')
    if (expected !== 0) listener.onMessage(peer, record, connection.sender)
    if (this.isImpostor(peer, signer)) return connection.destroy(ADDRESS_IN_USE)
    if (!this.#removePending(connection)) return // the listener has closed the node
    const previous = this.#sessions.get(peer)
    if (previous?.isWith(instance, signer) === false)
      previous.close('ERR_NOT_A_MEMBER', 'another instance is running at this address')
    // a hello can name any address, so one member could otherwise use up the inbound connections
    for (const other of signer === undefined ? [] : this.#sessions.values())
      if (other.signer?.name === signer?.name && other.peer !== peer && !other.isMember)
        other.close('ERR_NOT_A_MEMBER', 'the member has another address now')
    const session = this.#sessions.get(peer) ?? this.#open(peer, instance)
    session.instance = instance
    session.signer = signer
    session.isMember ||= directory.instanceAt(peer) === instance
    this.#inbound++
    this.context.unauthenticated.trust(connection.remoteHost)
    this.router.identify(connection.socket, peer, token)
    session.adopt(connection)
  }

  #refuse(connection: Connection, reason: string): void {
    reportEviction(this.context, connection.remoteHost, reason)
    connection.destroy(reason)
  }

  #isUnsupported(peer: PeerId): boolean {
    const { host } = this.context
    const failedAt = this.#unsupportedAt.get(host.network.book.describe(peer))
    return failedAt !== undefined && host.now() - failedAt < UNSUPPORTED_RETRY_MS
  }

  #reportUnsupported(to: PeerId, message: Message): void {
    const { network } = this.context.host
    if (!network.hasDatagrams) {
      const advice =
        'it rejected the connection or does not run hearsay, which transport "tcp" requires of every member'
      this.context.drops.warn('ERR_PROTOCOL_MISMATCH', `dropped packets to a peer: ${advice}`, network.book.hostOf(to))
    }
    const reason = 'the peer does not support persistent connections'
    this.emit({ type: 'undeliverable', to, message, reason, refused: false, connectionsUnsupported: true })
  }
}
