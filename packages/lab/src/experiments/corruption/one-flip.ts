import { encodeUtf8 } from '../../../../hearsay/src/base/utf8.ts'
import { below } from '../../../../hearsay/src/base/rng.ts'
import { type Message, PACKET, type Packet } from '../../../../hearsay/src/core/message.ts'
import { SWIM_TAGS } from '../../../../hearsay/src/core/tags.ts'
import type { Alive } from '../../../../hearsay/src/protocols/membership/swim/messages.ts'
import type { SimOptions } from '../../../../hearsay/src/sim/index.ts'

type Wire = NonNullable<SimOptions['wire']>

/** What is hit. */
export interface Aim {
  /** The member of whom the datagram tells. */
  readonly node: string
  /** From this incarnation on. */
  readonly incarnation: number
  /** Whether the news travels alone, or beside a probe or its answer. */
  readonly carrier: 'gossip' | 'probe'
  /** Any bit of the datagram, or one of the first letter of the member's name. */
  readonly bit: 'any' | 'name'
}

/** A wire that flips one bit of one datagram, the first that fits, in a network that asks it to corrupt them all. */
export class OneFlip implements Wire {
  readonly #wire: Wire
  readonly #aim: Aim
  #isAimed = false
  #hasHit = false

  constructor(wire: Wire, aim: Aim) {
    this.#wire = wire
    this.#aim = aim
  }

  get hasHit(): boolean {
    return this.#hasHit
  }

  encode(message: Message): Uint8Array {
    this.#isAimed = !this.#hasHit && fits(message, this.#aim)
    return this.#wire.encode(message)
  }

  decode(bytes: Uint8Array): Message {
    return this.#wire.decode(bytes)
  }

  decodeCorrupted(bytes: Uint8Array, random: () => number): Message | undefined {
    if (!this.#isAimed) return this.#wire.decode(bytes)
    this.#hasHit = true
    if (this.#aim.bit === 'any') return this.#wire.decodeCorrupted(bytes, random)
    const letter = placeOf(encodeUtf8(this.#aim.node), bytes) - 1 // the simulator's mark goes before the datagram
    return this.#wire.decodeCorrupted(bytes, () => 8 * letter + below(random, 8))
  }
}

function fits(message: Message, { node, incarnation, carrier }: Aim): boolean {
  if (message.tag !== PACKET) return false
  const { parts } = message as Packet
  const isAlone = parts.every(({ tag }) => tag === SWIM_TAGS.alive)
  const tells = parts.some((part) => {
    const alive = part as Alive
    return alive.tag === SWIM_TAGS.alive && alive.node === node && alive.incarnation >= incarnation
  })
  return tells && isAlone === (carrier === 'gossip')
}

/** Where some bytes are for the last time: news stands behind the probe that it travels with. */
function placeOf(wanted: Uint8Array, bytes: Uint8Array): number {
  return bytes.findLastIndex((_, at) => wanted.every((byte, i) => bytes[at + i] === byte))
}
