import { setTimeout as sleep } from 'node:timers/promises'
import { HearsayError } from 'hearsay'
import type { StrongEntry, StrongStore } from 'hearsay/plugins'
import type { StrongChange, StrongRange, StrongSnapshot } from 'hearsay/unstable/admin'
import { ChangeIndex } from './change-index.ts'
import type { Listing } from './entry.ts'
import { retryConflicts } from './retry.ts'

/** The folders of the strong store that the KV API uses. */
export const FOLDERS = {
  /** The prefix of the KV entries. `consul/kv/KEY` holds the encoded value of `KEY`. */
  kv: 'consul/kv/',
  /**
   * The key prefix for sessions. Below this prefix, the key `ID` holds a session, and the key `ID/valid` exists until
   * that session is invalidated. For the key `@AGENT`, see {@link judgeKey}.
   */
  session: 'consul/session/',
  /**
   * The key prefix that records the locks of each session. The entry `consul/held/ID/KEY` means that session `ID` might
   * hold the lock on `KEY`.
   */
  held: 'consul/held/',
  /** The key prefix for lock delays. The entry `consul/delay/KEY` exists until the lock delay of `KEY` ends. */
  delay: 'consul/delay/',
} as const

/**
 * The maximum number of operations in one strong store transaction. The number of guards (preconditions) has the same
 * limit.
 */
export const MAX_OPERATIONS = 128

const PROBE_INTERVAL_MS = 1000
const KEYS_PER_PAGE = 20_000
/** The page size to retry with if a response is too large. It is small enough even for the longest keys. */
const LONG_KEYS_PER_PAGE = 3000
/** The prefix of all {@link FOLDERS}, and of the key that {@link catchUp} writes. */
const ROOT = 'consul/'
const BARRIER_KEY = `${ROOT}barrier`
const CATCH_UP_TIMEOUT_MS = 5000
/** After one of these errors of {@link catchUp}, another read of the pages can succeed. */
const RETRYABLE: readonly unknown[] = ['ERR_COMPACTED', 'ERR_OUTCOME_UNKNOWN', 'ERR_STORE_FULL']

/**
 * Reads one folder of the strong store for blocking queries. All queries share one watch. The watch starts on the first
 * read.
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

  /** Calls `listener` when the range may have changed. Also calls it when the store is unreachable. */
  subscribe(range: StrongRange, listener: () => void): () => void {
    if (!this.#isProbing) void this.#probe()
    return this.changes.subscribe(range, listener)
  }

  /**
   * Periodically checks that the store is reachable, because a watch does not report outages. During an outage, it
   * wakes the blocking queries. Otherwise, a waiting client could lose its lock without noticing.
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

/** Reads the keys in a range as they were at one revision, omitting their values. */
export function readKeys(store: StrongStore, range: StrongRange): Promise<StrongSnapshot> {
  return retryConflicts(() =>
    readPages(store, range, KEYS_PER_PAGE).catch((error: unknown) => {
      if (!(error instanceof HearsayError) || error.code !== 'ERR_TOO_LARGE') throw error
      return readPages(store, range, LONG_KEYS_PER_PAGE)
    }),
  )
}

/** Returns undefined if the read must be repeated. */
async function readPages(store: StrongStore, range: StrongRange, limit: number): Promise<StrongSnapshot | undefined> {
  const entries: StrongEntry[] = []
  for (let firstRevision: number | undefined; ; ) {
    const { results, revision } = await store.transact({
      operations: [{ type: 'get', ...range, keysOnly: true, limit, after: entries.at(-1)?.key }],
    })
    const [page = []] = results
    firstRevision ??= revision
    for (const entry of page) entries.push(entry)
    if (page.length === limit) continue
    if (revision === firstRevision || 'key' in range) return { entries, revision }
    return catchUp(store, range.prefix, entries, firstRevision).catch((error: unknown) => {
      if (!RETRYABLE.includes((error as HearsayError).code)) throw error
      return undefined
    })
  }
}

/**
 * Applies the changes since the first page to pages that were read at different revisions. Reading them again instead
 * might never end while keys keep changing.
 */
async function catchUp(
  store: StrongStore,
  prefix: string,
  pages: readonly StrongEntry[],
  afterRevision: number,
): Promise<StrongSnapshot | undefined> {
  const value = new Uint8Array()
  const entries = new Map(pages.map((entry) => [entry.key, entry]))
  let isSorted = true
  const revision = await replayChanges(store, prefix, afterRevision, ({ key, entry }) => {
    isSorted &&= entry === undefined || entries.has(key)
    if (entry === undefined) entries.delete(key)
    else entries.set(key, { ...entry, value })
  })
  if (revision === undefined) return undefined
  return { entries: isSorted ? [...entries.values()] : sortByKey(entries), revision }
}

/**
 * Passes on the changes below a prefix from `afterRevision` until now. A watch does not report that it is up to date, so
 * a write marks the end. Returns the revision of that write, or undefined after a timeout.
 */
export async function replayChanges(
  store: StrongStore,
  prefix: string,
  afterRevision: number,
  onChange: (change: StrongChange) => void,
): Promise<number | undefined> {
  const { revision } = await store.transact({
    operations: [{ type: 'put', key: BARRIER_KEY, value: new Uint8Array() }],
  })
  const signal = AbortSignal.timeout(CATCH_UP_TIMEOUT_MS)
  for await (const changes of store.watch({ prefix: ROOT }, { afterRevision, signal })) {
    for (const change of changes) {
      if (change.revision >= revision) return revision
      if (change.key.startsWith(prefix)) onChange(change)
    }
  }
  return undefined
}

/** Sorts entries as the store does, by the UTF-8 bytes of their keys. */
function sortByKey(entries: ReadonlyMap<string, StrongEntry>): StrongEntry[] {
  return Array.from(entries.values(), (entry) => ({ entry, bytes: Buffer.from(entry.key) }))
    .sort((a, b) => a.bytes.compare(b.bytes))
    .map(({ entry }) => entry)
}

/**
 * Returns the key that marks `agent` as running or restarting. While the key exists, other agents do not monitor that
 * agent's sessions.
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
