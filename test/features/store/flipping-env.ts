import { randomInt } from 'hearsay-common'
import type { Channel, Env, PeerId } from '../../../packages/hearsay/src/core/env.ts'
import type { Message } from '../../../packages/hearsay/src/core/message.ts'
import { WrappedEnv } from '../../../packages/hearsay/src/core/wrapped-env.ts'

/** One in this many records is sent with a flipped bit. */
const ONE_IN = 100

/** Flips bits in outgoing records before any transport checksum is computed, as faulty memory would. */
export class FlippingEnv extends WrappedEnv {
  readonly #random: () => number
  flipped = 0

  /** @param random - Selects the bits to flip. */
  constructor(outer: Env, random: () => number) {
    super(outer)
    this.#random = random
  }

  override send(to: PeerId, message: Message, channel: Channel): void {
    const { records } = message as { readonly records?: readonly Uint8Array[] }
    super.send(to, records === undefined ? message : this.#damaged(message, records), channel)
  }

  #damaged(message: Message, records: readonly Uint8Array[]): Message {
    return {
      ...message,
      records: records.map((record) => (randomInt(this.#random, ONE_IN) === 0 ? this.#flip(record) : record)),
    } as Message
  }

  #flip(record: Uint8Array): Uint8Array {
    this.flipped++
    const copy = record.slice()
    const bit = randomInt(this.#random, 8 * copy.length)
    copy[bit >> 3] = (copy[bit >> 3] as number) ^ (1 << (bit & 7))
    return copy
  }
}
