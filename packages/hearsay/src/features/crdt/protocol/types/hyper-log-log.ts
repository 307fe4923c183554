import { encodeUtf8, SipHash } from 'hearsay-common'
import { encodeValue, type PlainValue } from '../../../../codec/plain-value.ts'
import type { ReplicaContext } from './crdt.ts'
import { REGISTERS, HllRegisters } from './hll-registers.ts'

/**
 * The hash function for values. Its key is fixed, because all replicas must compute the same hashes. The key is public,
 * so an attacker can skew the count.
 */
const HASH = new SipHash(encodeUtf8('hearsay.distinct'))
/** The number of hash bits that are not used to select the register. */
const RANK_BITS = 52

/**
 * Estimates the number of distinct values added across all replicas. The state takes 4 KiB. The standard error is
 * 1.04/√4096 = 1.6%.
 *
 * Sources: Flajolet, Fusy, Gandouet, Meunier, "HyperLogLog", AofA 2007, with 64-bit hashes; Ertl, "New cardinality
 * estimation algorithms for HyperLogLog sketches", arXiv 1702.01284, algorithm 6. Ertl's estimator needs no logarithm
 * or bias table and is valid from 0 to 2^64.
 *
 * @example
 * const visitors = node.crdt('visitors', HyperLogLog).value
 * visitors.add('alice')
 * visitors.count // 1
 */
export class HyperLogLog {
  static readonly kind = 'hyper-log-log'
  static readonly State: typeof HllRegisters = HllRegisters
  readonly #context: ReplicaContext<HllRegisters>

  constructor(context: ReplicaContext<HllRegisters>) {
    this.#context = context
  }

  /** The estimated number of distinct values. */
  get count(): number {
    const ranks = new Array<number>(RANK_BITS + 2).fill(0)
    ranks[0] = REGISTERS
    for (const [, rank] of this.#context.state.used()) {
      const known = Math.min(rank, RANK_BITS + 1) // a peer may have sent an out-of-range rank
      ranks[0]--
      ranks[known] = (ranks[known] as number) + 1
    }
    return Math.round(estimate(ranks))
  }

  /** Adds a value. @throws {PlainValueError} If it is not a plain value. */
  add(value: PlainValue): void {
    this.#context.assertWritable()
    const [low, high] = HASH.hash64(encodeValue(value))
    const [register, rank] = [low % REGISTERS, rankOf(low, high)]
    if (rank <= this.#context.state.get(register)) return // no state change, so no delta
    const delta = new HllRegisters()
    delta.raise(register, rank)
    this.#context.apply(delta)
  }
}

/** Returns the position of the first 1 bit in the upper 52 bits, counting from 1. */
function rankOf(low: number, high: number): number {
  if (high !== 0) return Math.clz32(high) + 1
  return 32 + Math.clz32(Math.floor(low / REGISTERS)) - 12 + 1
}

/** @param ranks - For each rank, the number of registers that hold it. */
function estimate(ranks: readonly number[]): number {
  const m = REGISTERS
  let sum = m * tau(1 - (ranks[RANK_BITS + 1] as number) / m)
  for (let rank = RANK_BITS; rank >= 1; rank--) sum = 0.5 * (sum + (ranks[rank] as number))
  sum += m * sigma((ranks[0] as number) / m)
  return (m * m) / (2 * Math.LN2 * sum)
}

/** The correction for empty registers: x + Σ x^(2^k)·2^(k-1). Infinite if all registers are empty. */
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

/** The correction for saturated registers. */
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
