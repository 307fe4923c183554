import type { RecordStorage, StorageWrite } from '../../protocols/state/index.ts'
import type { Runtime } from '../runtime.ts'

/** Wraps a storage so that its asynchronous `onDurable` callbacks run through the node's runtime, as timers do. */
export class AsyncStorageAdapter implements RecordStorage {
  readonly #storage: RecordStorage
  readonly #runtime: Pick<Runtime, 'run'>

  constructor(storage: RecordStorage, runtime: Pick<Runtime, 'run'>) {
    this.#storage = storage
    this.#runtime = runtime
  }

  get(key: string): Uint8Array | undefined {
    return this.#storage.get(key)
  }

  keys(prefix: string): Iterable<string> {
    return this.#storage.keys(prefix)
  }

  write(batch: readonly StorageWrite[], onDurable: () => void): void {
    let isWriting = true
    this.#storage.write(batch, () => (isWriting ? onDurable() : this.#runtime.run(onDurable)))
    isWriting = false
  }
}
