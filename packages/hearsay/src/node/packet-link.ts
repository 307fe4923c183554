import type { Socket } from 'node:net'
import { LENGTH_BYTES, readLength } from './bursts.ts'
import { atEndOfTick } from './end-of-tick.ts'
import { PacketInput } from './packet-input.ts'
import type { Outgoing } from './share-packets.ts'

/**
 * The first byte that a dialler writes tells what a connection is: memberlist's streams begin with a message number
 * below 14 or with 244, a link with this letter.
 */
export const LINK_BYTE = 0x68
const HELLO = new TextEncoder().encode('hearsay-link/1\n')
const PORT_BYTES = 2
/** Twice the longest datagram: a message of an application, with what is added to it, is not cut to fit. */
const MAX_PACKET = 131_072
/** A peer that does not read is sent no more than this; further packets are lost, as datagrams would be. */
const MAX_WAITING_BYTES = 1 << 20

/** A link that was not written to for so long is quiet, ms. */
const QUIET_MS = 20
/** So long the other side may take to close a link that has ended here. */
const CLOSING_MS = 10_000

const NOTHING = new Uint8Array(0)

/** What a link tells its owner. */
export interface LinkListener {
  /** The hello of the other side has come; for an accepted link with the port that the other side listens on. */
  onHello(link: PacketLink, port: number): void
  onPacket(link: PacketLink, bytes: Uint8Array): void
  /** What goes over the link in one piece. */
  pack(link: PacketLink, outgoing: readonly Outgoing[]): Uint8Array
  /** What comes is no link, or breaks off in the middle of something; it is being closed. */
  onBad(link: PacketLink, reason: string): void
  onClose(link: PacketLink): void
}

/**
 * One kept stream that carries packets, for peers whom datagrams do not reach. Dialler: hello, the port it listens on.
 * Acceptor: hello. Then, both ways, each packet as it would be in a datagram, though without a checksum, behind its
 * length (uint32, big-endian). On a busy link what is sent in one turn of the event loop leaves in one piece.
 * What is secret in a packet is sealed as in a datagram; the hello says nothing that an address does not.
 */
export class PacketLink {
  readonly isDialled: boolean
  /** When it was last written to, ms of `performance.now`. */
  usedAt: number = performance.now()
  readonly #socket: Socket
  readonly #listener: LinkListener
  readonly #input = new PacketInput()
  #hasHello = false
  #isHeard = false
  #heardAt = 0
  #unsent: Outgoing[] = []
  #unsentBytes = 0
  /** Bytes that waited when the first of these came. */
  #waitingBefore = 0
  /** Called when nothing waits any more. */
  readonly #afterwards: (() => void)[] = []

