import { SipHash } from '../../../../base/siphash.ts'
import { bytesToWords, wordsToBytes } from '../words.ts'

/** An id with its hash. */
export interface HashedSymbol {
  /** Its words, the lowest byte first. */
  readonly words: Int32Array
  /** The low and the high half of the hash. */
  readonly low: number
  readonly high: number
}

/**
 * Hashes symbols with SipHash-2-4. It decides where a symbol goes and whether a coded symbol holds just one: with a
 * known hash anybody could choose ids that never decode (the paper, section 4.3).
 */
export class SymbolHasher {
  /** Words of a symbol. */
  readonly width: number
  readonly #hash: SipHash

  /** @param key 16 bytes, the same on both sides. @param symbolBytes a multiple of 4 */
  constructor(key: Uint8Array, symbolBytes: number) {
    this.width = symbolBytes / 4
    this.#hash = new SipHash(key)
  }

  ofBytes(id: Uint8Array): HashedSymbol {
    const [low, high] = this.#hash.hash64(id)
    return { words: bytesToWords(id), low, high }
  }

  /** The symbol of some words, which are copied. */
  ofWords(words: Int32Array): HashedSymbol {
    return this.ofBytes(wordsToBytes(words))
  }
}
