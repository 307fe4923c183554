import { SortedKeys } from './sorted-keys.ts'

/** A key and its encoded record. An undefined record deletes the key. */
export type StorageWrite = readonly [key: string, record: Uint8Array | undefined]

/**
 * The storage engine of a store: an ordered map from keys to bytes. Implement it to use a custom database.
 *
 * An implementation must meet this contract:
 * - `get` and `keys` reflect a write immediately, even before it is durable.
 * - Each write is atomic, and a write that survives a crash implies that all earlier writes do.
 * - `onDurable` is called once the write would survive a crash, in write order, either during `write` or later between
 *   two of the node's handlers. After a failure it is never called again: no further write is acknowledged or pushed to
 *   peers, and the process must restart.
 * - Neither side modifies bytes passed to the other. Copy any bytes that you retain, because they may be a view of a
 *   large packet.
 */
export interface RecordStorage {
  /** Returns the encoded record, or undefined if the key is absent. */
  get(key: string): Uint8Array | undefined
  /** Returns the keys that start with `prefix`, ordered by the `<` operator. No write occurs during iteration. */
  keys(prefix: string): Iterable<string>
  /** Applies the batch atomically, and calls `onDurable` once it would survive a crash. */
  write(batch: readonly StorageWrite[], onDurable: () => void): void
}

/** Keeps records in memory for the lifetime of the process. */
export class MemoryStorage implements RecordStorage {
  readonly #records = new Map<string, Uint8Array>()
  readonly #keys = new SortedKeys()

  get(key: string): Uint8Array | undefined {
    return this.#records.get(key)
  }

  keys(prefix: string): Iterable<string> {
    return this.#keys.from(prefix)
  }

  write(batch: readonly StorageWrite[], onDurable: () => void): void {
    for (const [key, record] of batch) {
      if (record === undefined) {
        this.#records.delete(key)
        this.#keys.delete(key)
      } else {
        if (!this.#records.has(key)) this.#keys.add(key)
        this.#records.set(key, new Uint8Array(record)) // `slice` would not copy a Buffer
      }
    }
    onDurable()
  }
}
