import { encodeUtf8, toHex } from 'hearsay-common'
import { sha256 } from '../../core/sha256.ts'
import type { Lock } from '../../host/host.ts'
import type { Context } from '../../plugin-api/context.ts'

const NO_LOCK: Lock = { close: () => Promise.resolve() }

/**
 * Takes a task's lock in the data directory. Resolves with undefined if another process has it. That process lives, so
 * it may still run the task, even if it has been silent for longer than its lease.
 *
 * Without a data directory, or on a failing disk, the lease alone decides.
 */
export async function lockTask({ host, settings: { dataDir } }: Context, name: string): Promise<Lock | undefined> {
  if (dataDir === undefined) return NO_LOCK
  const hash = toHex(sha256(encodeUtf8(name)).subarray(0, 8))
  return host.tryLock(`${host.files.resolve(dataDir)}/processes/task-${hash}`).catch(() => NO_LOCK)
}
