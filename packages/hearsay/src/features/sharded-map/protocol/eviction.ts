import { copyString } from 'hearsay-common'
import type { Account } from './budget.ts'
import type { Link } from './link.ts'
import type { Victim } from './records.ts'
import { type Entry, sizeOf, USES, withIndex } from './shard-copy.ts'
import type { Shard, ShardTable } from './shard-table.ts'
import { SHARD_COUNT } from './shards.ts'
import { TUNING, type Work } from './work.ts'

/**
 * The values that no client has read yet may always use this share of a cache, so that a new value is not evicted
 * before its first read.
 */
const UNUSED_SHARE = 1 / 5
/**
 * Once the map uses more than this share of `maxBytes`, reads are reported to the other holders at the next tick, so
 * that those holders do not evict keys that are in use.
 */
const NEARLY_FULL = 3 / 4
/** A search looks at this many entries, and takes the stalest ones until it has a sixteenth of their size. */
const SAMPLE = { size: 1024, share: 1 / 16, largeShards: 16 } as const
/**
 * An entry is **oversized** above `bytes`, or above `multiple` times the smallest entry if that is more. For every
 * `step`th of that threshold beyond it, its idle time counts once more. At twice the threshold, a minute counts as an
 * hour. The median would not do for the smallest entry, because a client with many huge sessions decides the median.
 * `minIdleMs` is added to every idle time, so that size also counts in a burst.
 */
const OVERSIZED = { bytes: 16_384, multiple: 4, step: 64, minIdleMs: 1000 } as const
/** One step of {@link Eviction.shrink} frees this share of `maxBytes`. */
const SHRINK_SHARE = 1 / 500
/** After this node has asked an entry's owner to evict the entry, it does not choose that entry again for this long. */
const REQUEST_MS = 10_000
/** The reads of this many keys are reported at the next tick. */
const MAX_READS = 4096

/** What can be evicted. Tombstones have a limit of their own. */
type Kind = 'unused' | 'used' | 'tombstone'
type Candidate = Victim & Ranked
/** What decides the order of eviction. */
interface Ranked {
  readonly usedAt: number
  readonly size: number
}
/** Evicts an entry of a shard that this node has. */
type Evict = (shard: Shard, victim: Victim) => void

/** The services that {@link Eviction} needs from the replication protocol. */
export interface EvictionOwner {
  readonly account: Account
  isCache(): boolean
  elapsed(): number
  /** Returns a shard if this node serves it. */
  open(id: number): Shard | undefined
  remove(shard: Shard, keys: readonly string[]): void
  /** Returns the links to a shard's other holders. */
  holdersOf(id: number): readonly Link[]
  /** Returns the link to a shard's owner, if that is another member. */
  ownerOf(id: number): Link | undefined
  /** Called when this node has evicted a `used` entry. */
  onUsedEvicted(): void
}

/**
 * Keeps the sessions or the cached values on one member within the limits of its {@link Account}, by a segmented LRU (Karedla, Love and
 * Wherry, "Caching Strategies to Improve Disk System Performance", 1994).
 *
 * Entries that no client has read are evicted first, so a crawler or a flood displaces only unread entries. Within a
 * segment, the order is that of {@link stalestFirst}. A member chooses victims among all of its copies, including its
 * backups. The owner of each victim removes it with an ordinary write.
 */
export class Eviction {
  /** The number of entries that this node has evicted as their owner. */
  readonly counts: { unused: number; used: number } = { unused: 0, used: 0 }
  readonly #table: ShardTable
  readonly #owner: EvictionOwner
  /** The keys whose reads have not been reported to the other holders yet, each with its shard. */
  readonly #reads = new Map<string, number>()
  /** The entries to evict next, sorted so that the stalest one is last. */
  readonly #candidates: Record<Kind, Candidate[]> = { unused: [], used: [], tombstone: [] }
  readonly #requestedAt = new WeakMap<Entry, number>()
  #hasFirstRead = false
  #hand = 0

  constructor(table: ShardTable, owner: EvictionOwner) {
    this.#table = table
    this.#owner = owner
  }

