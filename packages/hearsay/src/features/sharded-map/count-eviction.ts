import { randomFloat } from 'hearsay-common'
import { type Count, prefixOf } from './count.ts'
import type { Holder } from './holder.ts'
import { checkRoom } from './memory.ts'
import type { LocalShard } from './protocol/replicated-shards.ts'
import { Entry, sizeOf } from './protocol/shard-copy.ts'

/** A search looks at about `size` keys, and takes this share of one limiter's counts. A limiter with fewer than `min` loses none. */
const SAMPLE = { size: 4096, share: 1 / 8, min: 32 } as const
/** Has about the size of a count. */
const NEW_COUNT = new Entry({ writer: 0, version: 0 }, new Uint8Array(8), 0)

interface Victim {
  readonly shard: number
  readonly key: string
  readonly entry: Entry
  readonly count: Count
}

/**
 * Makes room for new counts in a full map. It evicts the lowest counts of the limiter that has the most keys, and bans last. A
 * flood of keys therefore frees neither a client that is at its limit, nor a client of another limiter.
 */
export class CountEviction {
  readonly #holder: Holder
  readonly #countOf: (entry: Entry) => Count | undefined
  /** The next victims, the lowest count last. */
  #victims: Victim[] = []

  /** @param countOf - Returns undefined for an entry that is not a count. */
  constructor(holder: Holder, countOf: (entry: Entry) => Count | undefined) {
    this.#holder = holder
    this.#countOf = countOf
  }

  /** Call it on a key's owner, before the key gets its first count. */
  makeRoom(shard: LocalShard, key: string): void {
    const { shards, context } = this.#holder
    const code = checkRoom(this.#holder, shard, key, NEW_COUNT)?.code
    if (code !== 'ERR_STORE_FULL' && code !== 'ERR_TOO_LARGE') return
    this.#holder.onFull('is full, and forgets the lowest counts')
    if (code === 'ERR_TOO_LARGE') {
      const keys = this.#lowestIn([shard]).map((victim) => victim.key)
      return void (keys.length > 0 && shards.remove(shard, keys))
    }
    const isSampled = ({ id }: LocalShard): boolean =>
      randomFloat(() => context.host.random()) * shards.local.keys < SAMPLE.size && context.ownership.isOwner(id)
    if (this.#victims.length === 0) this.#victims = this.#lowestIn([...shards.local].filter(isSampled))
    // Freeing twice the need lets a map shrink that a failover has overfilled.
    for (let bytes = 2 * sizeOf(key, NEW_COUNT); bytes > 0 && this.#victims.length > 0; ) {
      const victim = this.#victims.pop() as Victim
      const home = shards.open(victim.shard)
      if (home?.get(victim.key) !== victim.entry) continue
      shards.remove(home, [victim.key])
      bytes -= sizeOf(victim.key, victim.entry)
    }
  }

  #lowestIn(sample: readonly LocalShard[]): Victim[] {
    const byPrefix = new Map<string, Victim[]>()
    let largest: Victim[] = []
    for (const shard of sample) {
      for (const [key, entry] of shard.copy.entries) {
        const count = shard.get(key) === entry ? this.#countOf(entry) : undefined
        if (count === undefined) continue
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
