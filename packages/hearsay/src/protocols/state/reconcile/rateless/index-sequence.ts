const TWO_32 = 0x100000000
/** 0xda942042e4dd58b5, by which the reference multiplies. */
const FACTOR_LOW = 0xe4dd58b5
const FACTOR_HIGH = 0xda942042

/**
 * The coded symbols that a symbol is part of: the first, then ever fewer, so that symbol i has a share of 1/(1 + i/2) of
 * all (Yang, Gilad and Alizadeh, section 4.2). Drawn from the symbol's hash as their reference does, to the last bit.
 */
export class IndexSequence {
  /** Where it stands. */
  index = 0
  #low: number
  #high: number

  /** @param low the low 32 bits of the hash. @param high the high ones */
  constructor(low: number, high: number) {
    this.#low = low
    this.#high = high
  }

  /** Goes on to the next. */
  advance(): void {
    this.#multiply()
    const draw = this.#high * TWO_32 + this.#low // one rounding, as from an integer of 64 bits
    this.index += Math.ceil((this.index + 1.5) * (TWO_32 / Math.sqrt(draw + 1) - 1))
  }

  /** Modulo 2^64. */
  #multiply(): void {
    const [low, high] = [this.#low, this.#high]
    const upper = highOfProduct(low) + Math.imul(low, FACTOR_HIGH) + Math.imul(high, FACTOR_LOW)
    this.#low = Math.imul(low, FACTOR_LOW) >>> 0
    this.#high = upper >>> 0
  }
}

/** The high 32 bits of a word times {@link FACTOR_LOW}: by halves, as no number holds 64 bits. */
function highOfProduct(word: number): number {
  const [low, high] = [word & 0xffff, word >>> 16]
  const [factorLow, factorHigh] = [FACTOR_LOW & 0xffff, FACTOR_LOW >>> 16]
  const first = high * factorLow + Math.floor((low * factorLow) / 0x10000)
  const second = low * factorHigh + (first % 0x10000)
  return high * factorHigh + Math.floor(first / 0x10000) + Math.floor(second / 0x10000)
}
