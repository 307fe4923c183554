import { MemoryStorage } from '../../protocols/state/index.ts'
import { LmdbStorage } from './lmdb-storage.ts'
import type { ClosableStorage, OpenStoreOptions } from './store-api.ts'

/**
 * Opens what a store keeps its records in: memory, a folder, or what the application has made.
 * @param onFailure called when it fails; then it acknowledges nothing any more
 * @throws HearsayError as {@link LmdbStorage.open}
 */
export async function openStorage(
  durable: OpenStoreOptions['durable'],
  onFailure: (error: Error) => void,
): Promise<ClosableStorage> {
  return typeof durable === 'string' ? LmdbStorage.open(durable, { onFailure }) : (durable ?? new MemoryStorage())
}
