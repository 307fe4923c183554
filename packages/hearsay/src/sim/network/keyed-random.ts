/**
 * Generates the random numbers for one message. The numbers are a hash of the seed, the sender, the receiver, the tick
 * and the message's position within the tick. Removing a node or a fault from a run therefore does not affect the
 * randomness of unrelated messages.
 */
export class KeyedRandom {
  readonly #seedLow: number
  readonly #seedHigh: number
  #message = 0
  #check = 0
  #state = 0

  /** @param seed - A 53-bit integer. */
  constructor(seed: number) {
    this.#seedLow = (seed % 0x100000000) | 0
    this.#seedHigh = (seed / 0x100000000) | 0
  }

  /** Selects the current message. `purpose()` then generates random numbers for that message. */
  select(from: number, to: number, tick: number, ordinal: number): void {
    const ends = mix((this.#seedLow ^ from) + Math.imul(to, 0x9e3779b1))
    const time = mix((this.#seedHigh ^ ends) + (tick | 0))
    this.#message = mix(time ^ Math.imul(ordinal + 1, 0x85ebca77) ^ (tick / 0x100000000))
    this.#check = ends + time
  }

  /**
   * Returns a generator of random uint32 values for the current message (see `select()`). Different arguments give
   * independent sequences.
   */
  purpose(number: number): () => number {
    this.#state = mix(this.#message + Math.imul(number + 1, 0xc2b2ae3d)) ^ this.#check
    return this.#next
  }

  readonly #next = (): number => {
    this.#state = (this.#state + 0x9e3779b9) | 0
    return mix(this.#state) >>> 0
  }
}

/** The `lowbias32` finalizer from Chris Wellons' hash prospector (2018). */
function mix(word: number): number {
  let mixed = word ^ (word >>> 16)
  mixed = Math.imul(mixed, 0x7feb352d)
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x846ca68b)
  return mixed ^ (mixed >>> 16)
}
