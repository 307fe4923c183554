import { copyString } from 'hearsay-common'
import { type Account, poolOf } from './budget.ts'
import { type Entry, SEGMENTS, type Segment, sizeOf, withIndex } from './entry.ts'
import { inEvictionOrder, OVERSIZED, type Ranked } from './eviction-order.ts'
import type { Link } from './link.ts'
import type { Victim } from './records.ts'
import type { Shard } from './shard.ts'
import type { ShardTable } from './shard-table.ts'
import { SHARD_COUNT } from './shards.ts'
import { TUNING, type Work } from './work.ts'

/** The segments that can be evicted, in that order. */
export const EVICTABLE: readonly Segment[] = Object.values(SEGMENTS).filter((segment) => segment < SEGMENTS.kept)
/**
 * The empty sessions and the unread entries may each always use this share of their pool, so that a new entry is not
 * evicted before its first read.
 */
const MIN_SHARE = 1 / 5
/**
 * Once the map uses more than this share of `maxBytes`, reads are reported to the other holders at the next tick, so
 * that those holders do not evict keys that are in use.
 */
const NEARLY_FULL = 3 / 4
/**
 * A search looks at about `size` entries, and takes the first ones in the order of eviction until it has the fraction
 * `share` of their memory. A shard is flooded if it has `flooded` times the average of a segment.
 */
const SAMPLE = { size: 1024, share: 1 / 16, largeShards: 16, flooded: 4 } as const
/** One step of {@link Eviction.shrink} frees this share of `maxBytes`. */
const SHRINK_SHARE = 1 / 500
/** After this node has asked an entry's owner to evict the entry, it does not choose that entry again for this long. */
const REQUEST_MS = 10_000
/** The reads of this many keys are reported at the next tick. */
const MAX_READS = 4096

type Candidate = Victim & Ranked
/** Evicts an entry of a shard that this node has. */
type Evict = (shard: Shard, victim: Victim, segment: Segment) => void

/** The services that {@link Eviction} needs from the replication protocol. */
export interface EvictionOwner {
  readonly account: Account
  elapsed(): number
  /** Returns a shard if this node serves it. */
  open(id: number): Shard | undefined
  remove(shard: Shard, keys: readonly string[]): void
  /** Returns the links to a shard's other holders. */
  holdersOf(id: number): readonly Link[]
  /** Returns the link to a shard's owner, if that is another member. */
  ownerOf(id: number): Link | undefined
  onEvicted(segment: Segment): void
}

/**
 * Keeps the entries on one member within the limits of its {@link Account}, by a segmented LRU (Karedla, Love and
 * Wherry, "Caching Strategies to Improve Disk System Performance", 1994).
 *
 * Entries that hold no data or that no client has read are evicted first, so a crawler or a flood displaces only those.
 * Within a segment, the order is {@link inEvictionOrder}. A member chooses victims among all of its copies, including its
 * backups. The owner of each victim removes it with an ordinary write.
 */
