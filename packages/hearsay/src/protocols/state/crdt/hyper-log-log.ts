import { encodeUtf8 } from '../../../base/utf8.ts'
import { SipHash } from '../../../base/siphash.ts'
import { encodeValue, type PlainValue } from '../encoding/plain-value.ts'
import type { Cell } from './crdt.ts'
import { REGISTERS, Registers } from './registers.ts'

/** The key is the same for all, or their sketches could not be merged; who wants to can therefore forge a count. */
const HASH = new SipHash(encodeUtf8('hearsay.distinct'))
/** Bits of a hash that do not choose the register. */
const RANK_BITS = 52

/**
 * How many different values many replicas have seen, in 4 KiB: HyperLogLog (Flajolet, Fusy, Gandouet, Meunier, AofA 2007)
 * with 64-bit hashes. The standard error is 1.04/√4096 = 1.6 %. Read by Ertl's improved estimator ("New cardinality
 * estimation algorithms for HyperLogLog sketches", arXiv 1702.01284, algorithm 6): it needs no logarithm and no table of
 * corrections, and is sound from 0 to 2^64.
 */
export class HyperLogLog {
  static readonly kind = 'hyper-log-log'
  static readonly State: typeof Registers = Registers
  readonly #cell: Cell<Registers>

  constructor(cell: Cell<Registers>) {
    this.#cell = cell
  }

  /** About how many different values were added. */
  get count(): number {
    const ranks = new Array<number>(RANK_BITS + 2).fill(0)
    ranks[0] = REGISTERS
    for (const [, rank] of this.#cell.state.used()) {
      const known = Math.min(rank, RANK_BITS + 1) // a peer may have sent more than there is
      ranks[0]--
      ranks[known] = (ranks[known] as number) + 1
    }
    return Math.round(estimate(ranks))
  }

  /** @throws PlainValueError */
  add(value: PlainValue): void {
    const [low, high] = HASH.hash64(encodeValue(value))
    const [register, rank] = [low % REGISTERS, rankOf(low, high)]
    if (rank <= this.#cell.state.get(register)) return // nobody learns anything from it
    const delta = new Registers()
    delta.raise(register, rank)
    this.#cell.apply(delta)
  }
}

/** One more than the zeros at the beginning of the upper 52 bits. */
function rankOf(low: number, high: number): number {
  if (high !== 0) return Math.clz32(high) + 1
  return 32 + Math.clz32(Math.floor(low / REGISTERS)) - 12 + 1
}

/** @param ranks how many registers have each rank */
function estimate(ranks: readonly number[]): number {
  const m = REGISTERS
  let sum = m * tau(1 - (ranks[RANK_BITS + 1] as number) / m)
  for (let rank = RANK_BITS; rank >= 1; rank--) sum = 0.5 * (sum + (ranks[rank] as number))
  sum += m * sigma((ranks[0] as number) / m)
  return (m * m) / (2 * Math.LN2 * sum)
}

/** What the empty registers add: x + Σ x^(2^k)·2^(k-1); infinite if all are empty. */
function sigma(share: number): number {
  if (share === 1) return Number.POSITIVE_INFINITY
  let [power, weight, sum, previous] = [share, 1, share, -1]
  while (sum !== previous) {
    power *= power
    previous = sum
    sum += power * weight
    weight *= 2
  }
  return sum
}

/** What the registers of the highest rank take away. */
function tau(share: number): number {
  if (share === 0 || share === 1) return 0
  let [root, weight, sum, previous] = [share, 1, 1 - share, -1]
  while (sum !== previous) {
    root = Math.sqrt(root)
    previous = sum
    weight *= 0.5
    sum -= (1 - root) * (1 - root) * weight
  }
  return sum / 3
}
