import { encodeUtf8, Slab, toHex, WireError } from 'hearsay-common'
import type { PeerId } from '../core/env.ts'
import { invariant } from '../core/invariant.ts'
import { HANDSHAKE_MESSAGE_BYTES, type Handshake, type RecordCipher } from '../host/host.ts'
import type { SocketError } from '../host/network.ts'
import type { TransportContext } from './context.ts'
import { deriveSecret } from './keyring.ts'
import type { Sender } from './packet-signer.ts'
import type { PartialMessages } from './receive-queues.ts'
import type { ResumableListener, ResumableSocket } from './resumable-socket.ts'
import type { Route } from './tunnel-protocol.ts'

/**
 * The first byte of a persistent connection (`h`). It cannot be confused with a memberlist stream, whose first byte is
 * either 244 or less than 14.
 */
export const CONNECTION_MARKER = 0x68
const WIRE_VERSION = 2
/** The label for deriving the handshake's pre-shared key from the cluster key. */
const PSK_PURPOSE = 'hearsay connection'
/** The maximum size of a record before the peer's hello has been verified. */
const MAX_HANDSHAKE_RECORD_BYTES = 4096

/**
 * The reasons for refusing a connection. A reason is encoded as its index plus one. The code 0 means that the
 * connection is accepted.
 */
const REFUSALS = [
  ['ERR_FOREIGN_LABEL', 'the two nodes have different labels'],
  ['ERR_NOT_ENCRYPTED', 'the dialing node has no key, but the accepting node requires encryption'],
  ['ERR_ENCRYPTED', 'the dialing node uses encryption, but the accepting node has no key'],
  ['ERR_WRONG_KEY', "the accepting node does not have the dialing node's key"],
] as const

const EMPTY: Uint8Array = new Uint8Array(0)
const TAG_BYTES = 16
/** Records up to this size are copied into one buffer before they are written. Larger records are written in parts. */
const MAX_JOINED_BYTES = 8000
/**
 * The pre-shared key that tunnels use if the cluster has no encryption key. Tunnels need their own encryption even with
 * TLS, because TLS ends at the relay.
 */
const TUNNEL_KEY = new Uint8Array(32)

// Scratch space, shared by all nodes in the process.
const slab = new Slab()
/**
 * Reusable buffers for assembling large encrypted records. Allocating a buffer would cost more than decrypting the
 * record.
 */
const spareBuffers: ArrayBufferLike[] = []
const MAX_SPARE_BUFFERS = 32

/**
 * - `dialing`: the socket of an outbound connection has not connected yet.
 * - `preamble`, `handshake`: waiting for the peer's marker and version (`preamble`), then for its handshake record.
 * - `refused`: this side has refused an inbound connection, and waits for the dialer to close the socket.
 * - `hello`: waiting for the peer's hello. If this side dialed, it has already sent its own hello.
 * - `identified`: the peer's hello has arrived.
 * - `accepted`: this side has sent its hello on an inbound connection, and waits for the dialer to use the connection.
 * - `closing`: this side has sent its last record, and reads until the peer has done the same.
 */
type State =
  | 'dialing'
  | 'preamble'
  | 'handshake'
  | 'refused'
  | 'hello'
  | 'identified'
  | 'accepted'
  | 'open'
  | 'closing'
  | 'closed'

/** The reason why a connection closed unexpectedly. */
export interface Failure extends SocketError {
  /** Whether the peer accepted the socket, but then failed to answer like a hearsay node. */
  readonly isUnanswered: boolean
}

/**
 * Receives the events of a {@link Connection}. For an inbound connection, the optional callbacks are not needed until
 * the peer's hello arrives.
 */
export interface ConnectionListener {
  /**
   * Called when a dialer's handshake record has been validated. The record may still be a replay.
   * @param message - The Noise message, which is empty if no encryption key is set.
   * @throws WireError to reject the handshake. The connection then closes before any key exchange is computed.
   */
  onHandshake?(message: Uint8Array): void
  /** Returns the hello that a dialer sends. */
  hello?(connection: Connection): Uint8Array
  /** @throws WireError if the hello is invalid */
  onHello(connection: Connection, hello: Uint8Array): void
  /**
   * Returns whether it has kept a view of the record.
   * @throws WireError if the record is invalid
   */
  onRecord?(connection: Connection, record: Uint8Array): boolean
  onDrain?(): void
  onAckDue?(): void
  /**
   * Called when the connection has stalled and must be replaced. The replacement can use `route`, or the direct path if
   * `route` is undefined.
   */
  onRoute?(connection: Connection, route: Route | undefined): void
  /** Called when an orderly close begins. No more records may be written. */
  onEnding?(connection: Connection): void
  /**
   * Called when the connection has closed. No other callback follows. If `failure` is undefined, no records were lost
   * in either direction.
   */
  onClose(connection: Connection, failure: Failure | undefined): void
}

