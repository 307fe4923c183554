/**
 * A seeded pseudorandom number generator whose output is stable across engines and releases.
 *
 * Implements xoshiro128** 1.1 (Blackman and Vigna, "Scrambled Linear Pseudorandom Number Generators", 2018), with 128
 * bits of state, 32-bit output and only 32-bit multiplications. It is not cryptographically secure: nonces and keys
 * come from the runtime's secure source.
 *
 * @example
 * const isHeads = sim.faults.next() < 2 ** 31
 */
export class Rng {
  #a: number
  #b: number
  #c: number
  #d: number

  /** @param seed - Any number. Its 53 integer bits are mixed, so adjacent seeds give unrelated streams. */
  constructor(seed: number) {
    const mix = new SeedMixer(seed)
    this.#a = mix.next()
    this.#b = mix.next()
    this.#c = mix.next()
    this.#d = mix.next()
    if ((this.#a | this.#b | this.#c | this.#d) === 0) this.#a = 1 // the all-zero state would produce only zeros
  }

  /** Returns the next uint32. */
  next(): number {
    const s1 = this.#b
    const result = Math.imul(rotl(Math.imul(s1, 5), 7), 9) >>> 0
    const t = s1 << 9
    this.#c ^= this.#a
    this.#d ^= s1
    this.#b = s1 ^ this.#c
    this.#a ^= this.#d
    this.#c ^= t
    this.#d = rotl(this.#d, 11)
    return result
  }
}

/**
 * Derives a seed from `seed` and `keys`. Use it to create independent random streams, such as one per node. Adding a
 * stream never changes the existing streams.
 */
export function deriveSeed(seed: number, ...keys: number[]): number {
  let derived = seed
  for (const key of keys) {
    const mix = new SeedMixer(derived)
    mix.absorb(key)
    derived = mix.next() * 0x200000 + (mix.next() >>> 11)
  }
  return derived
}

/** Derives a new seed from `seed` and `name`. Each name gives an independent random stream. */
export function namedSeed(seed: number, name: string): number {
  return deriveSeed(seed, ...Array.from(name, (_, i) => name.charCodeAt(i)))
}

/**
 * Returns a uniform integer in [0, bound) from a uint32 source, using rejection sampling to avoid modulo bias.
 * @param bound - An integer up to 2^32. For a bound below 2, returns 0 without consuming a random value.
 */
export function randomInt(random: () => number, bound: number): number {
  if (bound <= 1) return 0
  if (bound > 0x100000000) throw new RangeError(`the bound must be at most 2^32, got ${bound}`)
  const limit = 0x100000000 - (0x100000000 % bound)
  for (;;) {
    const value = random()
    if (value < limit) return value % bound
  }
}

/** Returns a number in [0, 1) with 32 random bits. */
export function randomFloat(random: () => number): number {
  return random() / 0x100000000
}

/** Returns a number in [0, 1) with 53 random bits. */
export function randomFloat53(random: () => number): number {
  return ((random() >>> 5) * 0x4000000 + (random() >>> 6)) / 0x20000000000000
}

/** Returns 48 random bits, for use as an id that is unlikely to collide. */
export function randomUint48(random: () => number): number {
  return random() * 0x10000 + (random() >>> 16)
}

/** Shuffles in place (Fisher–Yates). */
export function shuffle<T>(items: T[], random: () => number): void {
  for (let i = items.length - 1; i > 0; i--) {
    const j = randomInt(random, i + 1)
    const swapped = items[i] as T
    items[i] = items[j] as T
    items[j] = swapped
  }
}

/** Returns up to `count` items sampled uniformly without replacement, in random order. Does not modify the list. */
export function sampleItems<T>(from: readonly T[], count: number, random: () => number): T[] {
  const items = [...from]
  const sampleSize = Math.min(Math.max(0, count), items.length)
  for (let i = 0; i < sampleSize; i++) {
    const j = i + randomInt(random, items.length - i)
    const swapped = items[i] as T
    items[i] = items[j] as T
    items[j] = swapped
  }
  return items.slice(0, sampleSize)
}

/** Expands a seed into 32-bit words. The mixer has 64 bits of state, so no bit of the 53-bit seed is lost. */
class SeedMixer {
  #high = 0x9e3779b9 | 0
  #low = 0x7f4a7c15

  constructor(seed: number) {
    this.absorb(seed)
  }

  /** Mixes a number's sign and 53 integer bits into the state. Different numbers produce different states. */
  absorb(value: number): void {
    const whole = Math.floor(Math.abs(value))
    this.#absorbWord(whole % 0x100000000)
    this.#absorbWord(Math.floor(whole / 0x100000000) + (value < 0 ? 0x80000000 : 0))
  }

  /** Returns the next 32-bit word. Different states never produce the same pair of consecutive words. */
  next(): number {
    const mixed = (scramble(this.#high) + rotl(this.#low, 5) + 0x9e3779b9) | 0
    this.#high = this.#low
    this.#low = mixed
    return scramble(mixed) >>> 0
  }

  #absorbWord(word: number): void {
    this.#high = scramble(this.#high ^ word)
    this.#low = (Math.imul(this.#low, 0x2c1b3c6d) + this.#high) | 0
  }
}

function scramble(word: number): number {
  let z = word
  z = Math.imul(z ^ (z >>> 16), 0x21f0aaad)
  z = Math.imul(z ^ (z >>> 15), 0x735a2d97)
  return z ^ (z >>> 15)
}

function rotl(word: number, by: number): number {
  return (word << by) | (word >>> (32 - by))
}
