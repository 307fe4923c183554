import { LmdbStorage } from '../../packages/hearsay/src/node/stores/lmdb-storage.ts'
import type { Judge } from './storm.ts'

/** Opens a storage after a crash. @returns what is wrong, undefined if nothing is */
export async function judgeStore(judge: Judge, folder: string, acknowledged: number): Promise<string | undefined> {
  try {
    const storage = await LmdbStorage.open(folder, { onFailure: () => {} })
    const wrong = judge.judge(storage, acknowledged)
    await storage.close()
    return wrong
  } catch (error) {
    return String(error)
  }
}
