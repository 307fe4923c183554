import { ByteReader } from '../../encoding/byte-reader.ts'
import { ByteWriter } from '../../encoding/byte-writer.ts'
import type { Answerer, Asker, Difference } from '../dialogue.ts'
import { ReconcileError } from '../reconcile-error.ts'
import { areEqual } from '../words.ts'
import type { CodedSet } from './coded-set.ts'
import { CodedSymbols } from './coded-symbols.ts'
import { DifferenceDecoder } from './difference-decoder.ts'
import { DifferenceEstimate, symbolsFor } from './difference-estimate.ts'
import { hashBytes, RATELESS_TAG, readSize, readSymbols, writeSymbols } from './wire.ts'

/** Enough for a difference of four, and for a first guess at a larger one; a third of a packet. */
const FIRST_SYMBOLS = 8
/** So many tell the difference to an eighth; before, no more are asked for at once. */
const INFORMED = 128
/** Coded symbols of one reply, which has 3 MB then. */
const MAX_AT_ONCE = 65_536

/**
 * Asks for coded symbols until they give the difference away (Yang, Gilad and Alizadeh, "Practical Rateless Set
 * Reconciliation", SIGCOMM 2024). How many to ask for next follows from the counts of those that are there.
 */
export class RatelessAsker implements Asker {
  readonly estimate: DifferenceEstimate = new DifferenceEstimate()
  readonly #coded: CodedSet
  readonly #decoder: DifferenceDecoder
  readonly #ourVersion: number
  #theirVersion = 0
  #theirSize = 0
  #asked = 0

  constructor(coded: CodedSet) {
    this.#coded = coded
    this.#ourVersion = coded.version
    this.#decoder = new DifferenceDecoder(coded.hasher, new CodedSymbols(coded.hasher.width))
  }

  get difference(): Difference {
    return { have: this.#decoder.of(-1), need: this.#decoder.of(1) }
  }

  /** How many items the other side has, once it has answered. */
  get theirSize(): number {
    return this.#theirSize
  }

  /** Coded symbols that it has got. */
  get received(): number {
    return this.#decoder.symbols.length
  }

  /**
   * Coded symbols that there should be next: what a difference one standard deviation below the estimate needs, so that
   * few are sent in vain; then one standard deviation of what is needed after the other, which is about its square root.
   */
  get wanted(): number {
    const { value, error } = this.estimate
    const sure = Math.ceil(symbolsFor(value * (1 - error)))
    const step = Math.max(FIRST_SYMBOLS, Math.ceil(Math.sqrt(this.received)))
    return Math.max(this.received + step, this.received < INFORMED ? Math.min(sure, INFORMED) : sure)
  }

  first(): Uint8Array {
    const out = this.#request(FIRST_SYMBOLS)
    out.raw(hashBytes(this.#coded.at(this.#ourVersion, 0, 1), 0))
    return out.written()
  }

  next(reply: Uint8Array): Uint8Array | undefined {
    if (this.received === 0 && reply.length === 0) return undefined // both sets have the same hash
    this.#take(new ByteReader(reply))
    if (this.#decoder.isDone) return undefined
    const out = this.#request(this.wanted - this.received)
    out.integer(this.#theirVersion)
    return out.written()
  }

  #request(count: number): ByteWriter {
    this.#asked = Math.min(count, MAX_AT_ONCE)
    const out = new ByteWriter()
    out.byte(RATELESS_TAG)
    out.integer(this.received)
    out.integer(this.#asked)
    return out
  }

  #take(reader: ByteReader): void {
    const from = this.received
    if (from === 0) {
      this.#theirVersion = reader.integer('the version of the set')
      this.#theirSize = readSize(reader)
    }
    const theirs = readSymbols(reader, this.#coded.hasher.width, from, this.#theirSize, this.#asked)
    if (theirs.length === 0 || from + theirs.length > this.#coded.maxSymbols)
      throw new ReconcileError('ERR_TOO_LARGE', `${from} coded symbols are not enough, and there are no more`)
    this.#subtract(theirs, from)
    this.#decoder.peel()
  }

  #subtract(theirs: CodedSymbols, from: number): void {
    const { symbols } = this.#decoder
    const ours = this.#coded.at(this.#ourVersion, from, from + theirs.length)
    symbols.extend(from + theirs.length)
    for (let i = 0; i < theirs.length; i++) {
      symbols.add(from + i, theirs, i, 1)
      symbols.add(from + i, ours, i, -1)
      this.estimate.add(symbols.count(from + i))
    }
  }
}

/** Answers a {@link RatelessAsker}. Keeps nothing between messages: a request names the version that it began with. */
export class RatelessAnswerer implements Answerer {
  readonly #coded: CodedSet

  constructor(coded: CodedSet) {
    this.#coded = coded
  }

  answer(message: Uint8Array): Uint8Array {
    const reader = new ByteReader(message)
    reader.byte('the method')
    const from = reader.integer('the first coded symbol')
    const count = reader.integer('the number of coded symbols', 1)
    const out = new ByteWriter()
    if (from > 0) this.#give(out, reader.integer('the version of the set'), from, count)
    else if (!areEqual(reader.raw('the hash of the set', 8), this.#hash())) {
      out.integer(this.#coded.version)
      out.integer(this.#coded.set.size)
      this.#give(out, this.#coded.version, 0, count)
    }
    return out.written()
  }

  #hash(): Uint8Array {
    return hashBytes(this.#coded.at(this.#coded.version, 0, 1), 0)
  }

  #give(out: ByteWriter, version: number, from: number, count: number): void {
    const to = Math.min(from + Math.min(count, MAX_AT_ONCE), this.#coded.maxSymbols)
    if (to <= from || !this.#coded.remembers(version)) return // an empty reply: there are no more
    const size = this.#coded.at(version, 0, 1).count(0)
    writeSymbols(out, this.#coded.at(version, from, to), from, size)
  }
}
