import { HearsayError, type ReplicatedStore } from 'hearsay'
import { clockIndex } from 'hearsay-common'
import type { StrongRange } from 'hearsay/unstable/admin'
import { ConsulError } from '../consul/route.ts'
import { ChangeIndex } from './change-index.ts'
import { consulIndex } from './consul-index.ts'
import type { KvEntry, Listing, Watchable } from './entry.ts'
import { FolderCache } from './folder-cache.ts'
import { encodeRecord, type KvRecord, readRecord, readRecords, storedKey, storedRange } from './gossip-records.ts'

/** The name of the replicated store that holds the KV data when no strong store is configured. */
export const KV_STORE = 'consul-kv'

/** How long a request waits for a newly opened store to finish its first sync. */
const SYNC_TIMEOUT_MS = 1000
const WRITABLE_CHECK_MS = 250

/**
 * Implements the KV API on a replicated store. Locks and transactions are not supported. The last writer wins. Consul
 * indexes, such as `ModifyIndex`, are derived from the clock, and are valid only on this agent.
 */
export class GossipKv implements Watchable<KvEntry> {
  readonly #openStore: () => Promise<ReplicatedStore>
  readonly #mayWrite: () => boolean
  readonly #changes = new ChangeIndex()
  readonly #cache = new FolderCache({
    get: (key) => {
      const record = readRecord(this.#store, key)
      return record && this.#entryOf(record)
    },
    list: (prefix) => readRecords(this.#store, prefix).map((record) => this.#entryOf(record)),
  })
  #store: ReplicatedStore | undefined
  #isSynced = false
  #writable = { at: Number.NEGATIVE_INFINITY, value: false }
  /** Changes that no read has separated may share an index. A large sync then keeps the index close to the clock. */
  #wasRead = false

  /** @param mayWrite - Returns whether the store accepts writes. */
  constructor(openStore: () => Promise<ReplicatedStore>, mayWrite: () => boolean) {
    this.#openStore = openStore
    this.#mayWrite = mayWrite
  }

  /**
   * Reads a key or a prefix. Waits for the store's first sync, unless the read is for a single key that already exists.
   */
  readonly read = async (range: StrongRange): Promise<Listing<KvEntry>> => {
    const store = await this.#open()
    let entries = 'key' in range || this.#isSynced ? this.#entriesIn(range) : []
    if (entries.length === 0 && !this.#isSynced) {
      await this.#synced(store)
      entries = this.#entriesIn(range)
    }
    this.#wasRead = true
    return { entries, index: this.#changes.indexOf(storedRange(range)) }
  }

  subscribe(range: StrongRange, listener: () => void): () => void {
    return this.#changes.subscribe(storedRange(range), listener)
  }

  /**
   * Writes a key, even if its value is unchanged. If the write were skipped, an older write from another agent could
   * arrive late and replace the value.
   */
  async put(key: string, value: Buffer, flags: bigint): Promise<void> {
    const store = await this.#open()
    const createIndex = readRecord(store, key)?.createIndex ?? this.#nextIndex()
    await store.set(storedKey(key), encodeRecord(key, { value, flags, createIndex, lockIndex: 0, session: '' }))
  }

  async delete(range: StrongRange): Promise<void> {
    const store = await this.#open()
    await this.#synced(store)
    const keys = 'key' in range ? [range.key] : Array.from(readRecords(store, range.prefix), ({ key }) => key)
    await store.batch(keys.map((key) => ({ key: storedKey(key), value: undefined })))
  }

  async #open(): Promise<ReplicatedStore> {
    if (this.#store?.isClosed === false) return this.#store
    const store = await this.#openStore()
    if (store !== this.#store) void this.#follow(store)
    return store
  }

  async #follow(store: ReplicatedStore): Promise<void> {
    this.#store = store
    this.#isSynced = false
    this.#changes.reset(this.#nextIndex())
    this.#cache.clear()
    for await (const { key } of store.watch()) {
      const { floor } = this.#changes
      this.#changes.record(key, this.#nextIndex())
      // A new floor changes the index of other keys. A shortened key does not tell which key has changed.
      if (this.#changes.floor !== floor || key.includes('\0')) this.#cache.clear()
      else this.#cache.onChange(key)
    }
  }

  #entriesIn(range: StrongRange): readonly KvEntry[] {
    if (this.#store?.isClosed === true || !this.#isReportingChanges()) this.#cache.clear()
    return this.#cache.read(range)
  }

  /** A store reports a change only once it is on disk. While the disk fails, the cache would miss the peers' writes. */
  #isReportingChanges(): boolean {
    const now = performance.now()
    if (now - this.#writable.at > WRITABLE_CHECK_MS) this.#writable = { at: now, value: this.#mayWrite() }
    return this.#writable.value
  }

  #entryOf({ key, value, flags, lockIndex, session, createIndex }: KvRecord): KvEntry {
    const modifyIndex = this.#changes.indexOf({ key: storedKey(key) })
    const created = Math.min(consulIndex(createIndex), modifyIndex)
    return { key, value, flags, lockIndex, session, createIndex: created, modifyIndex }
  }

  async #synced(store: ReplicatedStore): Promise<void> {
    if (this.#isSynced) return
    await store.ready({ signal: AbortSignal.timeout(SYNC_TIMEOUT_MS) }).catch((error: unknown) => {
      if (!(error instanceof HearsayError) || !['ERR_ABORTED', 'ERR_NOT_CAUGHT_UP'].includes(error.code)) throw error
      const causes = 'it has not joined its cluster, or the sync is unfinished (see "hearsay doctor")'
      throw new ConsulError(503, `this agent does not have all keys yet: ${causes}; try again`)
    })
    this.#isSynced = true
  }

  #nextIndex(): number {
    this.#changes.advance(Math.max(this.#changes.newest + Number(this.#wasRead), clockIndex(Date.now())))
    this.#wasRead = false
    return this.#changes.newest
  }
}
