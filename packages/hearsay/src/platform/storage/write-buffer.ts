import type { StorageWrite } from '../../core/record-storage.ts'
import { MemoryStorage } from '../../features/store/index.ts'

/** A key and its record. */
export type StorageEntry = readonly [key: string, record: Uint8Array]

const EMPTY = new Uint8Array(0)

/** Writes that reads see on top of older records. Keeps only the last write of each key. */
export class WriteBuffer {
  /** The `onDurable` callback of each batch, in order. */
  readonly callbacks: (() => void)[] = []
  /** The number of keys. */
  size = 0
  /** The length of the first record of each key. */
  bytes = 0
  /** How many keys were lower than the new key before them. That is about half of scattered keys. */
  descents = 0
  /** A deleted key has an empty record here, so that it has its place in the order. */
  readonly #records = new MemoryStorage()
  readonly #deleted = new Set<string>()
  #lastKey = ''

  add(batch: readonly StorageWrite[], onDurable: () => void): void {
    for (const [key, record] of batch) this.set(key, record)
    this.callbacks.push(onDurable)
  }

  set(key: string, record: Uint8Array | undefined): void {
    if (record === undefined) this.#deleted.add(key)
    else if (this.#deleted.size > 0) this.#deleted.delete(key)
    if (!this.#records.set(key, record ?? EMPTY)) return
    this.size++
    this.bytes += record?.length ?? 0
    if (key < this.#lastKey) this.descents++
    this.#lastKey = key
  }

  /** Returns a key's record, `null` if the key was deleted, or `undefined` if it was not written. */
  get(key: string): Uint8Array | null | undefined {
    const record = this.size === 0 ? undefined : this.#records.get(key)
    return record !== undefined && this.#isDeletion(key, record) ? null : record
  }

  /** Yields the writes of the keys that are not less than `from`, in key order. */
  *writes(from = ''): Generator<StorageWrite> {
    for (const entry of this.#records.entries(from))
      yield this.#isDeletion(entry[0], entry[1]) ? [entry[0], undefined] : entry
  }

  /**
   * Returns the entries of `older` with the buffered writes applied. `older` must hold the sorted entries of the key
   * range `[from, to)`.
   */
  overlay(older: Iterable<StorageEntry>, from: string, to: string | undefined): Iterable<StorageEntry> {
    return this.size > 0 ? this.#merge(older, from, to) : older
  }

  *#merge(older: Iterable<StorageEntry>, from: string, to: string | undefined): Generator<StorageEntry> {
    const written = this.writes(from)
    let next = written.next()
    for (const entry of older) {
      const key = entry[0]
      let isReplaced = false
      for (; !next.done && next.value[0] <= key; next = written.next()) {
        isReplaced = next.value[0] === key
        if (next.value[1] !== undefined) yield next.value as StorageEntry
      }
      if (!isReplaced) yield entry
    }
    for (; !next.done; next = written.next()) {
      if (to !== undefined && next.value[0] >= to) return
      if (next.value[1] !== undefined) yield next.value as StorageEntry
    }
  }

  #isDeletion(key: string, record: Uint8Array): boolean {
    return record.length === 0 && this.#deleted.has(key)
  }
}
