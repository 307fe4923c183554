import { encodeUtf8 } from 'hearsay-common'
import type { MapRecord } from './backup-records.ts'
import { prefixOf } from './count.ts'
import { digestOf } from './protocol/removals.ts'
import type { LocalShard, ReplicatedShards } from './protocol/replicated-shards.ts'
import { Entry, MAX_KEY_LENGTH, USES } from './protocol/shard-copy.ts'
import { shardOf } from './protocol/shards.ts'

/** Each recent `clear()` has a receipt, whose key is this text and the call's scope. */
export const CLEARS_KEY = 'hearsay:cleared '
/** The shard of each of these keys has all receipts, so that they survive the loss of some shards. */
export const CLEARS_KEYS: readonly string[] = Array.from({ length: 8 }, (_, i) => CLEARS_KEY + i)
/** The shards of {@link CLEARS_KEYS}. */
export const CLEARS_SHARDS: ReadonlySet<number> = new Set(CLEARS_KEYS.map(shardOf))
/** The most scopes that a map remembers. */
export const MAX_CLEARS = 64
/** The kinds of keys that an adapter's `clear()` can cover, as bits. A bare count is that of a limiter without a prefix. */
export const KINDS = { plain: 1, evictable: 2, keyv: 4, evictableKeyv: 8, count: 16, bareCount: 32, all: 63 } as const

/** A call of `clear()`. It also covers the keys that the map had lost at the time, which a restore must leave out. */
export interface Clear {
  /** See {@link scopeOf}. */
  readonly scope: string
  readonly version: number
}

/** Names the keys that have a prefix and one of some {@link KINDS}. A prefix can have any length, so it is hashed. */
export function scopeOf(kinds: number, prefix: string): string {
  return `${kinds} ${prefix.length} ${digestOf(encodeUtf8(prefix))}`
}

/** Returns one of {@link KINDS}. */
export function kindOf({ key, use }: Pick<MapRecord, 'key' | 'use'>): number {
  if (use === USES.count) return prefixOf(key) === '' ? KINDS.bareCount : KINDS.count
  if (key.includes('::')) return use === USES.kept ? KINDS.keyv : KINDS.evictableKeyv
  return use === USES.kept ? KINDS.plain : KINDS.evictable
}

/** Returns whether a call would have deleted a key of one of {@link KINDS}. */
export function covers({ scope }: Clear, kind: number, key: string): boolean {
  const [kinds = 0, length = 0] = scope.split(' ', 2).map(Number)
  return (kinds & kind) !== 0 && scopeOf(kinds, key.slice(0, length)) === scope
}

/** Lists the calls that one of {@link CLEARS_SHARDS} remembers, latest first. */
export function clearsIn(shard: LocalShard): Clear[] {
  const clears: Clear[] = []
  for (const key of shard.keys()) {
    const entry = shard.get(key)
    if (entry?.isReceipt === true && key.startsWith(CLEARS_KEY))
      clears.push({ scope: key.slice(CLEARS_KEY.length), version: entry.version })
  }
  return clears.sort((a, b) => b.version - a.version)
}

/** Merges the lists of several shards: keeps the latest call of each scope, and the latest {@link MAX_CLEARS} of those. */
export function latestOf(clears: readonly Clear[]): Clear[] {
  const sorted = clears.toSorted((a, b) => b.version - a.version)
  return Array.from(Map.groupBy(sorted, ({ scope }) => scope).values(), ([latest]) => latest as Clear).slice(
    0,
    MAX_CLEARS,
  )
}

/** Writes the receipt of a call to one of {@link CLEARS_SHARDS}. Resolves with whether it has committed. */
export function recordClear(shards: ReplicatedShards, shard: LocalShard, scope: string): Promise<boolean> {
  const stamp = shards.nextStamp(shard)
  const others = clearsIn(shard).filter((clear) => clear.scope !== scope)
  const entries = [
    [(CLEARS_KEY + scope).slice(0, MAX_KEY_LENGTH), new Entry(stamp, undefined, Infinity)] as const,
    ...others.slice(MAX_CLEARS - 1).map((oldest) => [CLEARS_KEY + oldest.scope, undefined] as const),
  ]
  return new Promise((resolve) => shards.write(shard, { ...stamp, entries, result: undefined }, resolve))
}
