import { errorMessage, HearsayError } from 'hearsay-common'
import {
  type CallOptions,
  CONDITIONS,
  type EntryClass,
  MAX_TIMEOUT_MS,
  MAX_TTL_MS,
  OPERATIONS,
  type OpenShardedMap,
  type Operation,
  SLOW_MS,
} from '../../features/sharded-map/index.ts'

/** Deletes a key. */
export const DELETE: Operation = { type: OPERATIONS.delete, condition: CONDITIONS.always, ttlMs: Infinity }
/** How long an adapter's operation may take by default. */
export const DEFAULT_TIMEOUT_MS = 30_000

const INVALIDATE: Operation = { ...DELETE, type: OPERATIONS.invalidate }
/** For each map and key: this process's latest write that is under way. */
const LATEST_WRITES = new WeakMap<object, Map<string, EntryWrite>>()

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
  readonly class: EntryClass
  /** Whether a failure deletes the key's old value, because a miss is better than a stale value. */
  readonly deletesOnFailure: boolean
}

/** Returns whether an adapter's TTL makes an entry expire. */
export function expires(ttlMs: number): boolean {
  return ttlMs > 0 && ttlMs <= MAX_TTL_MS
}

/**
 * Writes an entry. A credential is not written once it has been deleted. A failure also causes a warning on the node,
 * because host libraries tend to swallow it.
 */
export async function writeEntry(map: OpenShardedMap<unknown>, write: EntryWrite, limits: CallOptions): Promise<void> {
  const { library, name, ttlMs } = write
  const latest = LATEST_WRITES.getOrInsertComputed(map, () => new Map()).set(name, write)
  try {
    const operation = {
      type: OPERATIONS.set,
      class: write.class,
      condition: write.class === 'credential' ? CONDITIONS.notDestroyed : CONDITIONS.always,
      ttlMs: expires(ttlMs) ? Math.ceil(ttlMs) : Infinity,
      argument: map.encode(write.value()),
    }
    await map.change(name, operation, limits)
  } catch (error) {
    const code = error instanceof HearsayError ? error.code : 'ERR_BAD_OPTION'
    map.warn(code, `a write of ${library} has failed: ${errorMessage(error)}`)
    // A later write replaces the old value too, and must not be deleted.
    const deleting = write.deletesOnFailure && latest.get(name) === write ? deleteStale(map, name) : undefined
    if (deleting !== undefined && code !== 'ERR_TIMEOUT' && code !== 'ERR_EMPTY_RING')
      await map.waitAtMost(limits.timeoutMs ?? DEFAULT_TIMEOUT_MS, deleting)
    throw error
  } finally {
    if (latest.get(name) === write) latest.delete(name)
  }
}

/** Continues after the caller's timeout. If no disk can store the deletion, the holders delete the key in memory. */
async function deleteStale(map: OpenShardedMap<unknown>, name: string): Promise<void> {
  const limits = { timeoutMs: MAX_TIMEOUT_MS }
  const invalidate = async (): Promise<void> => {
    if (await map.change(name, INVALIDATE, limits)) await map.sleep(SLOW_MS) // the backups get it a moment later
  }
  const onError = async ({ code }: HearsayError): Promise<unknown> => code === 'ERR_FILE' && invalidate()
  await map
    .change(name, DELETE, limits)
    .catch(onError)
    .catch(() => {}) // the failure of the write has been reported
}
