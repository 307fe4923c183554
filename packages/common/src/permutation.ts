/**
 * A pseudorandom permutation of 0…size − 1 in constant memory.
 *
 * Uses a Feistel network (Luby and Rackoff, SIAM J. Comput. 17, 1988) with eight keyed rounds. The network's width is
 * rounded up to an even number of bits, and cycle walking (Black and Rogaway, CT-RSA 2002) keeps the results in range.
 * There are only 2^64 keys, so permutations are not equally likely. The class is meant for simulations and is not
 * cryptographically secure.
 */
export class Permutation {
  /** The number of elements. */
  readonly size: number
  readonly #halfBits: number
  readonly #mask: number
  readonly #key: number
  readonly #step: number

  /**
   * @param size - At most 2^30.
   * @param random - A uint32 source, called twice.
   */
  constructor(size: number, random: () => number) {
    if (!Number.isInteger(size) || size < 0 || size > 0x40000000)
      throw new RangeError(`invalid permutation size ${size}`)
    this.size = size
    const bits = 32 - Math.clz32(Math.max(1, size - 1))
    this.#halfBits = (bits + 1) >> 1
    this.#mask = (1 << this.#halfBits) - 1
    this.#key = random() | 0
    this.#step = random() | 1 // odd, so that every round gets a different key
  }

  /** Returns the element at an index from 0 to size − 1. */
  at(index: number): number {
    let number = index
    do number = this.#encipher(number)
    while (number >= this.size)
    return number
  }

  #encipher(number: number): number {
    let left = number >>> this.#halfBits
    let right = number & this.#mask
    let key = this.#key
    for (let i = 0; i < ROUNDS; i++) {
      key = (key + this.#step) | 0
      const mixed = left ^ (round(right, key) & this.#mask)
      left = right
      right = mixed
    }
    return left * (this.#mask + 1) + right
  }
}

const ROUNDS = 8

function round(half: number, key: number): number {
  let z = (half ^ key) | 0
  z = Math.imul(z ^ (z >>> 16), 0x21f0aaad)
  z = Math.imul(z ^ (z >>> 15), 0x735a2d97)
  return (z ^ (z >>> 15)) >>> 0
}
