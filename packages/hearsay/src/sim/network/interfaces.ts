import { integer, object, positive } from 'hearsay-common'

/** The outbound capacity of each node's network interface. Sizes include headers. */
export interface Bandwidth {
  /** The send rate. */
  readonly bytesPerSecond: number
  /**
   * The capacity of the send queue. Datagrams that do not fit are dropped. Default: 256 KiB, a typical size for a real
   * interface.
   */
  readonly queueBytes?: number
  /** The header size per message. Default: 28, for IPv4 and UDP. */
  readonly headerBytes?: number
}

/** The outbound network interfaces of all nodes. Each interface is a FIFO queue. */
export class Interfaces {
  readonly #ticksPerByte: number
  readonly #queueTicks: number
  readonly #headerBytes: number
  /** For each node, the tick at which its queue becomes empty. */
  readonly #freeAt: number[] = []

  /** @throws {RangeError} If a field is invalid. */
  constructor(bandwidth: Bandwidth, field = 'bandwidth') {
    object(bandwidth, field)
    this.#ticksPerByte = 1_000_000 / positive(bandwidth.bytesPerSecond, `${field}.bytesPerSecond`)
    this.#queueTicks = integer(bandwidth.queueBytes ?? 262_144, 0, `${field}.queueBytes`) * this.#ticksPerByte
    this.#headerBytes = integer(bandwidth.headerBytes ?? 28, 0, `${field}.headerBytes`)
  }

  /**
   * Queues a message on a node's interface.
   *
   * @param mayDrop - Whether to drop the message if the queue is full. Streams wait instead.
   * @returns The ticks until its last byte is sent, or -1 if it was dropped.
   */
  send(node: number, tick: number, size: number, mayDrop: boolean): number {
    const waiting = Math.max(0, (this.#freeAt[node] ?? 0) - tick)
    if (mayDrop && waiting > this.#queueTicks) return -1
    const done = waiting + (size + this.#headerBytes) * this.#ticksPerByte
    this.#freeAt[node] = tick + done
    return done
  }
}