/**
 * A TCP connection between two hearsay nodes. It starts with a handshake, and then carries length-prefixed records. The
 * records are encrypted if the cluster has a key. An empty record announces an orderly close. See
 * docs/internals/wire.md.
 */
export class Connection implements ResumableListener {
  readonly socket: ResumableSocket
  readonly isOutbound: boolean
  /** The peer's IP address, for warnings. */
  readonly remoteHost: string
  listener: ConnectionListener
  state: State
  /** The cluster key that authenticates the connection. */
  key: Uint8Array | undefined
  /** False while the socket's send buffer is full. */
  isWritable = true
  /** Whether the connection has ever been in the state `open`. */
  wasOpen = false
  /**
   * Whether this node has accepted the inbound connection by sending its hello. From then on, the peer may send
   * messages.
   */
  wasAccepted = false
  partials: PartialMessages | undefined
  /** In strict mode, the signer of the peer's hello. */
  sender: Sender | undefined
  readonly #context: TransportContext
  #handshake: Handshake | undefined
  #cipher: RecordCipher | undefined
  /**
   * The hash of the handshake. In strict mode, the signature of a hello message covers this hash. The hello is
   * therefore valid only on this connection.
   */
  #binding = ''
  #cancelDeadline: (() => void) | undefined
  #hasPeerEnded = false
  /** The route to redial if the connection closes before the peer's hello arrives. */
  #fallbackRoute: Route | undefined
  /** The first byte of a record's two-byte length, if the second byte has not arrived yet. Otherwise -1. */
  #highByte = -1
  /** The buffer for a record that arrives in several chunks. */
  #record: Uint8Array | undefined
  #filled = 0

  /**
   * @param remote - For an outbound connection, the peer to dial and the key to use. For an inbound connection, the
   *   remote host.
   */
  constructor(
    context: TransportContext,
    listener: ConnectionListener,
    remote: { readonly peer: PeerId; readonly key: Uint8Array | undefined } | { readonly host: string },
    openSocket: (listener: ResumableListener) => ResumableSocket,
  ) {
    const { network } = context.host
    this.#context = context
    this.listener = listener
    this.isOutbound = 'peer' in remote
    this.state = this.isOutbound ? 'dialing' : 'preamble'
    this.key = 'peer' in remote ? remote.key : undefined
    this.remoteHost = 'peer' in remote ? network.book.hostOf(remote.peer) : remote.host
    this.socket = openSocket(this)
    this.#setDeadline('no connection')
  }

  /** Sends the acceptor's hello. */
  accept(hello: Uint8Array): void {
    this.state = 'accepted'
    this.wasAccepted = true
    this.#writeHello(hello)
    this.socket.expectAck()
  }

  /** Refuses an inbound connection: sends `hello`, and then ends the socket. */
  refuse(hello: Uint8Array): void {
    this.state = 'refused'
    this.#writeHello(hello)
    this.socket.end()
  }

  /** Marks the handshake as complete. */
  open(): void {
    invariant(
      this.state === (this.isOutbound ? 'identified' : 'accepted'),
      'a connection opens once, after both hellos',
    )
    this.state = 'open'
    this.wasOpen = true
    this.#clearDeadline()
  }

