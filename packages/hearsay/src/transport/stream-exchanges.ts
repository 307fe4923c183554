import { DurationHistogram, type ExchangeStats, WireError } from 'hearsay-common'
import { type Slot, SocketBudget, type SocketLimits, UNAUTHENTICATED_LIMITS } from 'hearsay-common/io'
import { LABEL_HEADER } from '../codec/frame/label.ts'
import type { StreamCodec, StreamReader } from '../codec/index.ts'
import type { PeerId } from '../core/env.ts'
import type { UndeliverableEvent } from '../core/event.ts'
import type { Message } from '../core/message.ts'
import type { Host } from '../host/host.ts'
import type { Socket, SocketError, SocketListener } from '../host/network.ts'
import { type Refusal, type StreamAck, type StreamPing, SWIM_TAGS } from '../membership/swim/messages.ts'
import { isForeignRefusal } from './cluster-guard.ts'
import { CONNECTION_MARKER } from './connection.ts'
import { reportEviction, type TransportContext } from './context.ts'
import { WATCH_MARKER } from './exit-watcher.ts'
import { CLASSES } from './frames.ts'

/**
 * The limits on authenticated inbound streams. Without them, an attacker could open many streams by replaying a
 * request.
 */
const ANSWERING_LIMITS: SocketLimits = { ...UNAUTHENTICATED_LIMITS, name: 'unread responses', maxSockets: 1024 }
/**
 * The limits on outbound streams. They are needed because discovery may return an untrusted host, and a response is
 * buffered in full before it can be authenticated.
 */
const DIAL_LIMITS: SocketLimits = {
  ...UNAUTHENTICATED_LIMITS,
  name: 'incomplete responses',
  maxSockets: Number.POSITIVE_INFINITY,
  maxSocketsPerHost: Number.POSITIVE_INFINITY,
}

/** If a TCP ping has not connected within this time, the link is assumed to be broken. */
const SLOW_DIAL_MS = 500
const OTHER_PROGRAM = "the response could not be decoded; is this the peer's gossip port?"
const FOREIGN = { cause: 'foreign' } as const

/** Why an exchange has failed. */
type Failure = Pick<UndeliverableEvent, 'reason' | 'refused' | 'cause'>

/** Receives the output of {@link StreamExchanges}. */
export interface StreamListener {
  onMessage(from: PeerId, message: Message): void
  onUndeliverable(to: PeerId, message: Message, failure: Failure): void
  /** Called when a TCP ping fails to connect, or is slow to connect. */
  onUnreachable(peer: PeerId): void
  /** Called when a peer opens a persistent connection. Returns the socket's new listener. */
  onConnection(socket: Socket, host: string, firstChunk: Uint8Array): SocketListener
  /** Called when a peer opens an idle connection, to watch for this process's exit. Returns the socket's new listener. */
  onWatch(socket: Socket, host: string): SocketListener
}

interface Inbound {
  readonly socket: Socket
  readonly from: PeerId
  readonly deadline: Deadline
  /**
   * The reader for the request. It becomes undefined once the request is handled or rejected, so that its bytes are
   * freed.
   */
  reader: StreamReader | undefined
  budget: SocketBudget
  slot: Slot
}

/**
 * Implements memberlist's TCP streams, which carry one request and one response per connection. The dialer sends the
 * request. The acceptor responds and closes the connection.
 */
export class StreamExchanges {
  readonly #context: TransportContext
  readonly #codec: StreamCodec
  readonly #listener: StreamListener
  readonly #inbound = new Set<Inbound>()
  readonly #answering: SocketBudget
  readonly #dialing: SocketBudget
  /** One cancel function per outbound exchange. */
  readonly #dials = new Set<() => void>()
  readonly #durations = { answered: new DurationHistogram(), failed: new DurationHistogram() }
  /** The stream of the request in progress, until its response is sent. */
  #request: Inbound | undefined

