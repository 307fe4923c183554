import type { Socket } from 'node:net'
import { LENGTH_BYTES, readLength } from './write-batcher.ts'
import { atEndOfTick } from './end-of-tick.ts'
import { PacketInput } from './packet-input.ts'
import type { Outgoing } from './group-into-packets.ts'

/**
 * The first byte of a persistent connection (`h`). It distinguishes these from memberlist streams, which start with a
 * message type below 14 or with 244.
 */
export const CONNECTION_MARKER = 0x68
const HELLO = new TextEncoder().encode('hearsay-link/1\n')
const PORT_BYTES = 2
/** Twice the maximum datagram size, so that an application message and its headers need no fragmentation. */
const MAX_PACKET = 131_072
/** The limit on unsent bytes per connection. Further packets are dropped, as datagrams would be. */
const MAX_BUFFERED_BYTES = 1 << 20

/** A connection counts as quiet after this long without a write. */
const QUIET_MS = 20
/** How long the peer may take to close its side after this side has ended. */
const CLOSING_MS = 10_000

const EMPTY = new Uint8Array(0)

/** Callbacks from a connection to its owner. */
export interface PacketConnectionListener {
  /** The peer's hello arrived. For an inbound connection, `port` is the peer's listening port. */
  onHello(connection: PacketConnection, port: number): void
  onPacket(connection: PacketConnection, bytes: Uint8Array): void
  /** Encodes queued messages into one write. */
  pack(connection: PacketConnection, outgoing: readonly Outgoing[]): Uint8Array
  /** The input is malformed or truncated. The connection is about to close. */
  onMalformed(connection: PacketConnection, reason: string): void
  onClose(connection: PacketConnection): void
}

/**
 * A persistent TCP connection that carries packets between two hearsay nodes.
 *
 * The dialer sends a hello and its listening port; the acceptor responds with a hello. After that, each packet is
 * encoded as in a datagram, without the checksum, and prefixed with its length (uint32, big-endian). Packets are
 * encrypted like datagrams; the hello is not, and reveals no more than an address. On a busy connection, all sends of
 * one event loop turn are combined into one write.
 */
export class PacketConnection {
  readonly isOutbound: boolean
  /** The time of the last write, from `performance.now()`. */
  usedAt: number = performance.now()
  readonly #socket: Socket
  readonly #listener: PacketConnectionListener
  readonly #input = new PacketInput()
  #hasHello = false
  #hasRead = false
  #readAt = 0
  #unsent: Outgoing[] = []
  #unsentBytes = 0
  /** The socket's buffered bytes when the first unsent message was queued. */
  #bufferedBefore = 0
  /** Callbacks to run when the connection has drained. */
  readonly #drainCallbacks: (() => void)[] = []

