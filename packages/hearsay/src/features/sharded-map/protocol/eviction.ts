import { copyString } from 'hearsay-common'
import type { Link } from './link.ts'
import type { Victim } from './records.ts'
import { type Entry, sizeOf, USES, withIndex } from './shard-copy.ts'
import type { Shard, ShardTable } from './shard-table.ts'
import { SHARD_COUNT } from './shards.ts'

/**
 * Entries that no client has read yet may always use this share of `maxBytes`, so that a new entry is not evicted
 * before its first read.
 */
const UNUSED_SHARE = 1 / 5
/**
 * Once the map uses more than this share of `maxBytes`, reads are reported to the other holders at the next tick, so
 * that those holders do not evict keys that are in use.
 */
const NEARLY_FULL = 3 / 4
/** A search looks at this many entries, and takes the oldest sixteenth of them. */
const SAMPLE = { size: 1024, share: 1 / 16 } as const
/** How long an owner has to evict an entry, before it can be chosen again. */
const REQUEST_MS = 10_000
/** After this node has asked an entry's owner to evict the entry, it does not choose that entry again for this long. */
const MAX_READS = 4096

/** What can be evicted. Tombstones have a limit of their own. */
type Kind = 'unused' | 'used' | 'tombstone'

/** The services that {@link Eviction} needs from the replication protocol. */
export interface EvictionOwner {
  maxBytes(): number
  /**
   * Whether the entries that have been read may fill all of `maxBytes`. Unread entries then get extra room above that
   * limit.
   */
  favorsUsed(): boolean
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
 * Keeps the sessions or the cached values on one member within its `maxBytes`, by a segmented LRU (Karedla, Love and
 * Wherry, "Caching Strategies to Improve Disk System Performance", 1994).
 *
 * Entries that no client has read are evicted first, so a crawler or a flood displaces only unread entries. A member
 * chooses victims among all of its copies, including its backups. The owner of each victim removes it with an ordinary
 * write.
 */
export class Eviction {
  /** The number of entries that this node has evicted as their owner. */
  readonly counts: { unused: number; used: number } = { unused: 0, used: 0 }
  readonly #table: ShardTable
  readonly #owner: EvictionOwner
  /** The keys whose reads have not been reported to the other holders yet, each with its shard. */
  readonly #reads = new Map<string, number>()
  /** The entries to evict next, sorted so that the least recently used one is last. */
  readonly #candidates: Record<Kind, (Victim & { readonly usedAt: number })[]> = { unused: [], used: [], tombstone: [] }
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
    const isNearlyFull = this.#table.bytes > NEARLY_FULL * this.#owner.maxBytes()
    return this.#hasFirstRead || this.#reads.size >= MAX_READS || (this.#reads.size > 0 && isNearlyFull)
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
    const table = this.#table
    const maxBytes = this.#owner.maxBytes()
    let { bytes, unusedBytes } = table
    const target = Math.max(maxBytes, bytes - 2 * table.growth)
    table.growth = 0
    while (bytes > target) {
      const isUnused = unusedBytes > Math.max(UNUSED_SHARE * maxBytes, table.lastGrowth)
      if (!isUnused && this.#owner.favorsUsed() && bytes - unusedBytes <= maxBytes) return
      const freed = this.#evictOldest(isUnused ? 'unused' : 'used')
      if (freed === undefined) return
      bytes -= freed
      if (isUnused) unusedBytes -= freed
    }
  }

  /** Makes room for one more tombstone. */
  limitTombstones(max: number): void {
    for (let i = 0; i < 2 && this.#table.tombstones > max; i++) this.#evictOldest('tombstone')
  }

  /** Handles a backup's request to evict an entry. Refuses if the backup has missed a write or a read of the entry. */
  onRequest(link: Link, victim: Victim): void {
    const { shard: id, key, version, use } = victim
    const shard = this.#owner.open(id)
    const entry = shard?.get(key)
    if (shard === undefined || entry?.version !== version || (entry.use === USES.kept && !entry.isTombstone)) return
    if (entry.use > use || this.#reads.has(key)) link.send({ type: 'used', shard: id, key })
    else this.#remove(shard, victim)
  }

  /** Returns the memory that the eviction will free, or undefined if there is nothing to evict. */
  #evictOldest(kind: Kind): number | undefined {
    for (;;) {
      if (this.#candidates[kind].length === 0) this.#search(kind)
      const victim = this.#candidates[kind].pop()
      if (victim === undefined) return undefined
      const { shard: id, key, version, use, usedAt } = victim
      const shard = this.#owner.open(id)
      const entry = this.#table.get(id)?.get(key)
      if (entry?.version !== version || entry.use !== use || entry.usedAt !== usedAt) continue
      const bytes = sizeOf(key, entry)
      const freed = withIndex((this.#table.get(id) as Shard).bytes - bytes, bytes)
      this.#requestedAt.set(entry, this.#owner.elapsed())
      if (shard !== undefined) this.#remove(shard, victim)
      else this.#owner.ownerOf(id)?.send({ type: 'evict', shard: id, key, version, use })
      return freed
    }
  }

  #remove(shard: Shard, { key, use }: Victim): void {
    this.#owner.remove(shard, [key])
    if (use === USES.unused) this.counts.unused++
    if (use !== USES.used) return
    this.counts.used++
    this.#owner.onUsedEvicted()
  }

  /**
   * Finds the next entries to evict, in a sample that starts at the shard where the last search stopped. The sample is
   * as good as a random one, because a shard's number says nothing about the age of its keys.
   */
  #search(kind: Kind): void {
    const found: (Victim & { readonly usedAt: number })[] = []
    const requestedBefore = this.#owner.elapsed() - REQUEST_MS
    for (let left = SHARD_COUNT; left > 0 && found.length < SAMPLE.size; left--) {
      const shard = this.#table.get((this.#hand = (this.#hand + 1) % SHARD_COUNT))
      if (shard === undefined || !mayHave(shard, kind)) continue
      for (const [key, entry] of shard.copy.entries) {
        const { version, use, usedAt, isTombstone } = entry
        const isFree = shard.get(key) === entry && (this.#requestedAt.get(entry) ?? -Infinity) < requestedBefore
        if (isFree && (kind === 'tombstone' ? isTombstone : use === USES[kind]))
          found.push({ shard: shard.id, key, version, use, usedAt })
      }
    }
    found.sort((a, b) => b.usedAt - a.usedAt || b.version - a.version)
    this.#candidates[kind] = found.slice(-Math.ceil(SAMPLE.share * found.length))
  }
}

function mayHave({ copy }: Shard, kind: Kind): boolean {
  if (kind === 'tombstone') return copy.tombstones > 0
  return kind === 'unused' ? copy.unusedBytes > 0 : copy.bytes > copy.unusedBytes
}
