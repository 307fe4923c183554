import { SortedKeys } from './sorted-keys.ts'

/** A record to be written under its key; undefined deletes what is there. */
export type StorageWrite = readonly [key: string, record: Uint8Array | undefined]

/**
 * Where a store keeps its records: bytes by key. To be implemented for each kind of storage.
 *
 * Contract for implementers:
 * - `get` and `keys` see what was written at once, whether it is durable or not.
 * - A write is kept whole or not at all, and after a crash no earlier one is missing.
 * - `onDurable` is called once the write would survive a crash: during `write`, or later, but then between two handlers
 *   of the node. Calls come in the order of the writes. A storage that fails never calls it again: then nothing is
 *   acknowledged any more, nobody hears of it, and the process must start anew.
 * - Bytes that are given in either direction are not changed by anybody, but what is kept must be copied: it may be part
 *   of a large packet.
 */
export interface RecordStorage {
  get(key: string): Uint8Array | undefined
  /** All keys that begin with a prefix, in the order of `<`. Nothing is written while somebody reads them. */
  keys(prefix: string): Iterable<string>
  write(batch: readonly StorageWrite[], onDurable: () => void): void
}

/** Keeps records as long as the process lives. */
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
        this.#records.set(key, new Uint8Array(record)) // `slice` of a Buffer copies nothing
      }
    }
    onDurable()
  }
}
