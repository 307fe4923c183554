import type { HearsayError } from 'hearsay-common'
import { type Count, prefixOf } from './count.ts'
import type { Holder } from './holder.ts'
import { checkRoom } from './memory.ts'
import type { LocalShard } from './protocol/replicated-shards.ts'
import { Entry, sizeOf, USES } from './protocol/shard-copy.ts'

/**
 * A search samples about `size` keys, and picks the fraction `share` of one limiter's counts as victims. A limiter with
 * fewer than `min` counts in the sample is spared.
 */
const SAMPLE = { size: 4096, share: 1 / 8, min: 32 } as const
/** A placeholder entry, used to estimate the memory that a new count needs. */
const NEW_COUNT = new Entry({ writer: 0, version: 0 }, new Uint8Array(8), 0, USES.count)
/** The approximate memory of a count with its share of the index, used to estimate the number of counts. */
const COUNT_BYTES = 250

interface Victim {
  readonly shard: number
  readonly key: string
  readonly entry: Entry
  readonly count: Count
}

/**
 * Makes room for new counts in a full map. It evicts the lowest counts of the limiter that has the most keys, and
 * evicts bans last. A flood of new keys therefore does not reset a client that is at its limit, or the clients of
 * another limiter. The application's own numbers are never evicted.
 */
export class CountEviction {
  readonly #holder: Holder
  readonly #countOf: (entry: Entry) => Count | undefined
  /** The counts to evict next, sorted so that the lowest count is last. */
  #victims: Victim[] = []

  /** @param countOf - Returns undefined for a count that has expired, or cannot be decoded. */
  constructor(holder: Holder, countOf: (entry: Entry) => Count | undefined) {
    this.#holder = holder
    this.#countOf = countOf
  }

  /**
   * Call it on a key's owner, before the key gets its first count. Returns an error if the key should not get one.
   * @param sparesBans - Set if the caller would rather fail than end a ban.
   */
  makeRoom(shard: LocalShard, key: string, sparesBans: boolean): HearsayError | undefined {
    const { shards } = this.#holder
    let refusal = checkRoom(this.#holder, shard, key, NEW_COUNT)
    if (refusal === undefined || refusal.code === 'ERR_BUSY') return refusal
    this.#holder.problems.onFull('is full, and forgets the lowest counts')
    const isCrowded = refusal.code === 'ERR_TOO_LARGE'
    while (this.#victims.length > 0 && !this.#isCurrent(this.#victims.at(-1) as Victim)) this.#victims.pop()
    if (!isCrowded && this.#victims.length === 0)
      this.#victims = this.#lowestIn(shards.local, shards.local.countBytes / COUNT_BYTES)
    const victims = isCrowded ? this.#lowestIn([shard], shard.copy.size) : this.#victims
    if (victims.length === 0) return undefined // a few counts may exceed the limit
    // Free twice as much as the new count needs, so that a map shrinks again after a failover has overfilled it.
    for (let bytes = isCrowded ? Infinity : 2 * sizeOf(key, NEW_COUNT); bytes > 0 && victims.length > 0; ) {
      const victim = victims.pop() as Victim
      if (!this.#isCurrent(victim) || (sparesBans && victim.count.isBlocked)) continue
      shards.remove(shards.open(victim.shard) as LocalShard, [victim.key])
      bytes -= sizeOf(victim.key, victim.entry)
      refusal = undefined
    }
    return refusal
  }

  #isCurrent({ shard, key, entry }: Victim): boolean {
    return this.#holder.shards.open(shard)?.get(key) === entry
  }

  /**
   * Chooses victims from an even sample of the `total` counts. Sampling whole shards instead could miss a shard that a
   * client has flooded with keys.
   */
  #lowestIn(shards: Iterable<LocalShard>, total: number): Victim[] {
    const { host, ownership } = this.#holder.context
    const step = Math.max(1, Math.ceil(total / SAMPLE.size))
    let position = host.random() % step
    const byPrefix = new Map<string, Victim[]>()
    let largest: Victim[] = []
    for (const shard of shards) {
      for (const key of ownership.isOwner(shard.id) ? shard.keys() : []) {
        const entry = shard.get(key)
        const count = entry?.use === USES.count && position++ % step === 0 ? this.#countOf(entry) : undefined
        if (entry === undefined || count === undefined) continue
        const victims = byPrefix.get(prefixOf(key)) ?? []
        byPrefix.set(prefixOf(key), victims)
        if (victims.push({ shard: shard.id, key, entry, count }) > largest.length) largest = victims
      }
    }
    if (largest.length < SAMPLE.min) return []
    const rank = ({ count }: Victim): number => (count.isBlocked ? Number.MAX_VALUE : count.value)
    largest.sort((a, b) => rank(b) - rank(a) || b.count.expiresAt - a.count.expiresAt)
    return largest.slice(-Math.ceil(SAMPLE.share * largest.length))
  }
}
