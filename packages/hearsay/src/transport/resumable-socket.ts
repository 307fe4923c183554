import { Fifo } from 'hearsay-common'
import type { PeerId } from '../core/env.ts'
import type { Host } from '../host/host.ts'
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
  readonly host: Pick<Host, 'now' | 'defer'>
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
  /** The route of the current tunnel. Undefined while the socket uses TCP directly. */
  route: Route | undefined
  readonly listener: ResumableListener
  readonly #router: SocketRouter
  readonly #isDialer: boolean
  #tcp: Socket | undefined
  /**
   * The stream's previous TCP socket. It stays open because the peer might still be reading from it, and would mistake
   * a close for the end of the stream.
   */
  #previousTcp: Socket | undefined
  /** The listener of the TCP socket that is in use. Events from any other socket are ignored. */
  #tcpListener: SocketListener | undefined
  #state: 'dialing' | 'open' | 'closed'
  #failure: { readonly error: SocketError; readonly dueAt: number } | undefined
  #epoch = 0
  /** The bytes that have been sent but not acknowledged. */
  #inFlight = new Fifo<Uint8Array>()
  #unsent = new Fifo<Uint8Array>()
  #isRetaining = true
  // Offsets in the outgoing stream. Its end counts as one byte.
  #written = 0
  #transmitted = 0
  #acked = 0
  #ackedInRecords = 0
  /** Bytes before this stream offset should be acknowledged soon. Not used in a tunnel. */
  #awaited = 0
  #progressAt = 0
  #windowBytes = MAX_SEGMENT_BYTES
  #isEnded = false
  #needsDrain = false
  // Offsets in the incoming stream.
  #received = 0
  #read = 0
  #reported = 0
  #reportedAt = Number.NEGATIVE_INFINITY
  #ackDueAt = Number.POSITIVE_INFINITY
  readonly #inbox = new Fifo<Uint8Array | 'end'>()
  /** Whether the stream has moved to a new TCP socket, and the peer's resumption header has not arrived yet. */
  #isResuming = false
  #repeatedBytes = 0
  #hasPeerEnded = false
  #isPaused = false
  #isReadScheduled = false
  #owesSegment = false

  constructor(router: SocketRouter, listener: ResumableListener, isDialer: boolean) {
    this.#router = router
    this.listener = listener
    this.#isDialer = isDialer
    this.#state = isDialer ? 'dialing' : 'open'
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
    return this.#failure !== undefined && this.route === undefined
  }

  /** Whether the peer has answered. If so, the peer knows about this socket. */
  get isKnownToPeer(): boolean {
    return this.#received > 0
  }

  /** Switches the stream to the TCP socket returned by `open`. Returns the listener for that socket's events. */
  useTcp(open: (listener: SocketListener) => Socket): SocketListener {
    const isCurrent = (): boolean => this.#tcpListener === listener
    const listener: SocketListener = {
      onConnect: () => isCurrent() && this.#onConnect(),
      onData: (chunk) => isCurrent() && this.#onData(chunk),
      onDrain: () => isCurrent() && this.listener.onDrain(),
      onEnd: () => isCurrent() && this.#onEnd(),
      onClose: (error) => isCurrent() && this.#onClose(error),
    }
    this.#tcpListener = listener
    this.#previousTcp?.destroy()
    this.#previousTcp = this.#tcp
    this.#tcp = open(listener)
    return listener
  }

  /**
   * Continues the stream on a new TCP socket, and returns the socket's listener. Returns `undefined` if the stream
   * cannot switch paths, or if `epoch` is outdated.
   * @param epoch - The sequence number of this path change. If the peer opened `tcp`, pass the epoch that the peer
   *   sent.
   */
  moveToTcp(tcp: Socket, epoch: number = this.#nextEpoch): SocketListener | undefined {
    if (epoch <= this.#epoch || !this.#isRetaining) return undefined
    const listener = this.useTcp(() => tcp)
    this.#epoch = epoch
    this.route = undefined
    this.#hasPeerEnded &&= this.#inbox.length === 0
    this.#inbox.clear()
    this.#received = this.#read
    this.#isResuming = true
    this.#progressAt = this.#router.host.now()
    this.expectAck()
    tcp.write(writeResumption({ token: this.token, epoch, offset: this.#acked, ack: this.#read }, this.secret))
    while (this.#unsent.length > 0) this.#inFlight.push(this.#unsent.shift() as Uint8Array)
    for (const chunk of this.#inFlight) tcp.write(chunk)
    if (this.#isEnded) tcp.end()
    if (this.#isPaused) tcp.pause()
    this.#router.host.defer(() => listener.onDrain())
    return listener
  }

  /**
   * Closes a stream whose TCP socket has failed, and reports the socket's error. Called when the peer turns out to be
   * directly reachable, which means that a relay would not help.
   */
  fail(): void {
    const error = this.#failure?.error
    this.#failure = undefined
    this.#close(error)
  }

  /**
   * Moves the stream to a tunnel. The TCP socket stays open until the peer has also switched, so that the peer does not
   * see an error.
   */
  moveTo(route: Route): void {
    this.#epoch = this.#nextEpoch
    this.#useRoute(route)
    if (this.#state !== 'dialing') return this.#transmit()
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
    this.#awaited = offset
    this.#router.watch(this)
  }

  /** Shortens the wait for the next acknowledgment. Called when the link appears to be broken. */
  suspect(): void {
    this.expectAck(this.#written + 1)
    this.#progressAt = Math.min(this.#progressAt, this.#router.host.now() - STALL_MS.direct + STALL_MS.dial)
  }

  /** Schedules an acknowledgment of the bytes read so far. It is due within `delayMs`. */
  oweAck(delayMs: number = ACK_DELAY_MS): void {
    if (this.token === 0 || this.route !== undefined || (delayMs > 0 && Number.isFinite(this.#ackDueAt))) return
    this.#ackDueAt = this.#router.host.now() + delayMs
    this.#router.watch(this)
  }

  /** Returns how many bytes the next record should acknowledge. The result can be 0. */
  takeAck(now: number): number {
    const bytes = this.#read - this.#reported
    const isDue = now >= this.#ackDueAt || now - this.#reportedAt >= ACK_INTERVAL_MS || bytes >= ACK_INTERVAL_BYTES
    if (this.token === 0 || this.route !== undefined || !isDue) return 0
    this.#reported = this.#read
    this.#reportedAt = now
    this.#ackDueAt = Number.POSITIVE_INFINITY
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
    if (this.hasFailed && now >= (this.#failure?.dueAt ?? 0)) this.#close(this.#failure?.error)
    else if (now >= this.#ackDueAt) this.listener.onAckDue()
    if (this.#state === 'closed') return false
    if (this.route !== undefined || this.hasFailed || this.#isAwaiting || Number.isFinite(this.#ackDueAt)) return true
    // the last few bytes can stay for long, and are views of large shared buffers
    if (this.#inFlight.length > 0) this.#inFlight.push(take(this.#inFlight, Number.POSITIVE_INFINITY).slice())
    return false
  }

  onSegment({ route, epoch, offset, ack, isLast, bytes }: Segment): void {
    if (!this.#isRetaining || (this.route === undefined && epoch <= this.#epoch)) return
    this.#tcp?.destroy()
    this.#tcp = undefined
    this.#acknowledge(ack)
    if (epoch > this.#epoch) {
      this.#epoch = epoch
      this.#useRoute(route.toReversed())
    }
    const isFull = this.#received - this.#read >= MAX_WINDOW_BYTES || this.#inbox.length >= MAX_INBOX_SEGMENTS
    const hasRoom = !this.#isPaused || !isFull
    if (offset <= this.#received && hasRoom && !this.#hasPeerEnded) {
      const fresh = bytes.slice(this.#received - offset)
      if (fresh.length > 0) this.#inbox.push(fresh)
      if (isLast) this.#inbox.push('end')
      this.#hasPeerEnded = isLast
      this.#received += fresh.length + Number(isLast)
    }
    this.#owesSegment ||= bytes.length > 0 || isLast
    this.#scheduleRead()
  }

  /** Called when the peer has closed its end of the tunnel. Data that the peer sent earlier is still read. */
  onReset(): void {
    if (this.route === undefined) return
    this.#router.host.defer(() => {
      if (this.route !== undefined) this.#close(this.#acked < this.#written - Number(this.#isEnded) ? RESET : undefined)
    })
  }

  // Socket implementation

  write(bytes: Uint8Array, hasMore = false): boolean {
    if (this.#state !== 'open' || this.#isEnded) return true
    this.#written += bytes.length
    if (this.route === undefined) {
      if (this.#isRetaining) this.#inFlight.push(bytes)
      if (this.#written - this.#acked > MAX_RETAINED_BYTES) this.stopRetaining()
      return (this.#tcp as Socket).write(bytes, hasMore)
    }
    this.#unsent.push(bytes)
    if (!hasMore) this.#transmit()
    this.#needsDrain = this.#unsent.length > 0
    return !this.#needsDrain
  }

  end(): void {
    if (this.#state !== 'open' || this.#isEnded) return
    this.#isEnded = true
    this.#written++
    if (this.route !== undefined) return this.#transmit()
    this.expectAck()
    this.#tcp?.end()
  }

  destroy(): void {
    if (this.#state === 'closed') return
    if (this.route !== undefined) this.#router.send({ tag: TUNNEL_TAGS.reset, route: this.route, token: this.token })
    this.#release()
  }

  pause(): void {
    this.#isPaused = true
    this.#tcp?.pause()
  }

  resume(): void {
    this.#isPaused = false
    this.#tcp?.resume()
    if (this.route !== undefined) this.#scheduleRead()
  }

  #onConnect(): void {
    this.#state = 'open'
    this.#progressAt = this.#router.host.now()
    this.listener.onConnect()
  }

  #onData(chunk: Uint8Array): void {
    if (this.#isResuming) return this.#onResumed(chunk)
    const repeated = Math.min(this.#repeatedBytes, chunk.length)
    this.#repeatedBytes -= repeated
    this.#received = this.#read += chunk.length - repeated
    if (repeated < chunk.length) this.listener.onData(repeated === 0 ? chunk : chunk.subarray(repeated))
  }

  #onResumed(chunk: Uint8Array): void {
    const header = readResumption(chunk)
    if (header === undefined || !isAuthentic(header, this.secret) || header.offset > this.#received)
      return this.#close(NOT_RESUMED)
    this.#previousTcp?.destroy()
    this.#previousTcp = undefined
    this.#isResuming = false
    this.#failure = undefined
    this.#repeatedBytes = this.#received - header.offset
    this.#acknowledge(header.ack)
    this.oweAck()
    this.#onData(chunk.subarray(RESUMPTION_BYTES))
  }

  #onEnd(): void {
    if (this.#isResuming) return this.#close(NOT_RESUMED)
    if (this.#hasPeerEnded) return
    this.#hasPeerEnded = true
    this.#received = ++this.#read
    this.listener.onEnd()
  }

  /**
   * Handles the close of the TCP socket. After an error, this method looks for a relay before giving up: a firewall may
   * be blocking only the direct path.
   */
  #onClose(error: SocketError | undefined): void {
    if (error === undefined || this.#hasPeerEnded || !this.#isRetaining) return this.#close(error)
    const dueAt = this.#router.host.now() + FAILURE_DELAY_MS[error.refused ? 'refused' : 'other']
    this.#failure ??= { error, dueAt }
    if (!this.#router.onFailure(this)) this.fail()
  }

  get #isAwaiting(): boolean {
    return this.#isResuming || this.#acked < (this.route === undefined ? this.#awaited : this.#transmitted)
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
  #useRoute(route: Route): void {
    for (const chunk of this.#unsent) this.#inFlight.push(chunk)
    this.#unsent = this.#inFlight
    this.#inFlight = new Fifo()
    this.#transmitted = this.#acked
    this.#windowBytes = MAX_SEGMENT_BYTES
    this.#ackDueAt = Number.POSITIVE_INFINITY
    this.#needsDrain = true
    this.#owesSegment = this.#state === 'open'
    this.route = route
    this.#tcpListener = this.#failure = undefined
    this.#isResuming = false
    this.#router.watch(this)
    this.#scheduleRead()
  }

  #acknowledge(offset: number): void {
    let bytes = Math.min(offset, this.#written) - this.#acked
    if (!(bytes > 0)) return
    this.#acked += bytes
    this.#transmitted = Math.max(this.#transmitted, this.#acked)
    this.#progressAt = this.#router.host.now()
    this.#windowBytes = Math.min(this.#windowBytes + bytes, MAX_WINDOW_BYTES)
    for (const chunks of [this.#inFlight, this.#unsent]) bytes -= discard(chunks, bytes)
  }

  /** Sends as many segments as the window allows. If the node is closing, ignores the window and sends everything. */
  #transmit(): void {
    const { route, token } = this
    if (route === undefined) return
    while (this.#state === 'open') {
      const isWindowOpen = this.#transmitted - this.#acked < this.#windowBytes || this.#router.isClosed
      const hasMore = isWindowOpen && this.#transmitted < this.#written
      if (!hasMore && !this.#owesSegment) return
      if (!this.#isAwaiting) this.#progressAt = this.#router.host.now()
      const offset = this.#transmitted
      const bytes = hasMore ? take(this.#unsent, MAX_SEGMENT_BYTES) : NO_BYTES
      const isLast = hasMore && this.#isEnded && this.#unsent.length === 0
      const isFirst = this.#isDialer && offset === 0 && this.#received === 0
      if (bytes.length > 0) this.#inFlight.push(bytes)
      this.#transmitted += bytes.length + Number(isLast)
      this.#owesSegment = false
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
      if (this.route === undefined) return
      this.#readInbox()
      this.#transmit()
      if (this.#isEnded && this.#acked === this.#written && this.#hasPeerEnded && this.#inbox.length === 0)
        return this.#close(undefined)
      if (this.#state !== 'open' || !this.#needsDrain || this.#unsent.length > 0) return
      this.#needsDrain = false
      this.listener.onDrain()
    })
  }

  #readInbox(): void {
    while (this.#state === 'open' && !this.#isPaused && this.#inbox.length > 0) {
      const input = this.#inbox.shift() as Uint8Array | 'end'
      this.#read += input === 'end' ? 1 : input.length
      this.#owesSegment = true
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
    this.#tcpListener = undefined
    this.#tcp?.destroy()
    this.#previousTcp?.destroy()
    this.#router.remove(this)
  }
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
    removed?.push(chunk.subarray(0, length))
    bytes += length
  }
  return bytes
}