  constructor(socket: Socket, isDialled: boolean, listener: LinkListener) {
    this.#socket = socket
    this.isDialled = isDialled
    this.#listener = listener
    socket.setNoDelay(true)
    socket.on('data', (chunk: Buffer) => this.read(chunk))
    socket.on('error', ignoreFailure)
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

  /** Whether the other side has said that it knows links. */
  get isReady(): boolean {
    return this.#hasHello
  }

  /** What ended the connection, if anything did. */
  get error(): NodeJS.ErrnoException | null {
    return this.#socket.errored
  }

  /** Bytes that wait for the other side to read. */
  get waitingBytes(): number {
    return this.#unsentBytes + (this.#unsent.length > 0 ? this.#waitingBefore : this.#socket.writableLength)
  }

  /** For how long nothing has gone or come, ms. What has come since this was asked last counts as of now. */
  idleMs(now: number): number {
    if (this.#isHeard) this.#heardAt = now
    this.#isHeard = false
    return now - Math.max(this.usedAt, this.#heardAt)
  }

  /** Calls back once, when nothing waits any more or the link is gone. */
  onceDrained(go: () => void): void {
    if (this.#socket.destroyed) return go()
    const isFirst = this.#afterwards.push(go) === 1
    if (isFirst && this.#socket.writable) this.#write(NOTHING) // it is written when all before it is
  }

  /** To be told that something is written costs a tick: it is asked for only while somebody waits. */
  #write(bytes: Uint8Array): void {
    this.#socket.write(bytes, this.#afterwards.length > 0 ? this.#onWritten : undefined)
  }

  /** The event "drain" would not do: a socket tells it only of what it had to keep, and much leaves at once. */
  readonly #onWritten = (): void => {
    if (this.#afterwards.length === 0) return
    if (this.waitingBytes === 0 || this.#socket.destroyed) for (const go of this.#afterwards.splice(0)) go()
  }

  /** A dialler's first words. */
  greet(port: number): void {
    this.#socket.write(Uint8Array.of(...HELLO, port >> 8, port & 255))
  }

  /** @returns whether it will be sent: not if the other side does not keep up */
  send(outgoing: Outgoing): boolean {
    if (this.waitingBytes > MAX_WAITING_BYTES) return false
    if (this.#unsent.length === 0) {
      if (!this.#socket.writable) return false
      this.#waitingBefore = this.#socket.writableLength
      this.#flushSoon()
    }
    this.#unsent.push(outgoing)
    this.#unsentBytes += outgoing.bytes
    return true
  }

  /** On a busy link what is sent for all that has arrived by now shares a packet; a quiet one need not wait for more. */
  #flushSoon(): void {
    if (performance.now() - this.usedAt > QUIET_MS) atEndOfTick(this.#flush)
    else setImmediate(this.#flush)
  }

  /** Sends a large packet at once, behind what waits: so it is neither kept nor copied. @returns as `send` does */
  sendLarge(packet: Uint8Array): boolean {
    if (this.waitingBytes > MAX_WAITING_BYTES || !this.#socket.writable) return false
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

  /** Sends what waits, and no more; what is on its way to us still arrives. */
  end(): void {
    this.#flush()
    this.#socket.end()
    this.#socket.setTimeout(CLOSING_MS, () => this.close())
  }

  close(): void {
    this.#socket.destroy()
  }

  /** Takes what has arrived. Lengths are believed only up to the greatest datagram. */
  read(chunk: Uint8Array): void {
    this.#isHeard = true
    this.#input.add(chunk)
    if (!this.#hasHello && !this.#readHello()) return
    while (this.#input.available > 0 && this.#readPacket());
  }

  /** @returns whether a whole packet was there */
  #readPacket(): boolean {
    const header = this.#socket.destroyed ? undefined : this.#input.peek(LENGTH_BYTES)
    if (header === undefined) return false
    const length = readLength(header)
    if (length === 0 || length > MAX_PACKET) {
      this.#refuse(`a packet of ${length} bytes`)
      return false
    }
    const packet = this.#input.take(LENGTH_BYTES + length)
    if (packet !== undefined) this.#listener.onPacket(this, packet.subarray(LENGTH_BYTES))
    return packet !== undefined
  }

  #onEnd(): void {
    if (this.#hasHello && this.#input.available === 0) this.close()
    else this.#refuse('it breaks off')
  }

  #refuse(reason: string): void {
    this.#listener.onBad(this, reason)
    this.close()
  }

  #readHello(): boolean {
    const wanted = HELLO.length + (this.isDialled ? 0 : PORT_BYTES)
    const known = this.#input.peek(Math.min(this.#input.available, HELLO.length)) ?? HELLO
    if (known.some((byte, i) => byte !== HELLO[i])) {
      this.#refuse('it begins like a link and is none')
      return false
    }
    const hello = this.#input.take(wanted)
    if (hello === undefined) return false
    const [high = 0, low = 0] = hello.subarray(HELLO.length)
    this.#hasHello = true
    if (!this.isDialled) this.#socket.write(HELLO)
    this.#listener.onHello(this, (high << 8) | low)
    return true
  }
}

/** For the event "error": a socket that has failed is destroyed by then, and tells that it has closed. */
export function ignoreFailure(): void {}
