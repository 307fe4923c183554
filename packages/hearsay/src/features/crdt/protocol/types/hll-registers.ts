import type { ByteReader, ByteWriter } from 'hearsay-common'
import type { CrdtState } from './crdt.ts'

/** The number of HyperLogLog registers: 2^12. */
export const REGISTERS = 4096
/** Above this many non-zero registers, the dense encoding is shorter than the sparse one. */
const MAX_LISTED = REGISTERS / 3

/** The state of a HyperLogLog: registers that only increase. */
export class HllRegisters implements CrdtState<HllRegisters> {
  readonly #ranks = new Uint8Array(REGISTERS)

  get(register: number): number {
    return this.#ranks[register] as number
  }

  /** Raises a register to at least `rank`. Returns whether the register changed. */
  raise(register: number, rank: number): boolean {
    const isLower = this.get(register) < rank
    if (isLower) this.#ranks[register] = rank
    return isLower
  }

  merge(other: HllRegisters): boolean {
    let isNew = false
    for (const [register, rank] of other.used()) isNew = this.raise(register, rank) || isNew
    return isNew
  }

  writeSummary(into: ByteWriter): void {
    this.write(into)
  }

  since(summary: ByteReader): HllRegisters {
    const known = HllRegisters.read(summary)
    const delta = new HllRegisters()
    for (const [register, rank] of this.used()) if (rank > known.get(register)) delta.raise(register, rank)
    return delta
  }

  /** Yields the non-zero registers. */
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
  static read(from: ByteReader): HllRegisters {
    const registers = new HllRegisters()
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