  constructor(context: TransportContext, codec: StreamCodec, listener: StreamListener) {
    this.#context = context
    this.#codec = codec
    this.#listener = listener
    this.#answering = new SocketBudget(
      ANSWERING_LIMITS,
      () => context.host.now(),
      context.host.network.maxSocketsPerGroup,
    )
    this.#dialing = new SocketBudget(DIAL_LIMITS, () => context.host.now())
  }

  /** Durations of the push-pull exchanges that this node started. */
  get exchanges(): ExchangeStats {
    return { answered: this.#durations.answered.stats, failed: this.#durations.failed.stats }
  }

  /** Responds to the peer's pending request, or starts a new exchange. */
  send(to: PeerId, message: Message): void {
    const request = this.#request
    if (request?.from !== to) return this.#dial(to, message)
    this.#request = undefined
    this.#respond(request, this.#codec.encode(message, 'acceptor', request.reader?.responseCipher))
  }

  /** Accepts an inbound socket. The first byte shows whether the socket carries a stream or a persistent connection. */
  accept(socket: Socket, ip: Uint8Array, port: number): SocketListener {
    const { host, counters, drops, timeoutMs, unauthenticated: budget } = this.#context
    const from = host.network.book.intern(ip, port)
    const remoteHost = host.network.book.hostOf(from)
    host.network.book.pin(from)
    counters.streamsAccepted++
    const deadline = new Deadline(host, timeoutMs, () => {
      if (inbound.reader !== undefined) drops.count('ERR_TIMEOUT')
      this.#destroy(inbound)
    })
    const slot = budget.add(remoteHost, (reason) => this.#evict(inbound, reason))
    const inbound: Inbound = { socket, from, deadline, reader: this.#codec.reader('acceptor'), budget, slot }
    this.#inbound.add(inbound)
    const forwarder: Forwarder = new Forwarder({
      onConnect() {},
      onDrain: () => {
        deadline.extend()
        inbound.budget.charge(inbound.slot, 0)
      },
      onClose: () => this.#forget(inbound),
      onData: (chunk) => {
        if (inbound.reader === undefined) return
        const isWatch = chunk.length === 1 && chunk[0] === WATCH_MARKER
        if (slot.bytes > 0 || (chunk[0] !== CONNECTION_MARKER && !isWatch))
          return this.#onRequestData(inbound, inbound.reader, chunk)
        this.#forget(inbound)
        if (isWatch) return void (forwarder.target = this.#listener.onWatch(socket, remoteHost))
        forwarder.target = this.#listener.onConnection(socket, remoteHost, chunk)
        forwarder.onData(chunk)
      },
      onEnd: () => {
        const { reader } = inbound
        if (reader === undefined) return
        // A connection without data is a port check, or a dial that was abandoned because both nodes dialed.
        if (slot.bytes > 0) this.#decode(from, () => reader.end())
        socket.end()
      },
    })
    return forwarder
  }

  close(): void {
    for (const inbound of this.#inbound) this.#destroy(inbound)
    for (const abort of this.#dials) abort()
  }

  #dial(to: PeerId, message: Message): void {
    const { host, counters, timeoutMs, keyring, signer } = this.#context
    const { book } = host.network
    const reader = this.#codec.reader('dialer')
    const startedAt = host.now()
    const isOneWay = message.tag === SWIM_TAGS.userData
    const onUnreachable = (): void => this.#listener.onUnreachable(to)
    let cancelSlowDial = message.tag === SWIM_TAGS.streamPing ? host.schedule(SLOW_DIAL_MS, onUnreachable) : undefined
    const abort = (): void => {
      cancelSlowDial?.()
      this.#dials.delete(abort)
      this.#dialing.release(slot)
      deadline.cancel()
      socket.destroy()
      book.unpin(to)
    }
    const finish = (reason: string | undefined, details: Partial<Failure> = {}, response?: Message): void => {
      if (!this.#dials.has(abort)) return
      if (cancelSlowDial !== undefined) onUnreachable()
      abort()
      if (message.tag === SWIM_TAGS.pushPull)
        this.#durations[reason === undefined ? 'answered' : 'failed'].add(host.now() - startedAt)
      const text = hasConnected || details.refused === true ? (reason ?? '') : `cannot connect: ${reason}`
      const cause = firstByte === undefined && details.refused !== true ? 'silent' : undefined
      const failure: Failure = { reason: text, refused: false, cause, ...details }
      if (reason !== undefined) this.#listener.onUndeliverable(to, message, failure)
      else if (response !== undefined) this.#listener.onMessage(to, response)
    }
    let hasConnected = false
    let hasResponse = false
    let firstByte: number | undefined
    const onEnd = (error?: SocketError): void => {
      const reason = error?.message ?? (isOneWay ? undefined : 'the connection was closed without a response')
      if (!hasResponse) finish(reason, error?.isUntrusted ? { cause: undefined } : { refused: error?.refused === true })
    }
    const deadline = new Deadline(host, timeoutMs, finish)
    const slot = this.#dialing.add(book.hostOf(to), (reason) => {
      reportEviction(this.#context, slot.host, reason)
      finish(reason)
    })
    const socket = host.network.connect(to, {
      onConnect: () => {
        if (!this.#dials.has(abort)) return
        cancelSlowDial?.()
        cancelSlowDial = undefined
        hasConnected = true
        deadline.extend()
        this.#write(socket, this.#codec.encode(message, 'dialer', keyring && signer?.wrap(keyring, 'stream', to)))
        if (isOneWay) socket.end()
      },
      onData: (chunk) => {
        if (!this.#dials.has(abort) || hasResponse) return
        deadline.extend()
        counters.bytesReceived += chunk.length
        firstByte ??= chunk[0]
        const response = this.#decode(to, () => reader.push(chunk))
        if (response === undefined) return this.#dialing.charge(slot, slot.bytes + chunk.length)
        if (response instanceof WireError && isText(firstByte)) return finish(OTHER_PROGRAM, FOREIGN)
        if (response instanceof WireError)
          return finish(undecodableReason(response), isForeign(response) ? FOREIGN : {})
        this.#dialing.trust(slot.host)
        this.#context.unauthenticated.trust(slot.host)
        const foreign = this.#context.guard.checkStream(to, response)
        if (foreign !== undefined) return finish(foreign.reason, FOREIGN)
        if (isForeignRefusal(response)) return finish(`refused: ${response.reason}`, FOREIGN)
        hasResponse = true
        deadline.cancel()
        const handle = (): void => finish(responseError(message, response), {}, response)
        this.#prepare(to, response, () => this.#dials.has(abort), handle)
      },
      onDrain: () => deadline.extend(),
      onEnd,
      onClose: onEnd,
    })
    counters.streamsOpened++
    this.#dials.add(abort)
    book.pin(to) // otherwise the id could be reused before the outcome is reported
  }

  #onRequestData(inbound: Inbound, reader: StreamReader, chunk: Uint8Array): void {
    const { socket, from, budget, slot } = inbound
    this.#context.counters.bytesReceived += chunk.length
    inbound.deadline.extend()
    const request = this.#decode(from, () => reader.push(chunk))
    if (request === undefined) return budget.charge(slot, slot.bytes + chunk.length)
    if (request instanceof WireError) return this.#reject(inbound, request)
    const foreign = this.#context.guard.checkStream(from, request)
    if (foreign !== undefined)
      return this.#refuse(inbound, this.#codec.encode(foreign, 'acceptor', reader.responseCipher))
    budget.release(slot)
    budget.trust(slot.host)
    inbound.budget = this.#answering
    inbound.slot = this.#answering.add(slot.host, slot.evict)
    inbound.reader = undefined
    const handle = (): void => {
      inbound.reader = reader
      this.#request = inbound
      try {
        this.#listener.onMessage(from, request)
      } finally {
        this.#request = inbound.reader = undefined
      }
      if (this.#inbound.has(inbound)) socket.end()
    }
    const hold = (): void => this.#answering.charge(inbound.slot, slot.bytes + chunk.length)
    this.#prepare(from, request, () => this.#inbound.has(inbound), handle, hold)
  }

  /** Checks a message's signatures in the delivery loop. Then calls `handle` if the exchange is still open. */
  #prepare(from: PeerId, message: Message, isOpen: () => boolean, handle: () => void, onWait?: () => void): void {
    const { listener, loop, signer } = this.#context
    const steps = signer && listener.prepare?.(from, message)
    if (signer === undefined || steps === undefined) return handle()
    const sender = signer.lastSender
    const deliverNext = (): number => {
      if (!isOpen()) return 0
      signer.lastSender = sender
      if (steps.next().done === true) handle()
      else loop.add(queue, from)
      return 0
    }
    const queue = { trafficClass: CLASSES.bulk, deliverNext }
    onWait?.()
    loop.add(queue, from)
    loop.run()
  }

  /** Runs a step of a stream reader. If the input is malformed, counts the error and returns it. */
  #decode<T>(peer: PeerId, step: () => T): T | WireError {
    try {
      return step()
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      const { drops, host } = this.#context
      drops.warn(error.code, `dropped a stream: ${error.message}`, host.network.book.hostOf(peer))
      return error
    }
  }

  /**
   * Rejects an inbound stream. If the error concerns encryption, the label or strict mode, sends the reason to the
   * dialer. For any other error, closes the connection silently.
   */
  #reject(inbound: Inbound, error: WireError): void {
    // a refusal would be encrypted for this node's label, so the dialer could not read it
    if (error.code === 'ERR_FOREIGN_LABEL') return this.#refuse(inbound, Uint8Array.of(LABEL_HEADER, 0))
    const reason = REFUSALS[error.code] ?? STRICT_REFUSALS[error.code]
    if (reason === undefined) return this.#destroy(inbound)
    const refusal: Refusal = { tag: SWIM_TAGS.refusal, reason }
    this.#refuse(inbound, this.#codec.encode(refusal, 'acceptor'))
  }

  #refuse(inbound: Inbound, response: Uint8Array): void {
    inbound.reader = undefined
    this.#respond(inbound, response)
    inbound.socket.end()
  }

  #respond({ socket, budget, slot }: Inbound, bytes: Uint8Array): void {
    budget.charge(slot, this.#write(socket, bytes) ? 0 : bytes.length)
  }

  #write(socket: Socket, bytes: Uint8Array): boolean {
    this.#context.counters.bytesSent += bytes.length
    return socket.write(bytes)
  }

  #evict(inbound: Inbound, reason: string): void {
    reportEviction(this.#context, inbound.slot.host, reason)
    this.#destroy(inbound)
  }

  #destroy(inbound: Inbound): void {
    inbound.socket.destroy()
    this.#forget(inbound)
  }

  #forget(inbound: Inbound): void {
    if (!this.#inbound.delete(inbound)) return
    inbound.reader = undefined
    inbound.budget.release(inbound.slot)
    inbound.deadline.cancel()
    this.#context.host.network.book.unpin(inbound.from)
  }
}

