import { ln } from '../../base/logarithm.ts'
import { avalanche, murmur3 } from '../../base/murmur3.ts'
import { hashText } from '../../base/text-hash.ts'
import { encodeUtf8 } from '../../base/utf8.ts'

const SHARD_BITS = 17
/** The number of shards. With 100 members, a member's share has a standard deviation of 2.8%. */
export const SHARD_COUNT: number = 1 << SHARD_BITS
/** The lookup table takes 256 KiB, so it is allocated only after this many lookups. */
const LOOKUPS_WITHOUT_TABLE = 256

/** A member that competes for shards. Its rank on a shard depends on nothing but these fields. */
export interface Candidate {
  readonly name: string
  readonly zone: string
  /** With 0, the candidate owns nothing. */
  readonly weight: number
  /** The shards that were moved to this candidate, each with a generation of at least 1. The highest generation wins. */
  readonly claims: ReadonlyMap<number, number>
  /** A 64-bit hash of the name. */
  readonly seedLow: number
  readonly seedHigh: number
}

/** Creates a candidate. */
export function candidate(
  name: string,
  weight = 1,
  zone = '',
  claims: ReadonlyMap<number, number> = new Map(),
): Candidate {
  const bytes = encodeUtf8(name)
  const seed = new Int32Array(2)
  murmur3(bytes, bytes.length, seed)
  return { name, zone, weight, claims, seedLow: seed[0] as number, seedHigh: seed[1] as number }
}

/** Returns the shard of a key. */
export function shardOf(key: string): number {
  return avalanche(hashText(key)) >>> (32 - SHARD_BITS)
}

/** Returns whether `a` has a weight and ranks above `b` on a shard. For each shard, this is a total order. */
export function outranks(a: Candidate, b: Candidate, shard: number): boolean {
  if (a.weight === 0 || b.weight === 0) return a.weight > 0
  if (a.claims.size + b.claims.size > 0) {
    const difference = (a.claims.get(shard) ?? 0) - (b.claims.get(shard) ?? 0)
    if (difference !== 0) return difference > 0
  }
  const hashA = hashOf(a, shard)
  const hashB = hashOf(b, shard)
  if (a.weight !== b.weight) {
    const difference = scoreOf(hashA, a.weight) - scoreOf(hashB, b.weight)
    if (difference !== 0) return difference > 0
  }
  return hashA === hashB ? a.name < b.name : hashA > hashB
}

/**
 * Assigns shards to a fixed set of candidates by weighted rendezvous hashing (Thaler and Ravishankar, 1998; Schindelhauer
 * and Schomaker, 2005).
 */
export class Placement {
  /** The candidates that have a weight, sorted by name. */
  readonly candidates: readonly Candidate[]
  /** The index of each shard's owner plus 1, or 0 until the shard is looked up. */
  #table: Uint16Array | undefined
  #lookups = 0

  constructor(candidates: Iterable<Candidate>) {
    this.candidates = [...candidates].filter(({ weight }) => weight > 0).sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  /** Returns the owner of a shard, or `undefined` if there are no candidates. */
  owner(shard: number): Candidate | undefined {
    const { candidates } = this
    const known = this.#table?.[shard] ?? 0
    if (known > 0) return candidates[known - 1]
    let best = 0
    for (let i = 1; i < candidates.length; i++)
      if (outranks(candidates[i] as Candidate, candidates[best] as Candidate, shard)) best = i
    if (++this.#lookups > LOOKUPS_WITHOUT_TABLE) (this.#table ??= new Uint16Array(SHARD_COUNT))[shard] = best + 1
    return candidates[best]
  }

  /** Returns up to `count` candidates by rank, but the best of every zone before the second best of any. */
  owners(shard: number, count: number): Candidate[] {
    const countsByZone = new Map<string, number>()
    const rounds: Candidate[][] = []
    for (const next of [...this.candidates].sort((a, b) => (outranks(a, b, shard) ? -1 : 1))) {
      const round = countsByZone.get(next.zone) ?? 0
      countsByZone.set(next.zone, round + 1)
      ;(rounds[round] ??= []).push(next)
    }
    return rounds.flat().slice(0, count)
  }
}

function hashOf({ seedLow, seedHigh }: Candidate, shard: number): number {
  return avalanche(avalanche(shard ^ seedLow) ^ seedHigh) >>> 0
}

/** Rises with the hash. The highest score belongs to a candidate with a probability that is proportional to its weight. */
function scoreOf(hash: number, weight: number): number {
  return ln((hash + 0.5) / 0x1_0000_0000) / weight
}
