import { MemoryStorage, type StorageWrite } from '../../packages/hearsay/src/protocols/state/index.ts'

/** A storage whose writes are durable when the test says so. */
export class SlowStorage extends MemoryStorage {
  readonly #unflushed: (() => void)[] = []
  isClosed = false

  override write(batch: readonly StorageWrite[], onDurable: () => void): void {
    super.write(batch, () => this.#unflushed.push(onDurable))
  }

  flush(): void {
    for (const onDurable of this.#unflushed.splice(0)) onDurable()
  }

  /** Flushes, as a disk does when it is let go of. */
  async close(): Promise<void> {
    this.flush()
    this.isClosed = true
  }
}
