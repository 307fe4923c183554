import type { RecordStorage, StorageWrite } from '../../core/record-storage.ts'
import type { PluginContext } from '../../node/plugin.ts'

/** Wraps a storage so that its asynchronous `onDurable` callbacks run as inputs to the node, as timers do. */
export class AsyncStorageAdapter implements RecordStorage {
  readonly #storage: RecordStorage
  readonly #context: Pick<PluginContext, 'run'>
  #isDetached = false

  constructor(storage: RecordStorage, context: Pick<PluginContext, 'run'>) {
    this.#storage = storage
    this.#context = context
  }

  get(key: string): Uint8Array | undefined {
    return this.#storage.get(key)
  }

  entries(from: string): Iterable<readonly [key: string, record: Uint8Array]> {
    return this.#storage.entries(from)
  }

  write(batch: readonly StorageWrite[], onDurable: () => void): void {
    if (this.#isDetached) return
    let isWriting = true
    this.#storage.write(batch, () => (isWriting ? onDurable() : this.#context.run(onDurable)))
    isWriting = false
  }

  /** Ignores further writes and never acknowledges them. Callbacks of the last flush may still attempt some. */
  detach(): void {
    this.#isDetached = true
  }
}
