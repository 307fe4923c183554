import { createSocket, type Socket } from 'node:dgram'
import { connect } from 'node:net'
import { setImmediate as turn, setTimeout as sleep } from 'node:timers/promises'

/** The maximum payload of a UDP datagram. */
const MAX_DATAGRAM_BYTES = 65_507
const CONCURRENT_STREAMS = 16
/** How long to wait for a datagram that the operating system may have dropped, in milliseconds. */
const RECEIVE_TIMEOUT_MS = 250

/** Sends traffic to one port over real sockets, no faster than the target reads it. */
export class LiveFlood {
  /** The target's port. */
  port = 0
  readonly #socket: Socket

  private constructor(socket: Socket) {
    this.#socket = socket
  }

  static async open(): Promise<LiveFlood> {
    const socket = createSocket('udp4')
    await new Promise<void>((resolve) => socket.bind(0, '127.0.0.1', resolve))
    socket.on('message', () => {}) // discard responses to forged messages
    return new LiveFlood(socket)
  }

  /** The source address, as `host:port`. */
  get address(): string {
    return `127.0.0.1:${this.#socket.address().port}`
  }

  /**
   * Sends datagrams and waits until the target has received them.
   * @param received - Returns the number of datagrams that the target has received.
   */
  async send(packets: readonly Uint8Array[], received: () => number): Promise<void> {
    const expected = received() + packets.length
    await Promise.all(packets.map((bytes) => this.#sendOne(bytes)))
    const until = performance.now() + RECEIVE_TIMEOUT_MS
    while (received() < expected && performance.now() < until) await turn()
  }

  /** Writes each input on its own connection and reads until the connection closes. */
  async dial(streams: readonly Uint8Array[]): Promise<void> {
    for (let at = 0; at < streams.length; at += CONCURRENT_STREAMS) {
      await Promise.all(streams.slice(at, at + CONCURRENT_STREAMS).map((bytes) => this.#dialOne(bytes)))
    }
  }

  async close(): Promise<void> {
    await sleep(50)
    await new Promise<void>((resolve) => this.#socket.close(() => resolve()))
  }

  #sendOne(bytes: Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#socket.send(bytes.subarray(0, MAX_DATAGRAM_BYTES), this.port, '127.0.0.1', (error) =>
        error === null ? resolve() : reject(error),
      )
    })
  }

  #dialOne(bytes: Uint8Array): Promise<void> {
    return new Promise((resolve) => {
      const socket = connect(this.port, '127.0.0.1', () => socket.end(bytes))
      socket.on('data', () => {})
      socket.on('error', () => {}) // the target may reset the connection on invalid input
      socket.on('close', () => resolve())
      socket.setTimeout(10_000, () => socket.destroy())
    })
  }
}
