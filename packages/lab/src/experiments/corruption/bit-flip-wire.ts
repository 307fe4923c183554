import { encodeUtf8, randomInt } from 'hearsay-common'
import type { Message } from 'hearsay/core'
import { type Alive, PACKET, type Packet, SWIM_TAGS, type Wire } from 'hearsay/unstable'

/** Selects the datagram and the bit to flip. */
export interface FlipTarget {
  /** The member that the update is about. */
  readonly node: string
  /** The minimum incarnation of the update. */
  readonly incarnation: number
  /** Whether the update is in a gossip packet of its own, or piggybacked on a probe or an ack. */
  readonly carrier: 'gossip' | 'probe'
  /** Which bit to flip: any bit of the datagram, or a bit in the first letter of the member's name. */
  readonly bit: 'any' | 'name'
}

/**
 * A wire codec that flips one bit in the first datagram that matches the target. Set the network to corrupt every
 * datagram: this codec leaves all the others intact.
 */
export class BitFlipWire implements Wire {
  readonly #wire: Wire
  readonly #target: FlipTarget
  #isTargeted = false
  #hasFlipped = false

  constructor(wire: Wire, target: FlipTarget) {
    this.#wire = wire
    this.#target = target
  }

  get hasFlipped(): boolean {
    return this.#hasFlipped
  }

  encode(message: Message): Uint8Array {
    this.#isTargeted = !this.#hasFlipped && matches(message, this.#target)
    return this.#wire.encode(message)
  }

  decode(bytes: Uint8Array): Message {
    return this.#wire.decode(bytes)
  }

  decodeCorrupted(bytes: Uint8Array, random: () => number): Message | undefined {
    if (!this.#isTargeted) return this.#wire.decode(bytes)
    this.#hasFlipped = true
    if (this.#target.bit === 'any') return this.#wire.decodeCorrupted(bytes, random)
    const letter = lastIndexOf(encodeUtf8(this.#target.node), bytes) - 1 // the simulator prefixes the datagram with a marker byte
    return this.#wire.decodeCorrupted(bytes, () => 8 * letter + randomInt(random, 8))
  }
}

function matches(message: Message, { node, incarnation, carrier }: FlipTarget): boolean {
  if (message.tag !== PACKET) return false
  const { parts } = message as Packet
  const isAlone = parts.every(({ tag }) => tag === SWIM_TAGS.alive)
  const hasUpdate = parts.some((part) => {
    const alive = part as Alive
    return alive.tag === SWIM_TAGS.alive && alive.node === node && alive.incarnation >= incarnation
  })
  return hasUpdate && isAlone === (carrier === 'gossip')
}

/**
 * Returns the last index of `needle` in `bytes`. It searches backward, because piggybacked updates come after the probe
 * in a datagram.
 */
function lastIndexOf(needle: Uint8Array, bytes: Uint8Array): number {
  return bytes.findLastIndex((_, at) => needle.every((byte, i) => bytes[at + i] === byte))
}
