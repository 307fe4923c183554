import { errorMessage, HearsayError } from 'hearsay-common'
import {
  CACHE_TTL_MS,
  type CallOptions,
  CONDITIONS,
  MAX_TIMEOUT_MS,
  OPERATIONS,
  type OpenShardedMap,
  type Operation,
} from '../../features/sharded-map/index.ts'

/** Deletes a key. */
export const DELETE: Operation = { type: OPERATIONS.delete, condition: CONDITIONS.always, ttlMs: Infinity }
/** How long an adapter's operation may take by default. */
export const DEFAULT_TIMEOUT_MS = 30_000

/** A write of an adapter. */
export interface EntryWrite {
  /** The host library, for warnings. */
  readonly library: string
  /** The map's key. */
  readonly name: string
  /** Returns the value. If it throws, the write counts as failed. */
  readonly value: () => unknown
  /** The entry expires only if this is above 0. */
  readonly ttlMs: number
  /** Whether a full map may evict the entry. */
  readonly evicts: boolean
  readonly condition?: number
}

/** Writes an entry. A failure also causes a warning on the node, because host libraries tend to swallow it. */
export async function writeEntry(map: OpenShardedMap<unknown>, write: EntryWrite, limits: CallOptions): Promise<void> {
  const { library, name, ttlMs, evicts, condition = CONDITIONS.always } = write
  try {
    const operation = {
      type: evicts ? OPERATIONS.cache : OPERATIONS.set,
      condition,
      ttlMs: ttlMs > 0 && ttlMs < CACHE_TTL_MS ? Math.ceil(ttlMs) : evicts ? CACHE_TTL_MS : Infinity,
      argument: map.encode(write.value()),
    }
    await map.change(name, operation, limits)
  } catch (error) {
    const code = error instanceof HearsayError ? error.code : 'ERR_BAD_OPTION'
    map.warn(code, `a write of ${library} has failed: ${errorMessage(error)}`)
    // After a failed write, a cache deletes the key, because a miss is better than a stale value. The deletion
    // continues after the caller's timeout.
    const deleting = evicts && map.change(name, DELETE, { timeoutMs: MAX_TIMEOUT_MS }).catch(() => {})
    if (deleting !== false && code !== 'ERR_TIMEOUT' && code !== 'ERR_EMPTY_RING')
      await map.waitAtMost(limits.timeoutMs ?? DEFAULT_TIMEOUT_MS, deleting)
    throw error
  }
}
