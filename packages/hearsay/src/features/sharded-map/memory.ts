import { HearsayError } from 'hearsay-common'
import type { Holder } from './holder.ts'
import type { LocalShard, ReplicatedShards } from './protocol/replicated-shards.ts'
import { type Entry, MAX_COPIED_BYTES, MAX_SHARD_BYTES, sizeOf } from './protocol/shard-copy.ts'

/** One key of this many shards is evicted. */
const SAMPLE = 5
/** A search that has found a key ends after this many shards. */
const MAX_VISITS = 1024
/** The most that waits to be sent to one backup, in bytes. */
const MAX_BACKLOG = 512 * 1024 * 1024

interface Victim {
  readonly shard: LocalShard
  readonly key: string
  readonly entry: Entry
}

/**
 * Keeps a map within its limits on memory. It refuses a write that has no room, or evicts entries from the shards that this
 * node serves. It evicts the least recently used of a sample, as Redis does.
 */
export class MemoryLimit {
  readonly #holder: Holder
  readonly #shards: ReplicatedShards
  #hand: Iterator<LocalShard, undefined> | undefined

  constructor(holder: Holder) {
    this.#holder = holder
    this.#shards = holder.shards
  }

  /**
   * Returns the error for a write that has no room: `ERR_TOO_LARGE`, `ERR_STORE_FULL` or `ERR_BUSY`.
   * @param excess - By what share the write may exceed `maxBytes`.
   */
  checkRoom(shard: LocalShard, key: string, entry: Entry | undefined, excess = 0): HearsayError | undefined {
    const { subject } = this.#holder.context.settings
    const growth = sizeOf(key, entry) - sizeOf(key, shard.get(key))
    if (entry !== undefined && entry.length > MAX_COPIED_BYTES) return tooLarge(entry.length)
    if (shard.backups.some(({ backlog }) => backlog > MAX_BACKLOG))
      return new HearsayError('ERR_BUSY', `too many writes wait for a backup of ${subject}: retry later`)
    if (growth <= 0) return undefined
    if (shard.bytes + growth > MAX_SHARD_BYTES)
      return new HearsayError('ERR_TOO_LARGE', `the keys in one shard of ${subject} may have only 7 MiB together`)
    const full = this.#findFull(shard, growth, excess)
    const advice = 'delete keys, shorten their TTLs, add members, or raise maxBytes'
    return full && new HearsayError('ERR_STORE_FULL', `${subject} has reached maxBytes on ${full.name}: ${advice}`)
  }

  /**
   * Makes room for a key to grow. It frees twice that amount, so that a map that a failover has overfilled shrinks again.
   * Returns whether the write may ignore `maxBytes`, which the evictions satisfy only once they have committed.
   */
  makeRoom(shard: LocalShard, key: string, growth: number): boolean {
    for (const [other, entry] of shard.copy.entries) {
      if (shard.bytes + growth <= MAX_SHARD_BYTES) break
      if (other !== key && !entry.isTombstone && shard.get(other) === entry) this.#shards.remove(shard, [other])
    }
    const full = growth > 0 ? this.#findFull(shard, growth) : undefined
    const maxBytes = this.#holder.options.maxBytes()
    if (full === undefined || Math.max(growth, 2 * this.#shards.pending.bytes) > maxBytes) return false
    const isOnFull = (one: LocalShard): boolean =>
      full === this.#holder.context.node || one.backups.some((link) => link === full)
    let freed = 0
    while (freed < 2 * growth) {
      const victim = this.#find('size', (one, other) => other !== key && isOnFull(one))
      if (victim === undefined) break
      freed += sizeOf(victim.key, victim.entry)
      this.#shards.remove(victim.shard, [victim.key])
    }
    return freed >= growth
  }

  /** Makes room for one more tombstone. */
  limitTombstones(): void {
    for (let i = 0; i < 2 && this.#shards.local.tombstones > this.#holder.maxTombstones; i++) {
      const victim = this.#find('tombstones', () => true)
      if (victim !== undefined) this.#shards.remove(victim.shard, [victim.key])
    }
  }

  /** Returns a holder of a shard that has no room for more bytes: this node, or the link to a backup. */
  #findFull(shard: LocalShard, growth: number, excess = 0): { readonly name: string } | undefined {
    const { context, options } = this.#holder
    const bytes = this.#shards.local.bytes + this.#shards.pending.bytes + growth
    if (bytes > options.maxBytes() * (1 + excess)) return context.node
    return excess > 0 ? undefined : shard.backups.find((link) => link.isFull)
  }

  #find(kind: 'size' | 'tombstones', matches: (shard: LocalShard, key: string) => boolean): Victim | undefined {
    let best: Victim | undefined
    let sampled = 0
    let passes = 0
    for (let visits = 0; sampled < SAMPLE && passes < 2 && (best === undefined || visits < MAX_VISITS); visits++) {
      const shard = (this.#hand ??= this.#shards.local[Symbol.iterator]()).next().value
      if (shard === undefined) {
        this.#hand = undefined
        passes++
      }
      if (shard === undefined || shard.copy[kind] === 0 || this.#shards.availabilityOf(shard.id) !== 'serving') continue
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
}

/** Returns the error for a value that is too large. */
export function tooLarge(bytes: number): HearsayError {
  return new HearsayError('ERR_TOO_LARGE', `the value has ${bytes} bytes, but the limit is ${MAX_COPIED_BYTES}`)
}
