import type { ByteReader } from '../encoding/byte-reader.ts'
import type { ByteWriter } from '../encoding/byte-writer.ts'
import type { State } from './crdt.ts'

/** Registers of a {@link Registers}: 2^12. */
export const REGISTERS = 4096
/** Beyond so many used ones a plain list of all is shorter than one of numbers and ranks. */
const MAX_LISTED = REGISTERS / 3

/** Small numbers of which each only rises. */
export class Registers implements State<Registers> {
  readonly #ranks = new Uint8Array(REGISTERS)

  get(register: number): number {
    return this.#ranks[register] as number
  }

  /** Raises a register, never lowers it. @returns whether it was lower */
  raise(register: number, rank: number): boolean {
    const isLower = this.get(register) < rank
    if (isLower) this.#ranks[register] = rank
    return isLower
  }

  merge(other: Registers): boolean {
    let isNew = false
    for (const [register, rank] of other.used()) isNew = this.raise(register, rank) || isNew
    return isNew
  }

  writeOutline(into: ByteWriter): void {
    this.write(into)
  }

  since(outline: ByteReader): Registers {
    const known = Registers.read(outline)
    const news = new Registers()
    for (const [register, rank] of this.used()) if (rank > known.get(register)) news.raise(register, rank)
    return news
  }

  /** Those above 0. */
  *used(): Generator<readonly [register: number, rank: number]> {
    for (let register = 0; register < REGISTERS; register++) {
      if (this.#ranks[register] !== 0) yield [register, this.get(register)]
    }
  }

  write(into: ByteWriter): void {
    const used = [...this.used()]
    into.integer(used.length)
    if (used.length > MAX_LISTED) into.raw(this.#ranks)
    else {
      for (const [i, [register, rank]] of used.entries()) {
        into.integer(register - (used[i - 1]?.[0] ?? -1) - 1)
        into.byte(rank)
      }
    }
  }

  /** @throws DecodeError */
  static read(from: ByteReader): Registers {
    const registers = new Registers()
    const used = from.integer('the number of registers', 0, REGISTERS)
    if (used > MAX_LISTED) registers.#ranks.set(from.raw('the registers', REGISTERS))
    let register = -1
    for (let left = used > MAX_LISTED ? 0 : used; left > 0; left--) {
      register += 1 + from.integer('the gap before a register', 0, REGISTERS - register - 2)
      registers.raise(register, from.byte('a register'))
    }
    return registers
  }
}
