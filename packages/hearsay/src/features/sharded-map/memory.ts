import { HearsayError } from 'hearsay-common'
import { FULL_ADVICE } from './findings.ts'
import type { Holder } from './holder.ts'
import { stalenessOf } from './protocol/eviction.ts'
import type { LocalShard } from './protocol/replicated-shards.ts'
import { type Entry, MAX_COPIED_BYTES, MAX_SHARD_BYTES, sizeOf, USES, withIndex } from './protocol/shard-copy.ts'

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
  const { shards, context, options } = holder
  const { subject } = context.settings
  const growth = sizeOf(key, entry) - sizeOf(key, shard.get(key))
  const maxBytes = options.maxBytes()
  const isEvictable = entry !== undefined && entry.use !== USES.kept
  if (entry !== undefined && entry.length > MAX_COPIED_BYTES) return tooLarge(entry.length)
  const isBacklogged = isEvictable && growth > 0 && shards.pending.bytes > Math.max(maxBytes, MIN_PENDING_BYTES)
  if (isBacklogged || shard.backups.some(({ backlog }) => backlog > MAX_BACKLOG))
    return new HearsayError('ERR_BUSY', `too many writes wait for a backup of ${subject}: retry later`)
  if (growth <= 0) return undefined
  if (shard.bytes + growth > MAX_SHARD_BYTES)
    return new HearsayError('ERR_TOO_LARGE', `the keys in one shard of ${subject} may have only 7 MiB together`)
  const others = isEvictable ? 0 : shards.local.bytes + shards.pending.bytes
  const isFull = others + withIndex(shard.bytes, growth) > maxBytes
  const full = isFull ? context.node : isEvictable ? undefined : shard.backups.find((link) => link.isFull)
  if (full === undefined) return undefined
  return new HearsayError('ERR_STORE_FULL', `${subject} has reached maxBytes on ${full.name}: ${FULL_ADVICE}`)
}

/** Returns the keys to evict so that a shard stays within its size limit when `key` gets a value of `length` bytes. */
export function crowdedKeys(shard: LocalShard, key: string, length: number, now: number): string[] {
  let bytes = shard.bytes + sizeOf(key, { isTombstone: false, length }) - sizeOf(key, shard.get(key))
  if (bytes <= MAX_SHARD_BYTES) return []
  const keys: string[] = []
  const entries = [...shard.copy.entries].sort(
    (a, b) => a[1].use - b[1].use || stalenessOf(...b, now) - stalenessOf(...a, now),
  )
  for (const [other, entry] of entries) {
    if (entry.use === USES.kept || other === key || shard.get(other) !== entry) continue
    if (bytes <= CROWDED_SHARE * MAX_SHARD_BYTES) break
    bytes -= sizeOf(other, entry)
    keys.push(other)
  }
  return keys
}

/** Returns the error for a value that is too large. */
export function tooLarge(bytes: number): HearsayError {
  return new HearsayError('ERR_TOO_LARGE', `the value has ${bytes} bytes, but the limit is ${MAX_COPIED_BYTES}`)
}
