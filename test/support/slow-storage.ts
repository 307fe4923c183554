import type { StorageWrite } from '../../packages/hearsay/src/core/record-storage.ts'
import { MemoryStorage } from '../../packages/hearsay/src/features/store/protocol/replica/storage.ts'

/** A storage backend whose writes become durable only on `flush()`. */
export class SlowStorage extends MemoryStorage {
  readonly #unflushed: (() => void)[] = []
  isClosed = false

  override write(batch: readonly StorageWrite[], onDurable: () => void): void {
    if (this.isClosed) throw new Error('the storage is closed')
    super.write(batch, () => this.#unflushed.push(onDurable))
  }

  flush(): void {
    for (const onDurable of this.#unflushed.splice(0)) onDurable()
  }

  /** Refuses further writes and then flushes, as a disk backend does. */
  async close(): Promise<void> {
    this.isClosed = true
    this.flush()
  }
}
