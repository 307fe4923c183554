import { MemoryStorage } from '../../protocols/state/index.ts'
import { LmdbStorage } from './lmdb-storage.ts'
import type { ClosableStorage, OpenStoreOptions } from './store-api.ts'

/**
 * Resolves the `durable` option to a storage: memory, an LMDB folder, or the application's own implementation.
 * @param onFailure - Called when the LMDB storage fails. It acknowledges no writes after that.
 * @throws {HearsayError} See {@link LmdbStorage.open}.
 */
export async function openStorage(
  durable: OpenStoreOptions['durable'],
  onFailure: (error: Error) => void,
): Promise<ClosableStorage> {
  return typeof durable === 'string' ? LmdbStorage.open(durable, { onFailure }) : (durable ?? new MemoryStorage())
}
