import { ReconcileError } from '../reconcile-error.ts'
import { wordsToBytes } from '../words.ts'
import type { CodedSymbols } from './coded-symbols.ts'
import { IndexSequence } from './index-sequence.ts'
import type { HashedSymbol, SymbolHasher } from './symbol.ts'

/** A symbol that was found, and how far it has been taken out. */
interface Found {
  readonly symbol: HashedSymbol
  /** 1 if only the other side has it, -1 if only this one. */
  readonly side: number
  readonly sequence: IndexSequence
}

/**
 * Finds the symbols of a difference by peeling: a coded symbol that holds one gives it away; taken out of the others, it
 * leaves more that hold one.
 */
export class DifferenceDecoder {
  /** What is left of the others' coded symbols less ours; who adds to them calls {@link peel}. */
  readonly symbols: CodedSymbols
  readonly #hasher: SymbolHasher
  readonly #found: Found[] = []
  /** So many have been looked at. */
  #seen = 0

  constructor(hasher: SymbolHasher, symbols: CodedSymbols) {
    this.#hasher = hasher
    this.symbols = symbols
  }

  /** Whether all is known. Everything is in the first coded symbol, so it is empty only then. */
  get isDone(): boolean {
    return this.#seen > 0 && this.symbols.isEmpty(0)
  }

  /** The symbols that only one side has: 1 for the other, -1 for this one. */
  of(side: 1 | -1): Uint8Array[] {
    return this.#found.filter((found) => found.side === side).map(({ symbol }) => wordsToBytes(symbol.words))
  }

  /** Works off the coded symbols that are new. @throws ReconcileError if they contradict themselves */
  peel(): void {
    const single: number[] = []
    for (const found of this.#found) this.#takeOut(found, single)
    for (let i = this.#seen; i < this.symbols.length; i++) if (this.#mayBeSingle(i)) single.push(i)
    this.#seen = this.symbols.length
    for (let at = single.pop(); at !== undefined; at = single.pop()) this.#open(at, single)
  }

  #open(at: number, single: number[]): void {
    if (!this.#mayBeSingle(at)) return
    const symbol = this.#hasher.ofWords(this.symbols.sum(at))
    if (symbol.low !== this.symbols.hashLow(at) || symbol.high !== this.symbols.hashHigh(at)) return
    if (this.#found.length >= this.symbols.length)
      throw new ReconcileError(
        'ERR_CONTRADICTION',
        `${this.symbols.length} coded symbols hold more symbols than they can`,
      )
    const found: Found = { symbol, side: this.symbols.count(at), sequence: new IndexSequence(symbol.low, symbol.high) }
    this.#found.push(found)
    this.#takeOut(found, single)
  }

  #takeOut({ symbol, side, sequence }: Found, single: number[]): void {
    for (; sequence.index < this.symbols.length; sequence.advance()) {
      this.symbols.toggle(sequence.index, symbol, -side)
      if (this.#mayBeSingle(sequence.index)) single.push(sequence.index)
    }
  }

  #mayBeSingle(at: number): boolean {
    const count = this.symbols.count(at)
    return count === 1 || count === -1
  }
}
