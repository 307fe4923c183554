import { avalanche, encodeUtf8, hashText, ln, murmur3 } from 'hearsay-common'

const SHARD_BITS = 17
/**
 * The number of shards. In a ring of 100 members, the number of shards per member varies by 2.8% (one standard
 * deviation).
 */
export const SHARD_COUNT: number = 1 << SHARD_BITS
/** The highest weight of a member. */
export const MAX_WEIGHT = 1_000_000
/** The maximum number of shards that can be moved to one member. */
export const MAX_CLAIMS = 1024
/** The most backups that a shard of a map can have. */
export const MAX_BACKUPS = 8
/** The lookup table takes 256 KiB, so it is allocated only after this many lookups. */
const LOOKUPS_WITHOUT_TABLE = 256

/** A member that competes for shards. Only these fields determine its rank for a shard. */
export interface Candidate {
  readonly name: string
  readonly zone: string
  /** A candidate with weight 0 owns no shards. */
  readonly weight: number
  /**
   * The shards that were moved to this candidate, each with a generation number (1 or higher). If several candidates
   * claim a shard, the highest generation wins.
   */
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

/**
 * Returns the shard of a key.
 *
 * @example
 * shardOf('carts/7') < LIMITS.shards // true
 */
export function shardOf(key: string): number {
  return avalanche(hashText(key)) >>> (32 - SHARD_BITS)
}

/**
 * Returns whether `a` has a positive weight and ranks above `b` for `shard`. The ranking is a total order for each
 * shard.
 */
export function outranks(a: Candidate, b: Candidate, shard: number): boolean {
  if (a.weight === 0 || b.weight === 0) return a.weight > 0
  if (a.claims.size + b.claims.size > 0) {
    const difference = (a.claims.get(shard) ?? 0) - (b.claims.get(shard) ?? 0)
    if (difference !== 0) return difference > 0
  }
  const hashA = hashOf(a, shard)
  const hashB = hashOf(b, shard)
  if (a.weight !== b.weight) {
    const scoreA = scoreOf(hashA, a.weight)
    const scoreB = scoreOf(hashB, b.weight)
    if (scoreA !== scoreB) return scoreA > scoreB
  }
  return hashA === hashB ? a.name < b.name : hashA > hashB
}

/**
 * Assigns shards to a fixed set of candidates by weighted rendezvous hashing (Thaler and Ravishankar, 1998; Schindelhauer
 * and Schomaker, 2005).
 */
export class Placement<C extends Candidate = Candidate> {
  /** The candidates with a positive weight, sorted by name. */
  readonly candidates: readonly C[]
  /** Caches the owner of each shard. An entry is the owner's index plus 1, or 0 if the shard has not been looked up. */
  #table: Uint16Array | undefined
  #lookups = 0

  constructor(candidates: Iterable<C>) {
    this.candidates = [...candidates].filter(({ weight }) => weight > 0).sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  /** Returns the owner of a shard, or `undefined` if there are no candidates. */
  owner(shard: number): C | undefined {
    const { candidates } = this
    const known = this.#table?.[shard] ?? 0
    if (known > 0) return candidates[known - 1]
    if (candidates.length === 0) return undefined
    const best = indexOfBest(candidates, shard)
    if (++this.#lookups > LOOKUPS_WITHOUT_TABLE) (this.#table ??= new Uint16Array(SHARD_COUNT))[shard] = best + 1
    return candidates[best]
  }

  /**
   * Returns up to `count` candidates for a shard. The list starts with each zone's best candidate, continues with each
   * zone's second best, and so on.
   */
  owners(shard: number, count: number): Candidate[] {
    const chosen: Candidate[] = []
    let remaining = this.candidates
    let round: readonly Candidate[] = []
    while (chosen.length < count && remaining.length > 0) {
      if (round.length === 0) round = remaining
      const best = round[indexOfBest(round, shard)] as Candidate
      chosen.push(best)
      round = round.filter(({ zone }) => zone !== best.zone)
      remaining = remaining.filter((other) => other !== best)
    }
    return chosen
  }
}

/**
 * Returns the index of the highest-ranking candidate for a shard. The bound ln(x) ≤ x - 1 rules out most candidates
 * without computing a logarithm.
 */
function indexOfBest(candidates: readonly Candidate[], shard: number): number {
  let index = 0
  let best = candidates[0] as Candidate
  let bestHash = hashOf(best, shard)
  let bestScore = 0 // scores are negative, so this means that it has not been computed
  for (let i = 1; i < candidates.length; i++) {
    const next = candidates[i] as Candidate
    const hash = hashOf(next, shard)
    const scoresLower =
      next.weight === best.weight
        ? hash < bestHash
        : ((hash + 1) / 0x1_0000_0000 - 1) / next.weight < (bestScore ||= scoreOf(bestHash, best.weight))
    if (scoresLower && (next.claims.size === 0 || !next.claims.has(shard))) continue
    if (!outranks(next, best, shard)) continue
    index = i
    best = next
    bestHash = hash
    bestScore = 0
  }
  return index
}

function hashOf({ seedLow, seedHigh }: Candidate, shard: number): number {
  return avalanche(avalanche(shard ^ seedLow) ^ seedHigh) >>> 0
}

/**
 * Returns a score that rises with the hash. A candidate's chance of having the highest score is proportional to its
 * weight.
 */
function scoreOf(hash: number, weight: number): number {
  return ln((hash + 0.5) / 0x1_0000_0000) / weight
}