  constructor(socket: Socket, isOutbound: boolean, listener: PacketConnectionListener) {
    this.#socket = socket
    this.isOutbound = isOutbound
    this.#listener = listener
    socket.setNoDelay(true)
    socket.on('data', (chunk: Buffer) => this.read(chunk))
    socket.on('error', ignoreError)
    socket.on('end', () => this.#onEnd())
    socket.on('close', () => {
      this.#onWritten()
      listener.onClose(this)
    })
  }

  readonly #flush = (): void => {
    if (this.#unsent.length === 0) return
    const bytes = this.#listener.pack(this, this.#unsent)
    this.#unsent = []
    this.#unsentBytes = 0
    if (this.#socket.writable) this.#write(bytes)
    this.usedAt = performance.now()
  }

  /** Whether the peer's hello has arrived. */
  get isReady(): boolean {
    return this.#hasHello
  }

  /** The error that closed the connection, if any. */
  get error(): NodeJS.ErrnoException | null {
    return this.#socket.errored
  }

  /** The number of bytes that are queued or buffered for sending. */
  get bufferedBytes(): number {
    return this.#unsentBytes + (this.#unsent.length > 0 ? this.#bufferedBefore : this.#socket.writableLength)
  }

  /**
   * Returns the milliseconds since the last read or write. A read since the previous call counts as happening at `now`.
   */
  idleMs(now: number): number {
    if (this.#hasRead) this.#readAt = now
    this.#hasRead = false
    return now - Math.max(this.usedAt, this.#readAt)
  }

  /** Calls back once when all data has been written or the connection has closed. */
  onceDrained(callback: () => void): void {
    if (this.#socket.destroyed) return callback()
    const isFirst = this.#drainCallbacks.push(callback) === 1
    if (isFirst && this.#socket.writable) this.#write(EMPTY) // its callback runs after all earlier writes
  }

  /** A write callback costs a tick, so one is passed only while a caller waits for the drain. */
  #write(bytes: Uint8Array): void {
    this.#socket.write(bytes, this.#drainCallbacks.length > 0 ? this.#onWritten : undefined)
  }

  /** Used instead of the `drain` event, which a socket emits only after its buffer has filled up. */
  readonly #onWritten = (): void => {
    if (this.#drainCallbacks.length === 0) return
    if (this.bufferedBytes === 0 || this.#socket.destroyed)
      for (const callback of this.#drainCallbacks.splice(0)) callback()
  }

  /** Sends the dialer's hello. */
  sendHello(port: number): void {
    this.#socket.write(Uint8Array.of(...HELLO, port >> 8, port & 255))
  }

  /** Queues a message. Returns false if it was dropped because the peer is too slow or the connection has closed. */
  send(outgoing: Outgoing): boolean {
    if (this.bufferedBytes > MAX_BUFFERED_BYTES) return false
    if (this.#unsent.length === 0) {
      if (!this.#socket.writable) return false
      this.#bufferedBefore = this.#socket.writableLength
      this.#flushSoon()
    }
    this.#unsent.push(outgoing)
    this.#unsentBytes += outgoing.bytes
    return true
  }

  /**
   * A busy connection waits until the end of the event loop turn, to batch more messages. A quiet one flushes in this
   * tick.
   */
  #flushSoon(): void {
    if (performance.now() - this.usedAt > QUIET_MS) atEndOfTick(this.#flush)
    else setImmediate(this.#flush)
  }

  /**
   * Writes a large packet immediately, after any queued messages, without copying it. Returns false if it was dropped.
   */
  sendLarge(packet: Uint8Array): boolean {
    if (this.bufferedBytes > MAX_BUFFERED_BYTES || !this.#socket.writable) return false
    if (this.#unsent.length > 0) this.#flush()
    const length = Buffer.allocUnsafe(LENGTH_BYTES)
    length.writeUInt32BE(packet.length)
    this.#socket.cork()
    this.#socket.write(length)
    this.#write(packet)
    this.#socket.uncork()
    this.usedAt = performance.now()
    return true
  }

  /** Flushes queued messages and half-closes the connection. Incoming data is still read. */
  end(): void {
    this.#flush()
    this.#socket.end()
    this.#socket.setTimeout(CLOSING_MS, () => this.close())
  }

  close(): void {
    this.#socket.destroy()
  }

  /** Parses a received chunk. A length prefix above the packet limit closes the connection. */
  read(chunk: Uint8Array): void {
    this.#hasRead = true
    this.#input.add(chunk)
    if (!this.#hasHello && !this.#readHello()) return
    while (this.#input.available > 0 && this.#readPacket());
  }

  /** Returns whether a complete packet was read. */
  #readPacket(): boolean {
    const header = this.#socket.destroyed ? undefined : this.#input.peek(LENGTH_BYTES)
    if (header === undefined) return false
    const length = readLength(header)
    if (length === 0 || length > MAX_PACKET) {
      this.#reject(`invalid packet length ${length}`)
      return false
    }
    const packet = this.#input.take(LENGTH_BYTES + length)
    if (packet !== undefined) this.#listener.onPacket(this, packet.subarray(LENGTH_BYTES))
    return packet !== undefined
  }

  #onEnd(): void {
    if (this.#hasHello && this.#input.available === 0) this.close()
    else this.#reject('truncated input')
  }

  #reject(reason: string): void {
    this.#listener.onMalformed(this, reason)
    this.close()
  }

  #readHello(): boolean {
    const helloLength = HELLO.length + (this.isOutbound ? 0 : PORT_BYTES)
    const prefix = this.#input.peek(Math.min(this.#input.available, HELLO.length)) ?? HELLO
    if (prefix.some((byte, i) => byte !== HELLO[i])) {
      this.#reject('invalid hello')
      return false
    }
    const hello = this.#input.take(helloLength)
    if (hello === undefined) return false
    const [high = 0, low = 0] = hello.subarray(HELLO.length)
    this.#hasHello = true
    if (!this.isOutbound) this.#socket.write(HELLO)
    this.#listener.onHello(this, (high << 8) | low)
    return true
  }
}

/** A no-op `error` listener. A failed socket is already destroyed and will emit `close`. */
export function ignoreError(): void {}