  /** Sends a record. The bytes are copied. */
  write(plain: Uint8Array): void {
    invariant(this.#cipher !== undefined || this.key === undefined, 'a connection with a key encrypts every record')
    const parts = this.#cipher?.encrypt(plain) ?? [plain]
    const length = plain.length + (this.#cipher === undefined ? 0 : TAG_BYTES)
    invariant(length <= 0xffff, "a record's length fits in its prefix")
    if (parts.length === 1 || length <= MAX_JOINED_BYTES) return this.#send(joined(length, parts))
    this.#send(prefixOf(length, 0), true)
    for (const part of parts) this.#send(part, part !== parts.at(-1))
  }

  /** Closes the connection without losing records in either direction. */
  end(): void {
    if (this.state !== 'open') return
    this.state = 'closing'
    this.write(EMPTY)
    this.socket.end()
    this.#setDeadline('no orderly close')
    this.listener.onEnding?.(this)
  }

  /** Stops reading from the socket. If a chunk has already been read, its records are still reported. */
  pause(): void {
    this.socket.pause()
  }

  resume(): void {
    this.socket.resume()
  }

  /** Closes the connection at once. */
  destroy(message: string): void {
    if (this.state === 'closed') return
    this.socket.destroy()
    this.#finish({ message, refused: false })
  }

  /** Stops using the connection, but lets the socket send the data that has been written. Used when the node closes. */
  release(): void {
    if (this.state !== 'open') return this.destroy('the node has closed')
    this.socket.end()
    this.#finish(undefined)
  }

  onConnect(): void {
    if (this.state === 'closed') return
    this.state = 'preamble'
    const label = encodeUtf8(this.#context.label ?? '')
    const key = this.key ?? this.#tunnelKey
    this.#handshake = key && this.#startHandshake('initiator', key, label)
    this.#writeHandshake([label.length, ...label, ...(this.#handshake?.write() ?? EMPTY)])
  }

  onData(chunk: Uint8Array): void {
    const isEncrypted = this.#cipher !== undefined
    this.#context.counters.bytesReceived += chunk.length
    try {
      for (let at = 0; at < chunk.length && this.state !== 'closed'; ) at = this.#read(chunk, at)
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      this.#reject(error.message)
    }
    if (isEncrypted && this.socket.route === undefined) this.#context.host.free?.(chunk)
    this.#context.loop.run()
  }

  onDrain(): void {
    this.isWritable = true
    if (this.state === 'open') this.listener.onDrain?.()
  }

  onAckDue(): void {
    this.listener.onAckDue?.()
  }

  onRoute(route: Route | undefined): void {
    if (route === undefined) return this.listener.onRoute?.(this, route)
    if (this.socket.route !== undefined) return this.socket.moveTo(route)
    const hasSentToken = this.state !== 'dialing' && this.state !== 'preamble' && this.state !== 'handshake'
    if (!this.socket.canMove || !hasSentToken) return this.listener.onRoute?.(this, route)
    this.#fallbackRoute = route
    this.socket.moveTo(route)
  }

  onEnd(): void {
    if (this.#hasPeerEnded || this.state === 'closed') return
    const isTruncated = this.#highByte >= 0 || this.#record !== undefined
    if (isTruncated && !this.wasOpen) this.#reject('truncated input')
    else this.destroy('the peer closed the connection')
  }

  onClose(error?: SocketError): void {
    if (this.state === 'closed') return
    if (this.state === 'hello' && this.#fallbackRoute !== undefined)
      return this.listener.onRoute?.(this, this.#fallbackRoute)
    this.#finish(error ?? (this.#hasPeerEnded ? undefined : { message: 'the connection closed', refused: false }))
  }

  get #reliesOnTls(): boolean {
    return this.#context.keyring === undefined && this.#context.host.network.certificateExpiresAt !== undefined
  }

  get #tunnelKey(): Uint8Array | undefined {
    return this.#reliesOnTls && this.socket.route !== undefined ? TUNNEL_KEY : undefined
  }

  /**
   * Parses part of `chunk`, starting at `at`, and returns the next position. An encrypted record is not copied if it
   * lies within one chunk.
   */
  #read(chunk: Uint8Array, at: number): number {
    if (this.state === 'refused') return chunk.length
    const record = this.#record
    if (record !== undefined) {
      const end = Math.min(chunk.length, at + record.length - this.#filled)
      record.set(chunk.subarray(at, end), this.#filled)
      this.#filled += end - at
      if (this.#filled < record.length) return end
      this.#record = undefined
      const isReusable = this.#usesSpareBuffer(record.length)
      this.#onRecord(record)
      if (isReusable && spareBuffers.length < MAX_SPARE_BUFFERS) spareBuffers.push(record.buffer)
      return end
    }
    if (this.#highByte < 0) {
      this.#highByte = chunk[at] as number
      return at + 1
    }
    const length = 256 * this.#highByte + (chunk[at] as number)
    const start = at + 1
    this.#highByte = -1
    if (this.state === 'preamble') {
      if (length !== 256 * CONNECTION_MARKER + WIRE_VERSION) throw malformed('unsupported wire version')
      this.state = 'handshake'
      return start
    }
    if (length > MAX_HANDSHAKE_RECORD_BYTES && (this.state === 'handshake' || this.state === 'hello'))
      throw malformed(`a handshake record of ${length} bytes is too large`)
    if (start + length <= chunk.length) {
      // Plugins get views of an unencrypted record, and the chunk's buffer may also hold other data of the process.
      const isShared = this.#cipher === undefined && chunk.length < chunk.buffer.byteLength
      this.#onRecord(isShared ? chunk.slice(start, start + length) : chunk.subarray(start, start + length))
      return start + length
    }
    this.#record = this.#usesSpareBuffer(length)
      ? new Uint8Array(spareBuffers.pop() ?? new ArrayBuffer(65_535), 0, length)
      : new Uint8Array(length)
    this.#filled = 0
    return start
  }

  #usesSpareBuffer(length: number): boolean {
    return this.#cipher !== undefined && length > MAX_HANDSHAKE_RECORD_BYTES
  }

  #onRecord(record: Uint8Array): void {
    if (this.state === 'handshake') return this.isOutbound ? this.#onResponse(record) : this.#onRequest(record)
    const plain = this.#cipher === undefined ? record : this.#cipher.decrypt(record)
    if (plain === undefined) throw malformed('a record failed authentication')
    if (this.state === 'identified' || this.#hasPeerEnded) throw malformed('unexpected record')
    if (this.state === 'hello') {
      this.state = 'identified'
      this.listener.onHello(this, this.#verifyHello(plain))
    } else if (plain.length > 0) {
      const isKept = this.listener.onRecord?.(this, plain) !== false
      if (!isKept && plain !== record) this.#context.host.free?.(plain)
    } else {
      this.#hasPeerEnded = true
      this.end()
    }
  }

  /**
   * Handles the dialer's handshake record. The record holds the dialer's label. If the dialer has a key, it also holds
   * a Noise message.
   */
  #onRequest(record: Uint8Array): void {
    const keys = this.#tunnelKey ? [this.#tunnelKey] : this.#context.keyring?.decryptionKeys
    const label = encodeUtf8(this.#context.label ?? '')
    const message = record.subarray(1 + (record[0] ?? 0))
    if (record.length === 0 || (message.length > 0 && message.length !== HANDSHAKE_MESSAGE_BYTES))
      throw malformed('invalid handshake')
    if (record[0] !== label.length || label.some((byte, i) => byte !== record[1 + i]))
      return this.#refuse('ERR_FOREIGN_LABEL')
    if (keys === undefined)
      return message.length > 0 ? this.#refuse('ERR_ENCRYPTED') : this.#respond(undefined, message)
    if (message.length === 0) return this.#refuse('ERR_NOT_ENCRYPTED')
    for (const key of keys) {
      const handshake = this.#startHandshake('responder', key, label)
      if (!handshake.read(message)) continue
      this.key = key
      return this.#respond(handshake, message)
    }
    this.#refuse('ERR_WRONG_KEY')
  }

  #respond(handshake: Handshake | undefined, message: Uint8Array): void {
    this.listener.onHandshake?.(message)
    this.#writeHandshake([0, ...(handshake?.write() ?? EMPTY)])
    this.#endHandshake(handshake)
  }

  /** Refuses the connection and sends the reason to the dialer, so that both nodes log a warning. */
  #refuse(code: (typeof REFUSALS)[number][0]): void {
    const index = REFUSALS.findIndex(([other]) => other === code)
    this.#writeHandshake([index + 1])
    this.socket.end()
    this.#context.drops.warn(code, `refused a connection: ${REFUSALS[index]?.[1]}`, this.remoteHost)
    this.state = 'refused'
  }

  /**
   * Handles the acceptor's handshake record. The record holds a status. If the cluster has a key, it also holds a Noise
   * message.
   */
  #onResponse(record: Uint8Array): void {
    const refusal = REFUSALS[(record[0] ?? 0) - 1]
    if (refusal !== undefined) {
      this.#context.drops.warn(refusal[0], `a connection was refused: ${refusal[1]}`, this.remoteHost)
      return this.destroy(refusal[1])
    }
    const handshake = this.#handshake
    const length = handshake === undefined ? 1 : 1 + HANDSHAKE_MESSAGE_BYTES
    if (record[0] !== 0 || record.length !== length || handshake?.read(record.subarray(1)) === false)
      throw malformed('invalid handshake')
    this.#endHandshake(handshake)
    this.#writeHello(this.listener.hello?.(this) ?? EMPTY)
  }

  #endHandshake(handshake: Handshake | undefined): void {
    if (handshake !== undefined && this.#context.signer !== undefined) this.#binding = toHex(handshake.hash)
    if (handshake !== undefined) this.socket.secret = handshake.hash.slice()
    this.#cipher = handshake?.split()
    this.#handshake = undefined
    this.state = 'hello'
    if (this.#reliesOnTls) this.socket.stopRetaining()
  }

  #writeHello(hello: Uint8Array): void {
    this.write(this.#context.signer?.sign(this.#helloPurpose(this.isOutbound), hello) ?? hello)
  }

  /** @throws WireError in strict mode, unless a trusted member has signed the hello */
  #verifyHello(hello: Uint8Array): Uint8Array {
    const verified = this.#context.signer?.verify(this.#helloPurpose(!this.isOutbound), hello)
    this.sender = verified && { signer: verified.signer, channel: 'connection', isForThisAddress: true }
    return verified?.content ?? hello
  }

  #helloPurpose(isDialer: boolean): string {
    return `${isDialer ? 'dialer' : 'acceptor'} ${this.#binding}`
  }

  #startHandshake(role: 'initiator' | 'responder', key: Uint8Array, label: Uint8Array): Handshake {
    const prologue = Uint8Array.of(CONNECTION_MARKER, WIRE_VERSION, ...label)
    return this.#context.host.crypto.handshake(role, deriveSecret(key, PSK_PURPOSE), prologue)
  }

  #writeHandshake(record: readonly number[]): void {
    const header = [CONNECTION_MARKER, WIRE_VERSION, record.length >> 8, record.length & 255]
    this.#send(slab.copy(Uint8Array.of(...header, ...record)))
  }

