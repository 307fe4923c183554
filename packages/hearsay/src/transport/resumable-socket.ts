import { Fifo } from 'hearsay-common'
import type { PeerId } from '../core/env.ts'
import { invariant } from '../core/invariant.ts'
import type { NodeHost } from '../host/host.ts'
import type { Socket, SocketError, SocketListener } from '../host/network.ts'
import {
  isAuthentic,
  MAX_SEGMENT_BYTES,
  RESUMPTION_BYTES,
  readResumption,
  writeResumption,
  type Route,
  type Segment,
  TUNNEL_TAGS,
  type TunnelMessage,
} from './tunnel-protocol.ts'

/** The minimum time between acknowledgments that are piggybacked on other records. */
const ACK_INTERVAL_MS = 500
const ACK_INTERVAL_BYTES = 65_536
/**
 * How long an acknowledgment waits for an outgoing record that can carry it. After this time, the acknowledgment is
 * sent on its own.
 */
const ACK_DELAY_MS = 1250
/** A path counts as stalled after this many milliseconds without progress. Each kind of path has its own limit. */
const STALL_MS = { dial: 250, direct: 1750, tunnel: 1000 }
/**
 * How long a TCP error is held back while this node searches for a relay. The delay is shorter after a refused
 * connection, because the peer has probably exited.
 */
const FAILURE_DELAY_MS = { refused: 250, other: 1000 }
/**
 * The maximum unacknowledged bytes in each direction of a tunnel. This also limits what a relay must buffer for the
 * tunnel.
 */
const MAX_WINDOW_BYTES = 256 * 1024
/** The maximum number of received segments to queue while the socket is paused. Even a tiny segment costs memory. */
const MAX_INBOX_SEGMENTS = 4096
/**
 * The maximum number of bytes kept for resending. This limit is larger than TCP's own buffers. A connection that
 * exceeds the limit can no longer switch paths.
 */
const MAX_RETAINED_BYTES = 16 * 2 ** 20

const NO_BYTES = new Uint8Array(0)
const RESET: SocketError = { message: 'the peer has reset the relayed connection', refused: false }
const NOT_RESUMED: SocketError = { message: 'the peer did not resume the connection', refused: false }

/** Receives the events of a {@link ResumableSocket}. */
export interface ResumableListener extends SocketListener {
  /** Called when an acknowledgment is due. The listener should send the result of {@link ResumableSocket.takeAck}. */
  onAckDue(): void
  /**
   * Called when the socket has stalled and a route to the peer has been found. An undefined route means that the direct
   * path works again.
   */
  onRoute(route: Route | undefined): void
}

/** The services that the node's router provides to a socket. */
export interface SocketRouter {
  readonly host: Pick<NodeHost, 'now' | 'defer' | 'free'>
  readonly isClosed: boolean
  send(message: TunnelMessage): void
  /** Calls {@link ResumableSocket.tick} periodically, until `tick` returns false. */
  watch(socket: ResumableSocket): void
  /**
   * Called when the TCP socket fails. The callback immediately starts looking for another route. It returns false if no
   * other route is possible.
   */
  onFailure(socket: ResumableSocket): boolean
  remove(socket: ResumableSocket): void
}

/** A TCP socket to the peer. */
interface DirectPath {
  /** A path is `resuming` if the stream has moved to it, and the peer's resumption header has not arrived yet. */
  state: 'direct' | 'resuming'
  readonly tcp: Socket
  readonly listener: SocketListener
  /** The error of a TCP socket, which is held back during the search for another path. */
  failure: { readonly error: SocketError; readonly dueAt: number } | undefined
  /** Bytes before this offset of the outgoing stream should be acknowledged soon. */
  awaited: number
  ackDueAt: number
  /** The number of bytes that the peer resends although they have been read. */
  repeatedBytes: number
}

/** A tunnel through other members, which needs its own flow control. */
interface TunnelPath {
  readonly state: 'tunnel'
  route: Route
  /** The TCP socket that the stream has left. It stays open until the peer has also switched. */
  tcp: Socket | undefined
  unsent: Fifo<Uint8Array>
  readonly inbox: Fifo<Uint8Array | 'end'>
  /** The offset in the outgoing stream up to which segments have been sent. */
  transmitted: number
  windowBytes: number
  needsDrain: boolean
  owesSegment: boolean
}

