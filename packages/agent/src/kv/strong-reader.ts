import { setTimeout as sleep } from 'node:timers/promises'
import { HearsayError } from 'hearsay'
import type { StrongEntry, StrongRange, StrongSnapshot, StrongStore } from 'hearsay/plugins'
import { ChangeIndex } from './change-index.ts'
import type { Listing } from './entry.ts'

/** The folders of the strong store that the KV API uses. */
export const FOLDERS = {
  /** The folder of the KV entries. It maps `KEY` to the encoded value. */
  kv: 'consul/kv/',
  /**
   * The folder of the sessions. The key `ID` holds a session. The key `ID/valid` exists until that session is
   * invalidated. The keys `@AGENT` are described at {@link judgeKey}.
   */
  session: 'consul/session/',
  /**
   * The folder that lists each session's locks. `ID/KEY` means that session `ID` might be holding the lock on `KEY`.
   */
  held: 'consul/held/',
  /** The folder of the lock delays. `KEY` exists while that key's lock delay lasts. */
  delay: 'consul/delay/',
} as const

/** A strong store transaction may have at most this many guards and this many operations. */
export const MAX_OPERATIONS = 128

const PROBE_INTERVAL_MS = 1000
const KEYS_PER_PAGE = 20_000
/** A smaller page size, at which even the longest keys fit into one response of the embedded store. */
const LONG_KEYS_PER_PAGE = 3000

/**
 * Reads one folder of the strong store for blocking queries. All queries share one watch, which the first read starts.
 */
export class StrongReader {
  readonly changes: ChangeIndex = new ChangeIndex()
  readonly #store: StrongStore
  readonly #folder: string
  readonly #signal: AbortSignal
  #isWatching = false
  #isProbing = false

  constructor(store: StrongStore, folder: string, signal: AbortSignal) {
    this.#store = store
    this.#folder = folder
    this.#signal = signal
  }

  /** @param range - Relative to the folder. */
  async read(
    range: StrongRange,
    { keysOnly = false }: { readonly keysOnly?: boolean } = {},
  ): Promise<Listing<StrongEntry>> {
    const stored = within(this.#folder, range)
    const { entries, revision } = await (keysOnly ? readKeys(this.#store, stored) : this.#store.read(stored))
    if (!this.#isWatching) void this.#watch(revision)
    this.changes.advance(revision)
    const deletedAt = 'key' in range && entries.length > 0 ? 0 : this.changes.indexOf(range)
    const changedAt = entries.reduce((index, { modRevision }) => Math.max(index, modRevision), deletedAt)
    return { entries, index: Math.min(changedAt, revision) } // the watch may have seen a deletion that the read has not
  }

  /** Calls a listener when the range may have changed, or the store is unreachable. */
  subscribe(range: StrongRange, listener: () => void): () => void {
    if (!this.#isProbing) void this.#probe()
    return this.changes.subscribe(range, listener)
  }

  /**
   * Periodically checks that the store is reachable, and wakes the blocking queries if it is not. A watch does not
   * report outages. Without this check, a client could lose its lock and keep waiting without noticing.
   */
  async #probe(): Promise<void> {
    this.#isProbing = true
    for (;;) {
      await sleep(PROBE_INTERVAL_MS, undefined, { ref: false })
      if (!this.changes.hasListeners || this.#signal.aborted) break
      await this.#store.read({ key: this.#folder }).catch(() => this.changes.wakeAll())
    }
    this.#isProbing = false
  }

  async #watch(afterRevision: number): Promise<void> {
    this.#isWatching = true
    this.changes.reset(afterRevision)
    try {
      for await (const batch of this.#store.watch({ prefix: this.#folder }, { afterRevision, signal: this.#signal }))
        for (const { key, revision, entry } of batch)
          this.changes[entry === undefined ? 'record' : 'wake'](key.slice(this.#folder.length), revision)
    } catch {
      this.#isWatching = false // the queries read again, and the first of them restarts the watch
      this.changes.wakeAll()
    }
  }
}

/** Returns a range inside a folder. */
function within(folder: string, range: StrongRange): StrongRange {
  return 'key' in range ? { key: folder + range.key } : { prefix: folder + range.prefix }
}

/** Reads the keys in a range, page by page, without their values. Reports the revision of the first page. */
export function readKeys(store: StrongStore, range: StrongRange): Promise<StrongSnapshot> {
  return readPages(store, range, KEYS_PER_PAGE).catch((error: unknown) => {
    if (!(error instanceof HearsayError) || error.code !== 'ERR_TOO_LARGE') throw error
    return readPages(store, range, LONG_KEYS_PER_PAGE)
  })
}

async function readPages(store: StrongStore, range: StrongRange, limit: number): Promise<StrongSnapshot> {
  const entries: StrongEntry[] = []
  for (let firstRevision: number | undefined; ; ) {
    const { results, revision } = await store.transact({
      operations: [{ type: 'get', ...range, keysOnly: true, limit, after: entries.at(-1)?.key }],
    })
    const [page = []] = results
    firstRevision ??= revision
    for (const entry of page) entries.push(entry)
    if (page.length < limit) return { entries, revision: firstRevision }
  }
}

/**
 * Returns the key that exists while `agent` is running or restarting. While the key exists, other agents do not monitor
 * that agent's sessions.
 */
export function judgeKey(agent: string): string {
  return `${FOLDERS.session}@${agent}`
}

/** Reads up to {@link MAX_OPERATIONS} ranges at one revision. */
export async function readAll(
  store: StrongStore,
  ranges: readonly StrongRange[],
): Promise<{ readonly entries: ReadonlyMap<string, StrongEntry>; readonly revision: number }> {
  const operations = ranges.map((range) => ({ type: 'get', ...range }) as const)
  const { results, revision } = await store.transact({ operations }).catch((error: unknown) => {
    const isUnknown = error instanceof HearsayError && error.code === 'ERR_OUTCOME_UNKNOWN'
    throw isUnknown ? new HearsayError('ERR_UNAVAILABLE', 'the strong store did not respond to a read') : error
  })
  return { entries: new Map(results.flat().map((entry) => [entry.key, entry])), revision }
}
