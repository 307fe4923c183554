/**
 * Picks a uniformly random peer for each of many callers. It uses xoshiro128** 1.1 (see common/src/rng.ts) and Lemire's
 * method ("Fast random integer generation in an interval", 2019).
 */
export class PeerBatchSampler {
  readonly #state: Int32Array
  readonly #others: number
  /** Lemire's method rejects samples below this threshold, to avoid bias. */
  readonly #rejectionThreshold: number

  /**
   * @param words - The generator's seed: four words, not all zero.
   * @param nodes - At most 2^21, so that multiplication results stay below 2^53.
   */
  constructor(words: Int32Array, nodes: number) {
    this.#state = words
    this.#others = nodes - 1
    this.#rejectionThreshold = WORDS % this.#others
  }

  /** Picks a peer for each of the first `count` callers. */
  sample(callers: Int32Array, peers: Int32Array, count: number): void {
    for (let from = 0; from < count; from += CHUNK) this.#chunk(callers, peers, from, Math.min(count, from + CHUNK))
  }

  /**
   * Samples peers for one chunk of `callers`. The work is split into chunks because V8 optimizes a short, frequently
   * called function better than one long loop.
   */
  #chunk(callers: Int32Array, peers: Int32Array, from: number, to: number): void {
    const state = this.#state
    const others = this.#others
    const rejectionThreshold = this.#rejectionThreshold
    let a = state[0] as number
    let b = state[1] as number
    let c = state[2] as number
    let d = state[3] as number
    for (let i = from; i < to; ) {
      const scrambled = Math.imul(b, 5)
      const word = Math.imul((scrambled << 7) | (scrambled >>> 25), 9) >>> 0
      const t = b << 9
      c ^= a
      d ^= b
      b ^= c
      a ^= d
      c ^= t
      d = (d << 11) | (d >>> 21)
      const product = word * others
      const other = Math.floor(product / WORDS)
      if (product - other * WORDS < rejectionThreshold) continue
      peers[i] = other < (callers[i] as number) ? other : other + 1
      i++
    }
    state[0] = a
    state[1] = b
    state[2] = c
    state[3] = d
  }
}

const WORDS = 0x100000000
const CHUNK = 4096
