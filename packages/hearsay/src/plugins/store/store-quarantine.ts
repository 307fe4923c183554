import { checkString } from '../../base/errors.ts'
import type { StoreEntry, StoreWrite } from '../../protocols/state/index.ts'
import type { OpenStore } from './open-store.ts'
import type { StoredEntry } from './store-api.ts'

/** The number of keys that are restored or discarded in one transaction. */
const BATCH_KEYS = 256

/**
 * The keys that a replica has set aside because they may have been deleted while it was away for longer than
 * `tombstoneMs`. They are neither readable from the store nor replicated, and stay here until you decide. A later write
 * to one of the keys replaces it.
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

  /** The number of keys. */
  get size(): number {
    return this.#store.replica.quarantineSize
  }

  /**
   * Iterates over the entries whose keys start with `prefix`, in key order.
   *
   * @throws {HearsayError} `ERR_CLOSED`.
   * @example
   * const keys = [...store.quarantine.entries('users/')].map(([key]) => key)
   */
  *entries(prefix = ''): Generator<[key: string, entry: StoredEntry<T>]> {
    yield* this.#store.decodeAll(this.#store.replica.quarantined(checkString('a prefix', prefix)))
  }

  /**
   * Writes the keys that start with `prefix` back to the store, as new writes, so that all replicas get them. A key
   * that the store has again stays in the quarantine.
   *
   * @returns The number of keys that were restored.
   * @throws {HearsayError} The errors of `ReplicatedStore.batch`. The keys before the failure stay restored.
   * @example
   * const count = await store.quarantine.restore('users/')
   */
  async restore(prefix = ''): Promise<number> {
    return this.#release(checkString('a prefix', prefix), true)
  }

  /**
   * Removes the keys that start with `prefix` for good.
   *
   * @returns The number of keys that were discarded.
   * @throws {HearsayError} `ERR_CLOSED` or `ERR_FILE`.
   * @example
   * await store.quarantine.discard()
   */
  async discard(prefix = ''): Promise<number> {
    return this.#release(checkString('a prefix', prefix), false)
  }

  async #release(prefix: string, restores: boolean): Promise<number> {
    const store = this.#store
    const { replica } = store
    const iterator = replica.quarantined(prefix)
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

  /** Concurrent values stay concurrent, and keep their expiry time. */
  #writesOf(key: string, entry: StoreEntry | undefined): StoreWrite[] {
    if (entry === undefined) return []
    const ttlMs = Math.max(1, entry.untilMs - this.#store.context.host.wallClock())
    return entry.values.map((value, i) => ({ key, value, ttlMs, seen: i === 0 ? undefined : [] }))
  }
}
