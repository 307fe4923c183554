import { IndexSequence } from './index-sequence.ts'
import type { HashedSymbol } from './symbol.ts'

/** Beside the words of the sum: the low and the high half of the hashes' xor, and the count. */
const EXTRA = 3

/** A row of coded symbols: of those that fall into each, the xor, the xor of their hashes, and how many they are. */
export class CodedSymbols {
  /** Words of a symbol. */
  readonly width: number
  readonly #stride: number
  #length = 0
  /** One behind the other, so that each lies in one place of memory. */
  #cells: Int32Array = new Int32Array(0)

  constructor(width: number, length = 0) {
    this.width = width
    this.#stride = width + EXTRA
    this.extend(length)
  }

  get length(): number {
    return this.#length
  }

  /** Adds empty ones until there are `length`. */
  extend(length: number): void {
    this.#length = Math.max(this.#length, length)
    if (length * this.#stride <= this.#cells.length) return
    const wider = new Int32Array(Math.max(length * this.#stride, 2 * this.#cells.length))
    wider.set(this.#cells)
    this.#cells = wider
  }

  /** Xors a symbol into one; `times` is 1 to put it in, -1 to take it out. */
  toggle(at: number, { words, low, high }: HashedSymbol, times: number): void {
    const cells = this.#cells
    let cell = at * this.#stride
    for (let i = 0; i < this.width; i++, cell++) cells[cell] = (cells[cell] as number) ^ (words[i] as number)
    cells[cell] = (cells[cell] as number) ^ low
    cells[cell + 1] = (cells[cell + 1] as number) ^ high
    cells[cell + 2] = (cells[cell + 2] as number) + times
  }

  /**
   * Xors a symbol into all that it is part of.
   * @param from the first that may be touched
   * @param origin the place in the whole row of the first that is here
   */
  scatter(symbol: HashedSymbol, times: number, from = 0, origin = 0): void {
    const sequence = new IndexSequence(symbol.low, symbol.high)
    const end = origin + this.#length
    while (sequence.index < from) sequence.advance()
    for (; sequence.index < end; sequence.advance()) this.toggle(sequence.index - origin, symbol, times)
  }

  /** Puts one of other coded symbols into one of these; with `times` -1 it is taken out. */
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

  /** The xor of the symbols, not copied. */
  sum(at: number): Int32Array {
    return this.#cells.subarray(at * this.#stride, at * this.#stride + this.width)
  }

  /** Whether nothing is in it, as far as hashes tell. */
  isEmpty(at: number): boolean {
    return this.count(at) === 0 && this.hashLow(at) === 0 && this.hashHigh(at) === 0
  }
}
