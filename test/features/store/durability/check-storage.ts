import { LmdbStorage } from '../../../../packages/hearsay/src/platform/storage/lmdb-storage.ts'
import type { StorageChecker } from './workload.ts'

/** Opens a storage after a crash and returns a description of the problem, or undefined if it is intact. */
export async function checkStorage(
  checker: StorageChecker,
  folder: string,
  acknowledged: number,
): Promise<string | undefined> {
  try {
    const storage = await LmdbStorage.open(folder, { onFailure: () => {} })
    const problem = checker.checker(storage, acknowledged)
    await storage.close()
    return problem
  } catch (error) {
    return String(error)
  }
}
