import { MemoryStorage, type StorageWrite } from '../../packages/hearsay/src/protocols/state/index.ts'

/** A storage backend whose writes become durable only on `flush()`. */
export class SlowStorage extends MemoryStorage {
  readonly #unflushed: (() => void)[] = []
  isClosed = false

  override write(batch: readonly StorageWrite[], onDurable: () => void): void {
    super.write(batch, () => this.#unflushed.push(onDurable))
  }

  flush(): void {
    for (const onDurable of this.#unflushed.splice(0)) onDurable()
  }

  /** Flushes on close, as a disk backend does. */
  async close(): Promise<void> {
    this.flush()
    this.isClosed = true
  }
}