  #send(bytes: Uint8Array, hasMore = false): void {
    this.#context.counters.bytesSent += bytes.length
    this.isWritable = this.socket.write(bytes, hasMore)
  }

  /**
   * Closes the connection and logs a warning. Does not warn if this node dialed the connection and the peer does not
   * run hearsay.
   */
  #reject(reason: string): void {
    if (!this.isOutbound || this.state !== 'preamble')
      this.#context.drops.warn('ERR_MALFORMED', `closed a connection: ${reason}`, this.remoteHost)
    this.destroy(reason)
  }

  #setDeadline(problem: string): void {
    const { host, drops } = this.#context
    const timeoutMs = this.isOutbound ? this.#context.stallMs : this.#context.timeoutMs
    this.#clearDeadline()
    this.#cancelDeadline = host.schedule(timeoutMs, () => {
      if (!this.isOutbound && !this.wasOpen) drops.count('ERR_TIMEOUT')
      this.destroy(`${problem} within ${timeoutMs} ms`)
    })
  }

  #clearDeadline(): void {
    this.#cancelDeadline?.()
    this.#cancelDeadline = undefined
  }

  #finish(error: SocketError | undefined): void {
    const isUnanswered = this.state === 'preamble'
    this.state = 'closed'
    this.#record = undefined
    this.#clearDeadline()
    this.listener.onClose(this, error && { message: error.message, refused: error.refused, isUnanswered })
  }
}

/** Returns a buffer that starts with a record's length, and has room for some bytes after that. */
function prefixOf(length: number, room: number): Uint8Array {
  const bytes = slab.allocate(2 + room)
  bytes[0] = length >> 8
  bytes[1] = length
  return bytes
}

function joined(length: number, parts: readonly Uint8Array[]): Uint8Array {
  const bytes = prefixOf(length, length)
  let at = 2
  for (const part of parts) {
    bytes.set(part, at)
    at += part.length
  }
  return bytes
}

function malformed(reason: string): WireError {
  return new WireError('ERR_MALFORMED', reason)
}