  /**
   * Whether the recent reads must be reported soon, because the other holders might otherwise evict the keys that were
   * read.
   */
  get isUrgent(): boolean {
    const { size } = this.#reads
    return this.#hasFirstRead || size >= MAX_READS || (size > 0 && !this.#owner.account.fits(0, NEARLY_FULL))
  }

  onRead(id: number, key: string, isFirst: boolean): void {
    if (!this.#reads.has(key)) this.#reads.set(copyString(key), id) // it may be a slice of a large header
    this.#hasFirstRead ||= isFirst
  }

  sendReads(): void {
    for (const [key, shard] of this.#reads)
      for (const link of this.#owner.holdersOf(shard)) link.send({ type: 'used', shard, key })
    this.#reads.clear()
    this.#hasFirstRead = false
  }

  /**
   * Evicts entries if the map is over its limit. One call frees at most twice the memory that writes have added since
   * the last call. A map that a failover has overfilled therefore shrinks slowly, and loses little if the missing
   * member soon returns.
   */
  makeRoom(): void {
    const { growth } = this.#table
    this.#table.growth = 0
    this.onPressure(growth)
    this.#owner.account.press(growth)
  }

  /** Makes room for the memory that writes have added to this map, or to another map of the node. */
  onPressure(growth: number): void {
    this.#free(2 * growth, this.#request)
  }

  /** Evicts a few entries if the map is over its limit. Returns whether it has. */
  shrink(): boolean {
    return this.#free(SHRINK_SHARE * this.#owner.account.maxBytes, this.#request)
  }

  /** Evicts entries from this node's copies alone, until those need at most `maxBytes`, or none is left to evict. */
  *shed(maxBytes: number, discard: (shard: Shard, key: string) => void): Work {
    const evict: Evict = (shard, { key, use }) => (discard(shard, key), this.#count(use))
    while (this.#table.bytes > maxBytes && this.#free(1, evict)) yield TUNING.stepCost / 256
  }

  /** Makes room for one more tombstone. */
  limitTombstones(max: number, added = 1): void {
    for (let i = 0; i <= added && this.#table.tombstones > max; i++) this.#evictNext('tombstone', this.#request)
  }

  /** Handles a backup's request to evict an entry. Refuses if the backup has missed a write or a read of the entry. */
  onRequest(link: Link, victim: Victim): void {
    const { shard: id, key, version, use } = victim
    const shard = this.#owner.open(id)
    const entry = shard?.get(key)
    if (shard === undefined || entry?.version !== version || !(entry.isEvictable || entry.isTombstone)) return
    if (entry.use > use || this.#reads.has(key)) link.send({ type: 'used', shard: id, key })
    else this.#remove(shard, victim)
  }

  /** Frees up to `wantedBytes`, but only from pools that are over their limit. Returns whether it has evicted anything. */
  #free(wantedBytes: number, evict: Evict): boolean {
    const { account } = this.#owner
    const { evictableBytes, lastGrowth } = this.#table
    if (evictableBytes === 0 || account.fits()) return false
    const spareLimit = account.limitOf('spare')
    const sessionLimit = this.#owner.isCache() ? undefined : account.limitOf('sessions')
    const bytes = { unused: this.#table.unusedBytes, used: evictableBytes - this.#table.unusedBytes }
    let freed = 0
    while (freed < wantedBytes) {
      const unusedLimit =
        sessionLimit === undefined ? Math.max(UNUSED_SHARE * spareLimit, spareLimit - bytes.used) : spareLimit
      const kind = bytes.unused > Math.max(unusedLimit, lastGrowth) ? 'unused' : 'used'
      if (kind === 'used' && bytes.used <= (sessionLimit ?? spareLimit - bytes.unused)) break
      const size = this.#evictNext(kind, evict)
      if (size === undefined) break
      bytes[kind] -= size
      freed += size
    }
    return freed > 0
  }

  /** Returns the memory that the eviction will free, or undefined if there is nothing to evict. */
  #evictNext(kind: Kind, evict: Evict): number | undefined {
    for (;;) {
      if (this.#candidates[kind].length === 0) this.#search(kind)
      const victim = this.#candidates[kind].pop()
      if (victim === undefined) return undefined
      const { shard: id, key, version, use, usedAt } = victim
      const shard = this.#table.get(id)
      const entry = shard?.get(key)
      if (shard === undefined || entry?.version !== version || entry.use !== use || entry.usedAt !== usedAt) continue
      const bytes = sizeOf(key, entry)
      const freed = withIndex(shard.bytes - bytes, bytes)
      this.#requestedAt.set(entry, this.#owner.elapsed())
      evict(shard, victim)
      return freed
    }
  }

  /** Has the owner of an entry remove it. That may be this node. */
  readonly #request: Evict = (_, victim) => {
    const { shard: id, key, version, use } = victim
    const shard = this.#owner.open(id)
    if (shard !== undefined) this.#remove(shard, victim)
    else this.#owner.ownerOf(id)?.send({ type: 'evict', shard: id, key, version, use })
  }

  #remove(shard: Shard, { key, use }: Victim): void {
    this.#owner.remove(shard, [key])
    this.#count(use)
  }

  #count(use: number): void {
    if (use === USES.unused) this.counts.unused++
    if (use !== USES.used) return
    this.counts.used++
    this.#owner.onUsedEvicted()
  }

  /**
   * Finds the next entries to evict, in a sample that starts at the shard where the last search stopped. The sample is
   * as good as a random one, because a shard's number says nothing about the age of its keys. A few huge entries would
   * rarely be in it, so it also gets those of the largest shards that it lacks.
   */
  #search(kind: Kind): void {
    const found: Candidate[] = []
    const now = this.#owner.elapsed()
    const requestedBefore = now - REQUEST_MS
    const collect = (shard: Shard, minSize: number): void => {
      for (const [key, entry] of shard.copy.entries) {
        const { version, use, usedAt, isTombstone } = entry
        const isFree = shard.get(key) === entry && (this.#requestedAt.get(entry) ?? -Infinity) < requestedBefore
        if (!isFree || (kind === 'tombstone' ? !isTombstone || entry.isReceipt : use !== USES[kind])) continue
        const size = sizeOf(key, entry)
        if (size > minSize) found.push({ shard: shard.id, key, version, use, usedAt, size })
      }
    }
    let left = SHARD_COUNT
    for (; left > 0 && found.length < SAMPLE.size; left--) {
      const shard = this.#table.get((this.#hand = (this.#hand + 1) % SHARD_COUNT))
      if (shard !== undefined && amountOf(shard, kind) > 0) collect(shard, -1)
    }
    const large: Shard[] = []
    for (; left > 0; left--) {
      const shard = this.#table.get((this.#hand + left) % SHARD_COUNT)
      if (shard !== undefined && amountOf(shard, kind) > OVERSIZED.bytes) large.push(shard)
    }
    large.sort((a, b) => amountOf(b, kind) - amountOf(a, kind))
    for (const shard of large.slice(0, SAMPLE.largeShards)) collect(shard, OVERSIZED.bytes)
    const compare = stalestFirst(found, now)
    found.sort((a, b) => compare(a, b) || a.version - b.version)
    let room = SAMPLE.share * found.reduce((sum, { size }) => sum + size + 1, 0)
    this.#candidates[kind] = found.filter(({ size }) => (room -= size + 1) + size + 1 > 0).reverse()
  }
}

/**
 * Returns a comparison that sorts a sample of entries by their idle time, longest first. Size counts only for an
 * {@link OVERSIZED} entry, so that a client cannot displace many active users with a few huge sessions.
 */
export function stalestFirst(sample: readonly Ranked[], now: number): (a: Ranked, b: Ranked) => number {
  const smallest = sample.reduce((min, { size }) => Math.min(min, size), Infinity)
  const threshold = Math.max(OVERSIZED.bytes, OVERSIZED.multiple * smallest)
  const stalenessOf = ({ usedAt, size }: Ranked): number =>
    (now - usedAt + OVERSIZED.minIdleMs) * (1 + OVERSIZED.step * Math.max(0, size / threshold - 1))
  return (a, b) => stalenessOf(b) - stalenessOf(a)
}

/** Returns the number of a shard's tombstones, or the bytes of its entries of another kind. */
function amountOf({ copy }: Shard, kind: Kind): number {
  if (kind === 'tombstone') return copy.tombstones
  return kind === 'unused' ? copy.unusedBytes : copy.evictableBytes - copy.unusedBytes
}
