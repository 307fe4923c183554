import { HearsayError } from 'hearsay-common'
import { FULL_ADVICE } from './findings.ts'
import type { Holder } from './holder.ts'
import { type Entry, MAX_COPIED_BYTES, sizeOf, sizeOfValue, withIndex } from './protocol/entry.ts'
import { EVICTABLE } from './protocol/eviction.ts'
import { inEvictionOrder } from './protocol/eviction-order.ts'
import type { LocalShard } from './protocol/replicated-shards.ts'
import { MAX_SHARD_BYTES } from './protocol/shard-copy.ts'

/** Writes are refused while more than this many bytes wait for one backup's acknowledgment. */
const MAX_BACKLOG = 512 * 1024 * 1024
/** Pending writes of evictable entries are limited to `maxBytes`, or to this many bytes if that is more. */
const MIN_PENDING_BYTES = 16 * 1024 * 1024
/**
 * When a shard is full, eviction shrinks it to this fraction of the size limit. Eviction has to sort all entries of the
 * shard, so it frees room for many writes at once.
 */
const CROWDED_SHARE = 7 / 8

/**
 * Returns an error if a write does not fit: `ERR_TOO_LARGE`, `ERR_STORE_FULL` or `ERR_BUSY`. An evictable entry is
 * accepted even in a full map, because the holders evict other entries afterward.
 */
export function checkRoom(
  holder: Holder,
  shard: LocalShard,
  key: string,
  entry: Entry | undefined,
): HearsayError | undefined {
  const { shards, context } = holder
  const { subject } = context.settings
  const growth = sizeOf(key, entry) - sizeOf(key, shard.get(key))
  const { maxBytes } = shards.account
  const isEvictable = entry?.isEvictable === true
  if (entry !== undefined && entry.length > MAX_COPIED_BYTES) return tooLarge(entry.length)
  const isBacklogged = isEvictable && growth > 0 && shards.pending.bytes > Math.max(maxBytes, MIN_PENDING_BYTES)
  if (isBacklogged || shard.backups.some(isFarBehind))
    return new HearsayError('ERR_BUSY', `too many writes wait for a backup of ${subject}: retry later`)
  if (growth <= 0) return undefined
  if (shard.bytes + growth > MAX_SHARD_BYTES)
    return new HearsayError('ERR_TOO_LARGE', `the keys in one shard of ${subject} may have only 7 MiB together`)
  const needed = withIndex(shard.bytes, growth)
  const isFull = isEvictable ? needed > maxBytes : shards.account.exceeds('kept', shards.pending.keptBytes + needed)
  const fullBackup = isEvictable ? undefined : shard.backups.find((backup) => backup.isFull)
  const full = isFull ? context.node : fullBackup
  if (full === undefined) return undefined
  return new HearsayError(
    'ERR_STORE_FULL',
    `${subject} has reached its limit on memory on ${full.name}: ${FULL_ADVICE}`,
  )
}

function isFarBehind({ backlog }: LocalShard['backups'][number]): boolean {
  return backlog > MAX_BACKLOG
}

/** Returns the keys to evict so that a shard stays within its size limit when `key` gets a value of `length` bytes. */
export function crowdedKeys(shard: LocalShard, key: string, length: number, now: number): string[] {
  let bytes = shard.bytes + sizeOfValue(key, length) - sizeOf(key, shard.get(key))
  if (bytes <= MAX_SHARD_BYTES) return []
  const keys: string[] = []
  const candidates = [...shard.copy.entries]
    .filter(([other, entry]) => entry.isEvictable && other !== key && shard.get(other) === entry)
    .map(([other, entry]) => {
      const { segment, version, uses, usedAt } = entry
      return { key: other, segment, version, uses, usedAt, size: sizeOf(other, entry) }
    })
  const bySegment = Map.groupBy(candidates, ({ segment }) => segment)
  for (const victim of EVICTABLE.flatMap((segment) => inEvictionOrder(bySegment.get(segment) ?? [], segment, now))) {
    if (bytes <= CROWDED_SHARE * MAX_SHARD_BYTES) break
    bytes -= victim.size
    keys.push(victim.key)
  }
  return keys
}

/** Returns the error for a value that is too large. */
export function tooLarge(bytes: number): HearsayError {
  return new HearsayError('ERR_TOO_LARGE', `the value has ${bytes} bytes, but the limit is ${MAX_COPIED_BYTES}`)
}
