import type { StorageWrite } from '../../core/record-storage.ts'
import { MemoryStorage } from '../../features/store/index.ts'

/** A key and its record. */
export type StorageEntry = readonly [key: string, record: Uint8Array]

/** The writes of one group commit. Keeps only the last write of each key. */
export class WriteBuffer {
  readonly records: MemoryStorage = new MemoryStorage()
  /** The deleted keys. None of them is in `records`. */
  readonly deleted: Set<string> = new Set()
  /** The `onDurable` callback of each write, in order. */
  readonly callbacks: (() => void)[] = []
  hasChanges = false

  add(batch: readonly StorageWrite[], onDurable: () => void): void {
    for (const [key, record] of batch) {
      this.hasChanges = true
      if (record === undefined) {
        this.records.delete(key)
        this.deleted.add(key)
      } else {
        this.records.set(key, record)
        if (this.deleted.size > 0) this.deleted.delete(key)
      }
    }
    this.callbacks.push(onDurable)
  }

  /** Returns a key's record, `null` if the key was deleted, or `undefined` if it was not written. */
  get(key: string): Uint8Array | null | undefined {
    if (!this.hasChanges) return undefined
    return this.records.get(key) ?? (this.#isDeleted(key) ? null : undefined)
  }

  /**
   * Returns the entries of `older` with the buffered writes applied. `older` must hold the sorted entries of the key
   * range `[from, to)`.
   */
  overlay(older: Iterable<StorageEntry>, from: string, to: string | undefined): Iterable<StorageEntry> {
    return this.hasChanges ? this.#merge(older, from, to) : older
  }

  *#merge(older: Iterable<StorageEntry>, from: string, to: string | undefined): Generator<StorageEntry> {
    const written = this.records.entries(from)[Symbol.iterator]()
    let next = written.next()
    for (const entry of older) {
      const key = entry[0]
      for (; !next.done && next.value[0] < key; next = written.next()) yield next.value
      const isReplaced = !next.done && next.value[0] === key
      if (!isReplaced && !this.#isDeleted(key)) yield entry
    }
    for (; !next.done; next = written.next()) {
      if (to !== undefined && next.value[0] >= to) return
      yield next.value
    }
  }

  #isDeleted(key: string): boolean {
    return this.deleted.size > 0 && this.deleted.has(key)
  }
}
