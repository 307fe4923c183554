import type { LocalShard, ReplicatedShards } from './protocol/replicated-shards.ts'
import { Entry, MAX_KEY_LENGTH } from './protocol/shard-copy.ts'
import { shardOf } from './protocol/shards.ts'

/** The shard of this key has a receipt for each recent `clear()`, whose key is this text and the prefix. */
export const CLEARS_KEY = 'hearsay:cleared '
/** The shard that has the receipts. */
export const CLEARS_SHARD: number = shardOf(CLEARS_KEY)
/** The most prefixes that a map remembers. */
export const MAX_CLEARS = 64

/** A call of `clear()`. It also covers the keys that the map had lost at the time, which a restore must leave out. */
export interface Clear {
  readonly prefix: string
  readonly version: number
}

/** Lists the calls that {@link CLEARS_SHARD} remembers, latest first. */
export function clearsIn(shard: LocalShard): Clear[] {
  const clears: Clear[] = []
  for (const key of shard.keys()) {
    const entry = shard.get(key)
    if (entry?.isReceipt === true && key.startsWith(CLEARS_KEY))
      clears.push({ prefix: key.slice(CLEARS_KEY.length), version: entry.version })
  }
  return clears.sort((a, b) => b.version - a.version)
}

/** Writes the receipt of a call to {@link CLEARS_SHARD}. Resolves with whether it has committed. */
export function recordClear(shards: ReplicatedShards, shard: LocalShard, prefix: string): Promise<boolean> {
  const stamp = shards.nextStamp(shard)
  const key = (CLEARS_KEY + prefix).slice(0, MAX_KEY_LENGTH).toWellFormed()
  const others = clearsIn(shard)
    .map((clear) => CLEARS_KEY + clear.prefix)
    .filter((other) => other !== key)
  const entries = [
    [key, new Entry(stamp, undefined, Infinity)] as const,
    ...others.slice(MAX_CLEARS - 1).map((oldest) => [oldest, undefined] as const),
  ]
  return new Promise((resolve) => shards.write(shard, { ...stamp, entries, result: undefined }, resolve))
}