/**
 * A byte stream that can switch between a direct TCP socket and tunnels through other members, without losing or
 * repeating a byte. Written bytes are kept until the peer acknowledges them, and are resent after a switch. A switch
 * does not affect the encrypted connection that runs over the stream.
 */
export class ResumableSocket implements Socket {
  /** A random id by which both ends identify the stream, or 0 if the peer cannot use tunnels. */
  token = 0
  /** The hash of the connection's handshake, which depends on the cluster key. Empty if the cluster has no key. */
  secret: Uint8Array = NO_BYTES
  peer: PeerId | undefined
  readonly listener: ResumableListener
  readonly #router: SocketRouter
  readonly #isDialer: boolean
  #state: 'dialing' | 'open' | 'ended' | 'closed'
  /** Undefined until the socket is given its first path. A closed socket keeps its last path. */
  #path: DirectPath | TunnelPath | undefined
  /**
   * The stream's previous TCP socket. It stays open because the peer might still be reading from it, and would mistake
   * a close for the end of the stream.
   */
  #previousTcp: Socket | undefined
  #epoch = 0
  /** The bytes that have been sent but not acknowledged. */
  #inFlight = new Fifo<Uint8Array>()
  #isRetaining = true
  // Offsets in the outgoing stream. Its end counts as one byte.
  #written = 0
  #acked = 0
  #ackedInRecords = 0
  #progressAt = 0
  // Offsets in the incoming stream.
  #received = 0
  #read = 0
  #reported = 0
  #reportedAt = Number.NEGATIVE_INFINITY
  #hasPeerEnded = false
  #isPaused = false
  #isReadScheduled = false

  constructor(router: SocketRouter, listener: ResumableListener, isDialer: boolean) {
    this.#router = router
    this.listener = listener
    this.#isDialer = isDialer
    this.#state = isDialer ? 'dialing' : 'open'
  }

  /** The route of the current tunnel. Undefined while the socket uses TCP directly. */
  get route(): Route | undefined {
    return this.#tunnel?.route
  }

  /**
   * Whether the stream can still switch paths. Switching is possible only while the stream keeps its unacknowledged
   * bytes.
   */
  get canMove(): boolean {
    return this.#isRetaining
  }

  /** Whether the TCP socket has failed, and no other path has been found so far. */
  get hasFailed(): boolean {
    return this.#direct?.failure !== undefined
  }

  /** Whether the peer has answered. If so, the peer knows about this socket. */
  get isKnownToPeer(): boolean {
    return this.#received > 0
  }

  /** Switches the stream to the TCP socket returned by `open`. Returns the listener for that socket's events. */
  useTcp(open: (listener: SocketListener) => Socket): SocketListener {
    return this.#useTcp(open, 'direct').listener
  }

