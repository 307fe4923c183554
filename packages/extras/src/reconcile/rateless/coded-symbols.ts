import { IndexSequence } from './index-sequence.ts'
import type { HashedSymbol } from './symbol.ts'

/** The number of words that a coded symbol needs besides its data: two for the hash and one for the count. */
const EXTRA = 3

/**
 * A sequence of coded symbols. A coded symbol combines several ids, called source symbols. It holds the XOR of the ids,
 * the XOR of their hashes, and the number of ids.
 */
export class CodedSymbols {
  /** Words per source symbol. */
  readonly width: number
  readonly #stride: number
  #length = 0
  /** All symbols in one array, each stored contiguously. */
  #cells: Int32Array = new Int32Array(0)

  constructor(width: number, length = 0) {
    this.width = width
    this.#stride = width + EXTRA
    this.extend(length)
  }

  get length(): number {
    return this.#length
  }

  /** Appends empty symbols until there are `length`. */
  extend(length: number): void {
    this.#length = Math.max(this.#length, length)
    if (length * this.#stride <= this.#cells.length) return
    const wider = new Int32Array(Math.max(length * this.#stride, 2 * this.#cells.length))
    wider.set(this.#cells)
    this.#cells = wider
  }

  /** XORs a source symbol into one coded symbol. `times` is 1 to add it and -1 to remove it. */
  toggle(at: number, { words, low, high }: HashedSymbol, times: number): void {
    const cells = this.#cells
    let cell = at * this.#stride
    for (let i = 0; i < this.width; i++, cell++) cells[cell] = (cells[cell] as number) ^ (words[i] as number)
    cells[cell] = (cells[cell] as number) ^ low
    cells[cell + 1] = (cells[cell + 1] as number) ^ high
    cells[cell + 2] = (cells[cell + 2] as number) + times
  }

  /**
   * XORs a source symbol into every coded symbol that it maps to.
   * @param from - The first index to update.
   * @param origin - The index of this object's first symbol in the full sequence.
   */
  scatter(symbol: HashedSymbol, times: number, from = 0, origin = 0): void {
    const sequence = new IndexSequence(symbol.low, symbol.high)
    const end = origin + this.#length
    while (sequence.index < from) sequence.advance()
    for (; sequence.index < end; sequence.advance()) this.toggle(sequence.index - origin, symbol, times)
  }

  /**
   * Adds the coded symbol `from[index]` to this sequence's symbol at position `at`. If `times` is -1, subtracts it
   * instead.
   */
  add(at: number, from: CodedSymbols, index: number, times: number): void {
    const symbol = { words: from.sum(index), low: from.hashLow(index), high: from.hashHigh(index) }
    this.toggle(at, symbol, times * from.count(index))
  }

  count(at: number): number {
    return this.#cells[at * this.#stride + this.width + 2] as number
  }

  hashLow(at: number): number {
    return (this.#cells[at * this.#stride + this.width] as number) >>> 0
  }

  hashHigh(at: number): number {
    return (this.#cells[at * this.#stride + this.width + 1] as number) >>> 0
  }

  /** Returns a view of a coded symbol's sum, which is the XOR of its source symbols. */
  sum(at: number): Int32Array {
    return this.#cells.subarray(at * this.#stride, at * this.#stride + this.width)
  }

  /** Returns whether a coded symbol's count and hash are both zero. */
  isEmpty(at: number): boolean {
    return this.count(at) === 0 && this.hashLow(at) === 0 && this.hashHigh(at) === 0
  }
}
