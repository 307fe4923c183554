import type { Message } from '../core/message.ts'
import { type Outgoing, groupIntoPackets } from './group-into-packets.ts'

/** The size of the length prefix before each packet, in bytes. */
export const LENGTH_BYTES = 4

/** Length-prefixed packets that are written to a connection in one call. */
export interface WriteBatch {
  readonly bytes: Uint8Array
  readonly packets: number
}

interface CachedBatch extends WriteBatch {
  readonly of: readonly Outgoing[]
}

/**
 * Encodes messages into write batches. A batch is cached for one event loop turn, so a message that is forwarded to
 * many peers is encoded once.
 */
export class WriteBatcher {
  readonly #encode: (message: Message) => Uint8Array
  /** The batches encoded in the current turn. */
  #cache: CachedBatch[] = []
  readonly #clearCache = (): void => {
    this.#cache = []
  }

  /**
   * @param encode - Encodes a packet without its length prefix. The result only needs to stay valid until the next
   *   call.
   */
  constructor(encode: (message: Message) => Uint8Array) {
    this.#encode = encode
  }

  /** @param outgoing - Must not be modified afterwards. */
  of(outgoing: readonly Outgoing[]): WriteBatch {
    const cached = this.#cache.find((batch) => isSame(batch.of, outgoing))
    if (cached !== undefined) return cached
    const batch = this.#encodeBatch(outgoing)
    if (this.#cache.length === 0) setImmediate(this.#clearCache)
    this.#cache.push(batch)
    return batch
  }

  #encodeBatch(outgoing: readonly Outgoing[]): CachedBatch {
    const packets = groupIntoPackets(outgoing).map((packet) => withLengthPrefix(this.#encode(packet)))
    const bytes = packets.length === 1 ? (packets[0] as Buffer) : Buffer.concat(packets)
    return { of: outgoing, bytes, packets: packets.length }
  }
}

/** Reads a packet's big-endian length prefix. */
export function readLength(header: Uint8Array): number {
  let length = 0
  for (let i = 0; i < LENGTH_BYTES; i++) length = 256 * length + (header[i] as number)
  return length
}

/** Returns a Buffer, because each socket would otherwise wrap the bytes in its own. */
function withLengthPrefix(packet: Uint8Array): Buffer {
  const { length } = packet
  const framed = Buffer.allocUnsafe(LENGTH_BYTES + length)
  for (let i = 0; i < LENGTH_BYTES; i++) framed[i] = length >>> (8 * (LENGTH_BYTES - 1 - i))
  framed.set(packet, LENGTH_BYTES)
  return framed
}

function isSame(a: readonly Outgoing[], b: readonly Outgoing[]): boolean {
  return a.length === b.length && a.every(({ message }, i) => message === b[i]?.message)
}