/**
 * The deadline of a stream exchange. The exchange may be idle for one timeout period, and may last two periods in
 * total.
 */
class Deadline {
  readonly #host: Host
  readonly #timeoutMs: number
  readonly #onExpired: (reason: string) => void
  readonly #endsAt: number
  #cancel: (() => void) | undefined

  constructor(host: Host, timeoutMs: number, onExpired: (reason: string) => void) {
    this.#host = host
    this.#timeoutMs = timeoutMs
    this.#onExpired = onExpired
    this.#endsAt = host.now() + 2 * timeoutMs
    this.#start()
  }

  /** Restarts the idle timeout. */
  extend(): void {
    if (this.#cancel === undefined) return
    this.#cancel()
    this.#start()
  }

  cancel(): void {
    this.#cancel?.()
    this.#cancel = undefined
  }

  #start(): void {
    const timeoutMs = this.#timeoutMs
    const remainingMs = Math.max(0, this.#endsAt - this.#host.now())
    this.#cancel = this.#host.schedule(Math.min(timeoutMs, remainingMs), () =>
      this.#onExpired(
        remainingMs < timeoutMs
          ? `no complete response within ${2 * timeoutMs} ms`
          : `no response within ${timeoutMs} ms`,
      ),
    )
  }
}

/**
 * Forwards socket events to a replaceable listener. The listener is replaced when the socket turns out to be a
 * persistent connection.
 */
