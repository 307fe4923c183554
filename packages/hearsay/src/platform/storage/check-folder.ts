import { assertStoreFormat } from '../../features/store/index.ts'
import { assertStrongFormat } from '../../features/strong-store/index.ts'
import { LmdbStorage } from './lmdb-storage.ts'

/**
 * Checks that an existing store folder can be opened. Does not modify any data.
 *
 * @throws {HearsayError} The same errors as when the store is opened.
 * @example
 * await (await node.store('inventory', { durable: 'inventory' })).close()
 * await checkFolder('inventory', 'replicated')
 */
export async function checkFolder(folder: string, kind: 'replicated' | 'strong'): Promise<void> {
  const storage = await LmdbStorage.open(folder, { onFailure() {} })
  try {
    ;(kind === 'strong' ? assertStrongFormat : assertStoreFormat)(storage, `the folder ${folder}`)
  } finally {
    await storage.close()
  }
}