  /**
   * Continues the stream on a new TCP socket, and returns the socket's listener. Returns `undefined` if the stream
   * cannot switch paths, or if `epoch` is outdated.
   * @param epoch - The sequence number of this path change. If the peer opened `tcp`, pass the epoch that the peer
   *   sent.
   */
  moveToTcp(tcp: Socket, epoch: number = this.#nextEpoch): SocketListener | undefined {
    if (epoch <= this.#epoch || !this.#isRetaining) return undefined
    const tunnel = this.#tunnel
    const { listener } = this.#useTcp(() => tcp, 'resuming')
    this.#epoch = epoch
    if (this.#received > this.#read) this.#hasPeerEnded = false // the peer repeats what has not been read
    this.#received = this.#read
    this.#progressAt = this.#router.host.now()
    this.expectAck()
    tcp.write(writeResumption({ token: this.token, epoch, offset: this.#acked, ack: this.#read }, this.secret))
    for (const chunk of tunnel?.unsent ?? []) this.#inFlight.push(chunk)
    for (const chunk of this.#inFlight) tcp.write(chunk)
    if (this.#state === 'ended') tcp.end()
    if (this.#isPaused) tcp.pause()
    this.#router.host.defer(() => listener.onDrain())
    return listener
  }

  /**
   * Closes a stream whose TCP socket has failed, and reports the socket's error. Called when the peer turns out to be
   * directly reachable, which means that a relay would not help.
   */
  fail(): void {
    const direct = this.#direct
    const error = direct?.failure?.error
    if (direct !== undefined) direct.failure = undefined
    this.#close(error)
  }

  /**
   * Moves the stream to a tunnel. The TCP socket stays open until the peer has also switched, so that the peer does not
   * see an error.
   */
  moveTo(route: Route): void {
    this.#epoch = this.#nextEpoch
    const tunnel = this.#useRoute(route)
    if (this.#state !== 'dialing') return this.#transmit(tunnel)
    this.#state = 'open'
    this.#router.host.defer(() => this.listener.onConnect())
  }

  /**
   * Marks the bytes up to `offset` as awaiting an acknowledgment. If the peer does not acknowledge them soon, the
   * socket counts as stalled.
   */
  expectAck(offset: number = this.#written): void {
    if (this.token === 0) return
    if (!this.#isAwaiting) this.#progressAt = this.#router.host.now()
    if (this.#direct !== undefined) this.#direct.awaited = offset
    this.#router.watch(this)
  }

  /** Shortens the wait for the next acknowledgment. Called when the link appears to be broken. */
  suspect(): void {
    this.expectAck(this.#written + 1)
    this.#progressAt = Math.min(this.#progressAt, this.#router.host.now() - STALL_MS.direct + STALL_MS.dial)
  }

  /** Schedules an acknowledgment of the bytes read so far. It is due within `delayMs`. */
  oweAck(delayMs: number = ACK_DELAY_MS): void {
    const direct = this.#direct
    if (this.token === 0 || direct === undefined || (delayMs > 0 && Number.isFinite(direct.ackDueAt))) return
    direct.ackDueAt = this.#router.host.now() + delayMs
    this.#router.watch(this)
  }

  /** Returns how many bytes the next record should acknowledge. The result can be 0. */
  takeAck(now: number): number {
    const direct = this.#direct
    if (this.token === 0 || direct === undefined) return 0
    const bytes = this.#read - this.#reported
    if (now < direct.ackDueAt && now - this.#reportedAt < ACK_INTERVAL_MS && bytes < ACK_INTERVAL_BYTES) return 0
    this.#reported = this.#read
    this.#reportedAt = now
    direct.ackDueAt = Number.POSITIVE_INFINITY
    return bytes
  }

  /** Handles an acknowledgment in one of the peer's records. */
  onAck(bytes: number): void {
    this.#acknowledge((this.#ackedInRecords += bytes))
  }

  /** Frees the bytes that were kept for resending. Called once the socket can no longer move to another path. */
  stopRetaining(): void {
    if (this.route !== undefined) return
    this.#isRetaining = false
    this.#inFlight.clear()
  }

  isStalled(now: number): boolean {
    const path = this.route === undefined ? (this.#state === 'dialing' ? 'dial' : 'direct') : 'tunnel'
    return this.hasFailed || (this.#isAwaiting && now - this.#progressAt >= STALL_MS[path])
  }

  /** Checks the socket's deadlines. Returns whether any deadline is still pending. */
  tick(now: number): boolean {
    const direct = this.#direct
    if (direct?.failure !== undefined && now >= direct.failure.dueAt) this.#close(direct.failure.error)
    else if (direct !== undefined && now >= direct.ackDueAt) this.listener.onAckDue()
    if (this.#state === 'closed') return false
    if (direct === undefined || this.hasFailed || this.#isAwaiting || Number.isFinite(direct.ackDueAt)) return true
    // the last few bytes can stay for long, and are views of large shared buffers
    if (this.#inFlight.length > 0) this.#inFlight.push(take(this.#inFlight, Number.POSITIVE_INFINITY).slice())
    return false
  }

  onSegment({ route, epoch, offset, ack, isLast, bytes }: Segment): void {
    let tunnel = this.#tunnel
    if (!this.#isRetaining || (tunnel === undefined && epoch <= this.#epoch)) return
    this.#path?.tcp?.destroy()
    this.#acknowledge(ack)
    if (tunnel === undefined || epoch > this.#epoch) {
      this.#epoch = epoch
      tunnel = this.#useRoute(route.toReversed())
    }
    tunnel.tcp = undefined
    const isFull = this.#received - this.#read >= MAX_WINDOW_BYTES || tunnel.inbox.length >= MAX_INBOX_SEGMENTS
    const hasRoom = !this.#isPaused || !isFull
    if (offset <= this.#received && hasRoom && !this.#hasPeerEnded) {
      const fresh = bytes.slice(this.#received - offset)
      if (fresh.length > 0) tunnel.inbox.push(fresh)
      if (isLast) tunnel.inbox.push('end')
      this.#hasPeerEnded = isLast
      this.#received += fresh.length + Number(isLast)
    }
    tunnel.owesSegment ||= bytes.length > 0 || isLast
    this.#scheduleRead()
  }

  /** Called when the peer has closed its end of the tunnel. Data that the peer sent earlier is still read. */
  onReset(): void {
    if (this.route === undefined) return
    this.#router.host.defer(() => {
      if (this.route !== undefined) this.#close(this.#unackedBytes > 0 ? RESET : undefined)
    })
  }

  checkInvariants(): void {
    const tunnel = this.#tunnel
    const kept = sizeOf(this.#inFlight) + sizeOf(tunnel?.unsent ?? [])
    invariant(!this.#isRetaining || kept === this.#unackedBytes, 'a stream keeps exactly its unacknowledged bytes')
    invariant(sizeOf(tunnel?.inbox ?? []) === this.#received - this.#read, "a tunnel's inbox holds the unread bytes")
  }

  // Socket implementation

  write(bytes: Uint8Array, hasMore = false): boolean {
    const path = this.#path
    if (this.#state !== 'open' || path === undefined) return true
    this.#written += bytes.length
    if (path.state !== 'tunnel') {
      if (this.#isRetaining) this.#inFlight.push(bytes)
      if (this.#written - this.#acked > MAX_RETAINED_BYTES) this.stopRetaining()
      return path.tcp.write(bytes, hasMore)
    }
    path.unsent.push(bytes)
    if (!hasMore) this.#transmit(path)
    path.needsDrain = path.unsent.length > 0
    return !path.needsDrain
  }

  end(): void {
    if (this.#state !== 'open') return
    this.#state = 'ended'
    this.#written++
    if (this.#path?.state === 'tunnel') return this.#transmit(this.#path)
    this.expectAck()
    this.#path?.tcp.end()
  }

  destroy(): void {
    if (this.#state === 'closed') return
    if (this.route !== undefined) this.#router.send({ tag: TUNNEL_TAGS.reset, route: this.route, token: this.token })
    this.#release()
  }

  pause(): void {
    this.#isPaused = true
    this.#path?.tcp?.pause()
  }

  resume(): void {
    this.#isPaused = false
    this.#path?.tcp?.resume()
    if (this.route !== undefined) this.#scheduleRead()
  }

  get #direct(): DirectPath | undefined {
    return this.#path?.state === 'tunnel' ? undefined : this.#path
  }

  get #tunnel(): TunnelPath | undefined {
    return this.#path?.state === 'tunnel' ? this.#path : undefined
  }

  /** The number of written bytes that the peer has not acknowledged. The end of the stream does not count. */
  get #unackedBytes(): number {
    return this.#written - this.#acked - Number(this.#state === 'ended' && this.#acked < this.#written)
  }

  #useTcp(open: (listener: SocketListener) => Socket, state: DirectPath['state']): DirectPath {
    const isCurrent = (): boolean => this.#path === path && this.#state !== 'closed'
    const listener: SocketListener = {
      onConnect: () => isCurrent() && this.#onConnect(),
      onData: (chunk) => isCurrent() && this.#onData(path, chunk),
      onDrain: () => isCurrent() && this.listener.onDrain(),
      onEnd: () => isCurrent() && this.#onEnd(path),
      onClose: (error) => isCurrent() && this.#onClose(path, error),
    }
    const { failure, ackDueAt = Number.POSITIVE_INFINITY } = this.#direct ?? {}
    this.#previousTcp?.destroy()
    this.#previousTcp = this.#path?.tcp
    const path: DirectPath = { state, tcp: open(listener), listener, failure, awaited: 0, ackDueAt, repeatedBytes: 0 }
    return (this.#path = path)
  }

  #onConnect(): void {
    this.#state = 'open'
    this.#progressAt = this.#router.host.now()
    this.listener.onConnect()
  }

  #onData(path: DirectPath, chunk: Uint8Array): void {
    if (path.state === 'resuming') return this.#onResumed(path, chunk)
    const repeated = Math.min(path.repeatedBytes, chunk.length)
    path.repeatedBytes -= repeated
    this.#received = this.#read += chunk.length - repeated
    if (repeated < chunk.length) this.listener.onData(repeated === 0 ? chunk : chunk.subarray(repeated))
  }

  #onResumed(path: DirectPath, chunk: Uint8Array): void {
    const header = readResumption(chunk)
    if (header === undefined || !isAuthentic(header, this.secret) || header.offset > this.#received)
      return this.#close(NOT_RESUMED)
    this.#previousTcp?.destroy()
    this.#previousTcp = undefined
    path.state = 'direct'
    path.failure = undefined
    path.repeatedBytes = this.#received - header.offset
    this.#acknowledge(header.ack)
    this.oweAck()
    this.#onData(path, chunk.subarray(RESUMPTION_BYTES))
  }

  #onEnd(path: DirectPath): void {
    if (path.state === 'resuming') return this.#close(NOT_RESUMED)
    if (this.#hasPeerEnded) return
    this.#hasPeerEnded = true
    this.#received = ++this.#read
    this.listener.onEnd()
  }

  /**
   * Handles the close of the TCP socket. After an error, this method looks for a relay before giving up: a firewall may
   * be blocking only the direct path.
   */
  #onClose(path: DirectPath, error: SocketError | undefined): void {
    if (error === undefined || this.#hasPeerEnded || !this.#isRetaining) return this.#close(error)
    const dueAt = this.#router.host.now() + FAILURE_DELAY_MS[error.refused ? 'refused' : 'other']
    path.failure ??= { error, dueAt }
    if (!this.#router.onFailure(this)) this.fail()
  }

  get #isAwaiting(): boolean {
    const path = this.#path
    if (path === undefined) return false
    return path.state === 'resuming' || this.#acked < (path.state === 'tunnel' ? path.transmitted : path.awaited)
  }

  /**
   * The sequence number for this end's next path change. The dialer uses odd numbers and the acceptor even numbers, so
   * the two ends never pick the same number.
   */
  get #nextEpoch(): number {
    return this.#epoch + (this.#epoch % 2 === Number(this.#isDialer) ? 2 : 1)
  }

  /**
   * Switches to `route` and resends all unacknowledged bytes. Sending starts slowly, in case the old path stalled
   * because of congestion.
   */
  #useRoute(route: Route): TunnelPath {
    const current = this.#tunnel
    for (const chunk of current?.unsent ?? []) this.#inFlight.push(chunk)
    const restart = {
      route,
      unsent: this.#inFlight,
      transmitted: this.#acked,
      windowBytes: MAX_SEGMENT_BYTES,
      needsDrain: true,
      owesSegment: this.#state !== 'dialing',
    }
    this.#inFlight = new Fifo()
    // a tunnel keeps its object, because its route can change while its inbox is being read
    this.#path = current
      ? Object.assign(current, restart)
      : { state: 'tunnel', tcp: this.#path?.tcp, inbox: new Fifo(), ...restart }
    this.#router.watch(this)
    this.#scheduleRead()
    return this.#path
  }

  #acknowledge(offset: number): void {
    const bytes = Math.min(offset, this.#written) - this.#acked
    if (!(bytes > 0)) return
    this.#acked += bytes
    this.#progressAt = this.#router.host.now()
    const tunnel = this.#tunnel
    // A faulty peer can acknowledge bytes that the socket has yet to send.
    const sent: Uint8Array[] | undefined = this.#direct?.tcp.isFlushed?.() === true ? [] : undefined
    let rest = bytes - discard(this.#inFlight, bytes, sent)
    for (const chunk of sent ?? []) this.#router.host.free?.(chunk)
    if (tunnel !== undefined) rest -= discard(tunnel.unsent, rest)
    // the end of the stream counts as one byte
    invariant(rest <= 1 || !this.#isRetaining, 'a stream keeps its bytes until they are acknowledged')
    if (tunnel === undefined) return
    tunnel.transmitted = Math.max(tunnel.transmitted, this.#acked)
    tunnel.windowBytes = Math.min(tunnel.windowBytes + bytes, MAX_WINDOW_BYTES)
  }

  /** Sends as many segments as the window allows. If the node is closing, ignores the window and sends everything. */
  #transmit(tunnel: TunnelPath): void {
    const { token } = this
    while (this.#state !== 'closed') {
      const { route, unsent, transmitted: offset } = tunnel
      const hasMore = (offset - this.#acked < tunnel.windowBytes || this.#router.isClosed) && offset < this.#written
      if (!hasMore && !tunnel.owesSegment) return
      if (!this.#isAwaiting) this.#progressAt = this.#router.host.now()
      const bytes = hasMore ? take(unsent, MAX_SEGMENT_BYTES) : NO_BYTES
      const isLast = hasMore && this.#state === 'ended' && unsent.length === 0
      const isFirst = this.#isDialer && offset === 0 && this.#received === 0
      if (bytes.length > 0) this.#inFlight.push(bytes)
      tunnel.transmitted += bytes.length + Number(isLast)
      invariant(tunnel.transmitted <= this.#written, 'a tunnel sends only what has been written')
      tunnel.owesSegment = false
      const position = { epoch: this.#epoch, offset, ack: this.#read }
      this.#router.send({ tag: TUNNEL_TAGS.segment, route, token, ...position, isFirst, isLast, bytes })
    }
  }

  /** Defers a read. Segments arrive inside the delivery loop, so an immediate read would re-enter that loop. */
  #scheduleRead(): void {
    if (this.#isReadScheduled) return
    this.#isReadScheduled = true
    this.#router.host.defer(() => {
      this.#isReadScheduled = false
      const tunnel = this.#tunnel
      if (tunnel === undefined) return
      this.#readInbox(tunnel)
      this.#transmit(tunnel)
      if (this.#state === 'ended' && this.#acked === this.#written && this.#hasPeerEnded && tunnel.inbox.length === 0)
        return this.#close(undefined)
      if (this.#state === 'closed' || !tunnel.needsDrain || tunnel.unsent.length > 0) return
      tunnel.needsDrain = false
      this.listener.onDrain()
    })
  }

  #readInbox(tunnel: TunnelPath): void {
    while (this.#state !== 'closed' && !this.#isPaused && tunnel.inbox.length > 0) {
      const input = tunnel.inbox.shift() as Uint8Array | 'end'
      this.#read += input === 'end' ? 1 : input.length
      tunnel.owesSegment = true
      if (input === 'end') this.listener.onEnd()
      else this.listener.onData(input)
    }
  }

  #close(error: SocketError | undefined): void {
    if (this.#state === 'closed') return
    this.#release()
    this.listener.onClose(error)
  }

  #release(): void {
    this.#state = 'closed'
    this.#path?.tcp?.destroy()
    this.#previousTcp?.destroy()
    this.#router.remove(this)
  }
}

function sizeOf(chunks: Iterable<Uint8Array | 'end'>): number {
  let bytes = 0
  for (const chunk of chunks) bytes += chunk === 'end' ? 1 : chunk.length
  return bytes
}

/** Removes up to `maxBytes` from a queue of chunks, and returns them in one piece. */
function take(chunks: Fifo<Uint8Array>, maxBytes: number): Uint8Array {
  const parts: Uint8Array[] = []
  const joined = discard(chunks, maxBytes, parts)
  if (parts.length === 1) return parts[0] as Uint8Array
  const bytes = new Uint8Array(joined)
  let at = 0
  for (const part of parts) {
    bytes.set(part, at)
    at += part.length
  }
  return bytes
}

/** Removes up to `maxBytes` from a queue of chunks, and returns the number of bytes removed. */
function discard(chunks: Fifo<Uint8Array>, maxBytes: number, removed?: Uint8Array[]): number {
  let bytes = 0
  for (let chunk = chunks.first; chunk !== undefined && bytes < maxBytes; chunk = chunks.first) {
    const length = Math.min(chunk.length, maxBytes - bytes)
    if (length < chunk.length) chunks.replaceFirst(chunk.subarray(length))
    else chunks.shift()
    removed?.push(length < chunk.length ? chunk.subarray(0, length) : chunk)
    bytes += length
  }
  return bytes
}