class Forwarder implements SocketListener {
  target: SocketListener

  constructor(target: SocketListener) {
    this.target = target
  }

  onConnect(): void {}

  onData(chunk: Uint8Array): void {
    this.target.onData(chunk)
  }

  onDrain(): void {
    this.target.onDrain()
  }

  onEnd(): void {
    this.target.onEnd()
  }

  onClose(error?: SocketError): void {
    this.target.onClose(error)
  }
}

/**
 * Validates `response` against `request`. Returns the problem, or undefined if there is none. A refusal is a valid
 * response to a push-pull, but not to a ping.
 */
function responseError(request: Message, response: Message): string | undefined {
  if (request.tag === SWIM_TAGS.pushPull) {
    const matches = response.tag === SWIM_TAGS.pushPullReply || response.tag === SWIM_TAGS.refusal
    return matches ? undefined : 'the response is not a member list'
  }
  if (response.tag === SWIM_TAGS.refusal) return `refused: ${(response as Refusal).reason}`
  const matches =
    response.tag === SWIM_TAGS.streamAck && (response as StreamAck).sequence === (request as StreamPing).sequence
  return matches ? undefined : 'the response is not an ack for the ping'
}

/**
 * Returns whether an undecodable response comes from another cluster or program. An encryption mismatch or a
 * strict-mode refusal does not count, because a member of this cluster can cause either.
 */
