import type { StoreEntry, StoreWrite } from './protocol/replica/entry.ts'
import { type KeySelection, parseSelection } from '../backup/index.ts'
import type { OpenStore } from './open-store.ts'
import type { StoredEntry } from './store-api.ts'

/** The number of keys that are restored or discarded in one transaction. */
const BATCH_KEYS = 256

/**
 * Holds keys that may have been deleted elsewhere in the cluster. These keys come from a replica or backup that is
 * older than `tombstoneMs`. The store does not serve or replicate them. They stay in quarantine until you restore or
 * discard them. A new write to a key replaces its quarantined record. Each method takes a key prefix, or `{ keys }` to
 * select exact keys.
 *
 * @example
 * for (const [key, entry] of store.quarantine.entries()) console.log(key, entry.text)
 * await store.quarantine.discard()
 */
export class StoreQuarantine<T = Uint8Array> {
  readonly #store: OpenStore<T>

  /** @internal Use `store.quarantine`. */
  constructor(store: OpenStore<T>) {
    this.#store = store
  }

  /** The number of quarantined keys. */
  get size(): number {
    return this.#store.replica.quarantineSize
  }

  /**
   * Iterates over the selected entries, in key order.
   *
   * @throws {HearsayError} `ERR_CLOSED`.
   * @example
   * const keys = [...store.quarantine.entries('users/')].map(([key]) => key)
   */
  *entries(selection: string | KeySelection = ''): Generator<[key: string, entry: StoredEntry<T>]> {
    yield* this.#store.decodeAll(this.#select(parseSelection(selection)))
  }

  /**
   * Writes the selected keys back to the store as new writes, so that all replicas get them. If the store already has a
   * key, that key is skipped and stays in the quarantine.
   *
   * @returns The number of keys that were restored.
   * @throws {HearsayError} The errors of `ReplicatedStore.batch`. Keys that were already restored stay restored.
   * @example
   * const count = await store.quarantine.restore({ keys: ['users/1'] })
   */
  async restore(selection: string | KeySelection = ''): Promise<number> {
    return this.#release(parseSelection(selection), true)
  }

  /**
   * Removes the selected keys permanently.
   *
   * @returns The number of keys that were discarded.
   * @throws {HearsayError} `ERR_CLOSED` or `ERR_FILE`.
   * @example
   * await store.quarantine.discard()
   */
  async discard(selection: string | KeySelection = ''): Promise<number> {
    return this.#release(parseSelection(selection), false)
  }

  *#select(selection: string | readonly string[]): Generator<[string, StoreEntry | undefined]> {
    const { replica } = this.#store
    if (typeof selection === 'string') return yield* replica.quarantined(selection)
    for (const key of selection) {
      const [first] = replica.quarantined(key) // a key precedes the other keys of which it is a prefix
      if (first?.[0] === key) yield first
    }
  }

  async #release(selection: string | readonly string[], restores: boolean): Promise<number> {
    const store = this.#store
    const { replica } = store
    const iterator = this.#select(selection)
    const takeBatch = (): [string, StoreEntry | undefined][] => {
      const batch: [string, StoreEntry | undefined][] = []
      while (batch.length < BATCH_KEYS) {
        const next = iterator.next()
        if (next.done === true) break
        if (!restores || replica.get(next.value[0]) === undefined) batch.push(next.value)
      }
      return batch
    }
    let count = 0
    for (let batch = store.read(takeBatch); batch.length > 0; batch = store.read(takeBatch)) {
      const keys = batch.map(([key]) => key)
      const writes = restores ? batch.flatMap(([key, entry]) => this.#writesOf(key, entry)) : []
      await store.commit((callbacks) => replica.releaseQuarantined(keys, writes, callbacks))
      count += restores ? new Set(writes.map(({ key }) => key)).size : keys.length
    }
    return count
  }

  /** Returns the writes that restore a key. Concurrent values stay concurrent, and keep their expiry time. */
  #writesOf(key: string, entry: StoreEntry | undefined): StoreWrite[] {
    if (entry === undefined) return []
    const ttlMs = Math.max(1, entry.untilMs - this.#store.context.host.wallClock())
    return entry.values.map((value, i) => ({ key, value, ttlMs, seen: i === 0 ? undefined : [] }))
  }
}
