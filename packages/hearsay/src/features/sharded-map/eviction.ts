import { type Backups, type Entry, MAX_SHARD_BYTES, type OpenRing, type Shard, sizeOf } from '../ring/index.ts'

/** One key of this many shards is evicted. */
const SAMPLE = 5
/** A search that has found a key ends after this many shards. */
const MAX_VISITS = 1024

interface Victim {
  readonly shard: Shard
  readonly key: string
  readonly entry: Entry
}

/** Removes entries from the shards that this node serves. It takes the least recently used of a sample, as Redis does. */
export class Eviction {
  readonly #ring: OpenRing
  readonly #backups: Backups
  #hand: Iterator<Shard, undefined> | undefined

  constructor(ring: OpenRing) {
    this.#ring = ring
    this.#backups = ring.backups as Backups
  }

  /**
   * Makes room for a key to grow. It frees twice that amount, so that a map that a failover has overfilled shrinks again.
   * Returns whether the write may ignore `maxBytes`, which the evictions satisfy only once they have committed.
   */
  makeRoom(shard: Shard, key: string, growth: number): boolean {
    for (const [other, entry] of shard.copy.entries) {
      if (shard.bytes + growth <= MAX_SHARD_BYTES) break
      if (other !== key && !entry.isTombstone && shard.get(other) === entry) this.#remove({ shard, key: other, entry })
    }
    const { replication } = this.#backups
    const full = growth > 0 ? this.#backups.findFull(shard, growth) : undefined
    const maxBytes = this.#ring.context.settings.maxBytes()
    if (full === undefined || Math.max(growth, 2 * replication.primary.pending.bytes) > maxBytes) return false
    const isOnFull = (one: Shard): boolean => full === this.#ring.node || one.backups.some((link) => link === full)
    let freed = 0
    while (freed < 2 * growth) {
      const victim = this.#find('size', (one, other) => other !== key && isOnFull(one))
      if (victim === undefined) break
      freed += sizeOf(victim.key, victim.entry)
      this.#remove(victim)
    }
    return freed >= growth
  }

  /** Makes room for one more tombstone. */
  limitTombstones(): void {
    const backups = this.#backups
    for (let i = 0; i < 2 && backups.table.tombstones > backups.maxTombstones; i++) {
      const victim = this.#find('tombstones', () => true)
      if (victim !== undefined) this.#remove(victim)
    }
  }

  #find(kind: 'size' | 'tombstones', matches: (shard: Shard, key: string) => boolean): Victim | undefined {
    const { table, replication } = this.#backups
    const { ownership } = this.#ring.context
    let best: Victim | undefined
    let sampled = 0
    let passes = 0
    for (let visits = 0; sampled < SAMPLE && passes < 2 && (best === undefined || visits < MAX_VISITS); visits++) {
      const shard = (this.#hand ??= table[Symbol.iterator]()).next().value
      if (shard === undefined) {
        this.#hand = undefined
        passes++
      }
      if (shard?.state !== 'serving' || shard.copy[kind] === 0) continue
      if (!ownership.serves(shard.id) || replication.primary.availabilityOf(shard.id) !== 'serving') continue
      for (const [key, entry] of shard.copy.entries) {
        if (entry.isTombstone !== (kind === 'tombstones') || !matches(shard, key) || shard.get(key) !== entry) continue
        const age = entry.isTombstone ? entry.version : shard.usedAt
        if (best === undefined || age < (entry.isTombstone ? best.entry.version : best.shard.usedAt))
          best = { shard, key, entry }
        sampled++
        break
      }
    }
    return best
  }

  #remove({ shard, key }: Victim): void {
    const change = { ...this.#backups.nextStamp(shard), entries: [[key, undefined] as const], result: undefined }
    this.#ring.context.run(() => this.#backups.replication.primary.write(shard, change))
  }
}
