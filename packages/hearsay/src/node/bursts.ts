import type { Message } from '../core/message.ts'
import { type Outgoing, sharePackets } from './share-packets.ts'

/** Bytes of the length before each packet. */
export const LENGTH_BYTES = 4

/** What goes over a link in one piece: packets, each behind its length. */
export interface Burst {
  readonly bytes: Uint8Array
  readonly packets: number
}

interface Made extends Burst {
  readonly of: readonly Outgoing[]
}

/** Makes bursts of messages. What is passed on goes over many links in the same turn of the event loop: it is made once. */
export class Bursts {
  readonly #encode: (message: Message) => Uint8Array
  /** Those of this turn. */
  #made: Made[] = []
  readonly #forget = (): void => {
    this.#made = []
  }

  /** @param encode a packet, without its length; the bytes need be valid only until the next call */
  constructor(encode: (message: Message) => Uint8Array) {
    this.#encode = encode
  }

  /** @param outgoing must not change any more */
  of(outgoing: readonly Outgoing[]): Burst {
    const known = this.#made.find((burst) => isSame(burst.of, outgoing))
    if (known !== undefined) return known
    const burst = this.#make(outgoing)
    if (this.#made.length === 0) setImmediate(this.#forget)
    this.#made.push(burst)
    return burst
  }

  #make(outgoing: readonly Outgoing[]): Made {
    const packets = sharePackets(outgoing).map((packet) => behindItsLength(this.#encode(packet)))
    const bytes = packets.length === 1 ? (packets[0] as Buffer) : Buffer.concat(packets)
    return { of: outgoing, bytes, packets: packets.length }
  }
}

/** The length that stands before a packet. */
export function readLength(header: Uint8Array): number {
  let length = 0
  for (let i = 0; i < LENGTH_BYTES; i++) length = 256 * length + (header[i] as number)
  return length
}

/** A Buffer, or each socket would make one of it. */
function behindItsLength(packet: Uint8Array): Buffer {
  const { length } = packet
  const framed = Buffer.allocUnsafe(LENGTH_BYTES + length)
  for (let i = 0; i < LENGTH_BYTES; i++) framed[i] = length >>> (8 * (LENGTH_BYTES - 1 - i))
  framed.set(packet, LENGTH_BYTES)
  return framed
}

function isSame(a: readonly Outgoing[], b: readonly Outgoing[]): boolean {
  return a.length === b.length && a.every(({ message }, i) => message === b[i]?.message)
}
