import { SipHash } from 'hearsay-common'
import { bytesToWords, wordsToBytes } from '../words.ts'

/** A source symbol: an id with its hash. */
export interface HashedSymbol {
  /** The id as little-endian words. */
  readonly words: Int32Array
  /** The low and high 32 bits of the hash. */
  readonly low: number
  readonly high: number
}

/**
 * Hashes source symbols with SipHash-2-4. The hash is keyed, so that an attacker cannot craft ids that never decode
 * (Yang, Gilad and Alizadeh, section 4.3).
 */
export class SymbolHasher {
  /** Words per symbol. */
  readonly width: number
  readonly #hash: SipHash

  /**
   * @param key - A 16-byte secret shared by both sides.
   * @param symbolBytes - A multiple of 4.
   */
  constructor(key: Uint8Array, symbolBytes: number) {
    this.width = symbolBytes / 4
    this.#hash = new SipHash(key)
  }

  ofBytes(id: Uint8Array): HashedSymbol {
    const [low, high] = this.#hash.hash64(id)
    return { words: bytesToWords(id), low, high }
  }

  /** Hashes an id that is given as 32-bit words. The result holds a copy of the words. */
  ofWords(words: Int32Array): HashedSymbol {
    return this.ofBytes(wordsToBytes(words))
  }
}