function isForeign({ code }: WireError): boolean {
  return !(code in REFUSALS || code in STRICT_REFUSALS)
}

/**
 * Returns whether a response starts with a printable character. HTTP, SSH and Redis responses do, but a memberlist
 * response never does.
 */
function isText(firstByte = 0): boolean {
  return firstByte >= 0x20 && firstByte < 0x7f
}

/** Explains why a response could not be decoded. */
function undecodableReason({ code, message }: WireError): string {
  return (
    MISMATCHES[code] ??
    (code in STRICT_REFUSALS ? message : undefined) ??
    `the response could not be decoded: ${message}; is this the peer's gossip port?`
  )
}

const PRIVATE_KEY_HINT =
  'a node without bind and join makes a private key, so give it a bind, or give both the same key'
const MISMATCHES: Readonly<Record<string, string>> = {
  ERR_FOREIGN_LABEL: 'ERR_FOREIGN_LABEL: the two nodes have different labels',
  ERR_NOT_ENCRYPTED: `this node has a key, but the peer has none; ${PRIVATE_KEY_HINT}`,
  ERR_ENCRYPTED: `the peer has a key, but this node has none; ${PRIVATE_KEY_HINT}`,
  ERR_WRONG_KEY: `the peer probably has a different key: no installed key decrypts its response; ${PRIVATE_KEY_HINT}`,
}

/** The error message that a peer sends if it has none of this node's encryption keys. */
export const WRONG_KEY_REFUSAL = 'No installed keys could decrypt the message'

/** memberlist's exact error messages, so that operators can search for them. */
const REFUSALS: Readonly<Record<string, string>> = {
  ERR_NOT_ENCRYPTED: 'Encryption is configured but remote state is not encrypted',
  ERR_ENCRYPTED: 'Remote state is encrypted and encryption is not configured',
  ERR_WRONG_KEY: WRONG_KEY_REFUSAL,
}

/** The error messages that a node in strict mode sends when it refuses a peer. */
const STRICT_REFUSALS: Readonly<Record<string, string>> = {
  ERR_STRICT_MODE: 'only one of the two nodes runs in strict mode',
  ERR_UNTRUSTED: "neither the peer's strict.operators nor its strict.allow vouches for this node's key",
  ERR_REVOKED: "an operator has revoked this node's key",
}