export class Eviction {
  /** The number of entries that this node has evicted as their owner. */
  readonly counts: { unused: number; used: number } = { unused: 0, used: 0 }
  readonly #table: ShardTable
  readonly #owner: EvictionOwner
  /** The keys whose reads have not been reported to the other holders yet, each with its shard. */
  readonly #reads = new Map<string, number>()
  /** The entries to evict next, by segment. The first victim is last in its list. */
  readonly #candidates: Candidate[][] = Object.values(SEGMENTS).map(() => [])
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
    const evict: Evict = (shard, { key }, segment) => (discard(shard, key), this.#count(segment))
    while (this.#table.bytes > maxBytes && this.#free(1, evict)) yield TUNING.stepCost / 256
  }

  /** Makes room for one more tombstone. */
  limitTombstones(max: number, added = 1): void {
    for (let i = 0; i <= added && this.#table.tombstones > max; i++) this.#evictNext(SEGMENTS.tombstones, this.#request)
  }

  /** Handles a backup's request to evict an entry. Refuses if the backup has missed a write or a read of the entry. */
  onRequest(link: Link, victim: Victim): void {
    const { shard: id, key, version, uses } = victim
    const shard = this.#owner.open(id)
    const entry = shard?.get(key)
    if (shard === undefined || entry?.version !== version || entry.segment === SEGMENTS.kept) return
    if (entry.uses > uses || this.#reads.has(key)) link.send({ type: 'used', shard: id, key })
    else this.#remove(shard, victim, entry.segment)
  }

  /** Frees up to `wantedBytes`, but only from pools that are over their limit. Returns whether it has evicted anything. */
  #free(wantedBytes: number, evict: Evict): boolean {
    const { account } = this.#owner
    if (!this.#table.hasEvictable || account.fits()) return false
    let freed = 0
    const freedIn = { spare: 0, counts: 0, sessions: 0, kept: 0 }
    const { lastGrowth, segmentBytes } = this.#table
    // Evictions commit later, so the totals of the table do not show them yet.
    const bytesIn = EVICTABLE.map((segment) => account.bytesOf(poolOf(segment)))
    for (const segment of EVICTABLE) {
      const pool = poolOf(segment)
      let bytes = segmentBytes[segment] as number
      if (bytes === 0 || freed >= wantedBytes) continue
      const limit = account.limitOf(pool)
      const minBytes = segment <= SEGMENTS.unread ? Math.max(MIN_SHARE * limit, lastGrowth) : 0
      while (freed < wantedBytes && bytes > minBytes && (bytesIn[segment] as number) - freedIn[pool] > limit) {
        const size = this.#evictNext(segment, evict)
        if (size === undefined) break
        bytes -= size
        freedIn[pool] += size
        freed += size
      }
    }
    return freed > 0
  }

  /** Returns the memory that the eviction will free, or undefined if there is nothing to evict. */
  #evictNext(segment: Segment, evict: Evict): number | undefined {
    for (;;) {
      if (this.#candidates[segment]?.length === 0) this.#search(segment)
      const victim = this.#candidates[segment]?.pop()
      if (victim === undefined) return undefined
      const { shard: id, key, version, uses, usedAt, size } = victim
      const shard = this.#table.get(id)
      const entry = shard?.get(key)
      if (shard === undefined || entry?.version !== version || entry.uses !== uses || entry.usedAt !== usedAt) continue
      const freed = withIndex(shard.bytes - size, size)
      this.#requestedAt.set(entry, this.#owner.elapsed())
      evict(shard, victim, segment)
      return freed
    }
  }

  /** Has the owner of an entry remove it. That may be this node. */
  readonly #request: Evict = (_, victim, segment) => {
    const { shard: id, key, version, uses } = victim
    const shard = this.#owner.open(id)
    if (shard !== undefined) this.#remove(shard, victim, segment)
    else this.#owner.ownerOf(id)?.send({ type: 'evict', shard: id, key, version, uses })
  }

  #remove(shard: Shard, { key }: Victim, segment: Segment): void {
    this.#owner.remove(shard, [key])
    this.#count(segment)
  }

  #count(segment: Segment): void {
    if (segment === SEGMENTS.empty || segment === SEGMENTS.unread) this.counts.unused++
    if (segment === SEGMENTS.cached || segment === SEGMENTS.sessions) this.counts.used++
    this.#owner.onEvicted(segment)
  }

  /**
   * Finds the next entries to evict, in a sample that starts at the shard where the last search stopped. The sample is
   * as good as a random one, because a shard's number says nothing about the age of its keys. A few huge entries, or a
   * shard that a client has flooded with keys, would rarely be in it. It therefore also gets those from the largest shards.
   */
  #search(segment: Segment): void {
    const found: Candidate[] = []
    const now = this.#owner.elapsed()
    const requestedBefore = now - REQUEST_MS
    /** Adds a shard's oversized entries, and up to `room` others. */
    const collect = (shard: Shard, room: number): void => {
      const maxLength = found.length + room
      for (const [key, entry] of shard.copy.entries) {
        const size = entry.segment === segment ? sizeOf(key, entry) : undefined
        if (size === undefined || (found.length >= maxLength && size <= OVERSIZED.bytes)) continue
        const { version, uses, usedAt } = entry
        const isFree = shard.get(key) === entry && (this.#requestedAt.get(entry) ?? -Infinity) < requestedBefore
        if (isFree) found.push({ shard: shard.id, key, version, uses, usedAt, size })
      }
    }
    const amountOf = ({ copy }: Shard): number =>
      segment === SEGMENTS.tombstones ? copy.tombstones : copy.bytesIn(segment)
    let left = SHARD_COUNT
    for (; left > 0 && found.length < SAMPLE.size; left--) {
      const shard = this.#table.get((this.#hand = (this.#hand + 1) % SHARD_COUNT))
      if (shard !== undefined && amountOf(shard) > 0) collect(shard, Infinity)
    }
    const large: Shard[] = []
    for (; left > 0; left--) {
      const shard = this.#table.get((this.#hand + left) % SHARD_COUNT)
      if (shard !== undefined && amountOf(shard) > OVERSIZED.bytes) large.push(shard)
    }
    large.sort((a, b) => amountOf(b) - amountOf(a))
    const floodedAmount = (SAMPLE.flooded * (this.#table.segmentBytes[segment] ?? 0)) / this.#table.shardCount
    const sampled = found.length
    for (const shard of large.slice(0, SAMPLE.largeShards))
      collect(shard, amountOf(shard) > floodedAmount ? 2 * sampled : 0)
    const ordered = inEvictionOrder(found, segment, now)
    let room = SAMPLE.share * ordered.reduce((sum, { size }) => sum + size + 1, 0)
    this.#candidates[segment] = ordered.filter(({ size }) => (room -= size + 1) + size + 1 > 0).reverse()
  }
}
