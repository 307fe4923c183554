import type { StrongEntry, StrongStore } from 'hearsay/plugins'
import type { StrongRange } from 'hearsay/unstable/admin'
import { ConcurrencyLimit } from '../concurrency-limit.ts'
import { isUuid } from '../consul/query.ts'
import { ConsulError } from '../consul/route.ts'
import { shareReads } from '../shared-reads.ts'
import { PENDING_REVISION, planCommit, toKvEntry } from './commit-plan.ts'
import type { KvEntry, Listing, Watchable } from './entry.ts'
import { evaluate, isTreeVerb, type KvOperation, type KvState, type Outcome } from './operations.ts'
import { retryConflicts } from './retry.ts'
import { type Sessions, validKey } from './sessions.ts'
import { FOLDERS, MAX_OPERATIONS, readAll, readKeys, replayChanges, StrongReader } from './strong-reader.ts'

const MAX_RUNNING = 32
const MAX_WAIT_MS = 5000
const MAX_CHANGED_BYTES = 64 * 1024 * 1024

/**
 * Implements keys, locks and transactions on a strong store. Every write is an optimistic transaction: the agent reads
 * the keys involved, computes the result, and commits only if those keys have not changed. Indexes are the store's
 * revisions.
 */
export class StrongKv implements Watchable<KvEntry> {
  readonly #store: StrongStore
  readonly #sessions: Sessions
  readonly #reader: StrongReader
  /** Without a limit, a burst of requests would cause timeouts and delay session renewals. */
  readonly #limit = new ConcurrencyLimit(MAX_RUNNING, {
    ms: MAX_WAIT_MS,
    error: () => new ConsulError(503, 'the request was not applied: too many are waiting for the strong store'),
  })
  readonly #rival: () => string | undefined
  /**
   * The last queued transaction for each key. A transaction is queued under the first of its keys. Each queue runs one
   * transaction at a time, to avoid conflicts.
   */
  readonly #queues = new Map<string, Promise<unknown>>()

  /** @param rival - Returns an agent that grants locks from another strong store, if there is one. */
  constructor(store: StrongStore, sessions: Sessions, signal: AbortSignal, rival: () => string | undefined) {
    this.#rival = rival
    this.#store = store
    this.#sessions = sessions
    this.#reader = new StrongReader(store, FOLDERS.kv, signal)
  }

  get newestIndex(): number {
    return this.#reader.changes.newest
  }

  readonly read: (range: StrongRange) => Promise<Listing<KvEntry>> = shareReads((range) =>
    retryConflicts(async () => {
      const listing = await this.#limit.run(() => this.#reader.read(range))
      const entries = listing.entries.map(toKvEntry)
      return (await this.#sessions.releaseInvalid(entries)) ? undefined : { entries, index: listing.index }
    }),
  )

  /** Reads a range without its values. Each entry has only a key and a modify index. */
  readonly readKeys: (range: StrongRange) => Promise<Listing<KvEntry>> = shareReads((range) =>
    this.#limit.run(async () => {
      await this.#sessions.releaseAllInvalid()
      const { entries, index } = await this.#reader.read(range, { keysOnly: true })
      return { entries: entries.map(toKvEntry), index }
    }),
  )

  /**
   * Returns the current revision, and the keys below a prefix that have changed since an earlier one. A deleted key has
   * no entry. With `afterRevision` 0, it returns only the revision.
   */
  async readChanges(
    prefix: string,
    afterRevision: number,
  ): Promise<{ readonly revision: number; readonly changed: ReadonlyMap<string, KvEntry | undefined> }> {
    const changed = new Map<string, KvEntry | undefined>()
    const current = await this.#store.read({ key: FOLDERS.kv })
    if (afterRevision === 0 || afterRevision === current.revision) return { revision: current.revision, changed }
    let bytes = 0
    const replay = (): Promise<number | undefined> =>
      replayChanges(this.#store, FOLDERS.kv + prefix, afterRevision, ({ key, entry }) => {
        bytes += key.length + (entry?.value.length ?? 0)
        if (bytes > MAX_CHANGED_BYTES) throw new ConsulError(410, 'too much has changed since that revision')
        changed.set(key.slice(FOLDERS.kv.length), entry && toKvEntry(entry))
      })
    const revision = await this.#limit.run(replay).catch((error: { readonly code?: unknown }) => {
      throw error.code === 'ERR_COMPACTED'
        ? new ConsulError(410, 'the strong store has forgotten that revision')
        : error
    })
    if (revision === undefined) throw new ConsulError(503, 'the strong store did not send its changes in time')
    return { revision, changed }
  }

  subscribe(range: StrongRange, listener: () => void): () => void {
    return this.#reader.subscribe(range, listener)
  }

  /**
   * Applies all steps atomically. If the outcome has errors, no step was applied.
   * @throws {HearsayError} The errors of the strong store.
   */
  transact(steps: readonly KvOperation[]): Promise<Outcome> {
    const rival = steps.some(({ verb }) => verb === 'lock') ? this.#rival() : undefined
    if (rival !== undefined)
      return Promise.reject(
        new ConsulError(503, `no lock was granted, because ${rival} has another strong store: run "hearsay doctor"`),
      )
    const startedAt = performance.now()
    const key = steps[0]?.key ?? ''
    const run = (): Promise<Outcome> =>
      retryConflicts(() => this.#limit.run(() => this.#attempt(steps)), startedAt).finally(
        () => this.#queues.get(key) === result && this.#queues.delete(key),
      )
    const result = (this.#queues.get(key) ?? Promise.resolve()).then(run, run)
    this.#queues.set(key, result)
    return result
  }

  async #attempt(steps: readonly KvOperation[]): Promise<Outcome | undefined> {
    const keys = [...new Set(steps.flatMap(dependenciesOf))]
    const treesOf = (treeVerb: string): { prefix: string }[] =>
      steps.flatMap(({ verb, key }) => (verb === treeVerb ? { prefix: FOLDERS.kv + key } : []))
    const trees = treesOf('get-tree')
    const deletedTrees = treesOf('delete-tree')
    const isInTrees = (key: string): boolean => trees.some(({ prefix }) => key.startsWith(prefix))
    if (deletedTrees.length > 0) await this.#sessions.releaseAllInvalid()
    const read = await readAll(this.#store, withinLimit([...keys.map((key) => ({ key })), ...trees]))
    const known = new Map(read.entries)
    for (const tree of deletedTrees)
      for (const entry of (await readKeys(this.#store, tree)).entries)
        if (!keys.includes(entry.key) && !isInTrees(entry.key)) known.set(entry.key, entry)
    const state = toState(known)
    if (await this.#sessions.releaseInvalid([...state.entries.values()])) return undefined
    const outcome = evaluate(steps, state, PENDING_REVISION)
    if (outcome.errors.length > 0) return outcome
    const deleted = [...state.entries.keys()].filter((key) => !outcome.entries.has(key))
    const { guards, operations } = planCommit(steps, state.entries, outcome.entries, read.revision)
    if (operations.length === 0) return evaluate(steps, state, read.revision)

    // No guard notices a deletion in a tree, so the trees that the client reads are read again by the commit.
    const { succeeded, revision, results } = await this.#store.transact({
      guards: withinLimit([
        ...keys.map((key) => ({ key, modRevision: read.entries.get(key)?.modRevision ?? 0 })),
        ...guards,
      ]),
      operations: withinLimit([...trees.map((tree) => ({ type: 'get', ...tree }) as const), ...operations]),
    })
    if (!succeeded) return undefined
    for (const key of deleted) this.#reader.changes.record(key, revision) // the next read may come before the watch
    const others = [...read.entries.values()].filter(({ key }) => !isInTrees(key))
    return evaluate(
      steps,
      toState(new Map([...others, ...results.flat()].map((entry) => [entry.key, entry]))),
      revision,
    )
  }
}

/** Returns the keys that a KV operation must read from the strong store. */
function dependenciesOf({ verb, key, session = '' }: KvOperation): string[] {
  if (isTreeVerb(verb)) return []
  const usesSession = isUuid(session) && ['lock', 'unlock', 'check-session'].includes(verb)
  return [
    FOLDERS.kv + key,
    ...(usesSession ? [validKey(session)] : []),
    ...(verb === 'lock' ? [FOLDERS.delay + key] : []),
  ]
}

function toState(stored: ReadonlyMap<string, StrongEntry>): KvState {
  const entries = [...stored.values()].filter(({ key }) => key.startsWith(FOLDERS.kv)).map(toKvEntry)
  return {
    entries: new Map(entries.map((entry) => [entry.key, entry])),
    isValidSession: (id) => stored.has(validKey(id)),
    isInLockDelay: (key) => stored.has(FOLDERS.delay + key),
  }
}

function withinLimit<T>(items: T[]): T[] {
  if (items.length <= MAX_OPERATIONS) return items
  const problem = `it needs ${items.length} operations of the strong store, and the limit is ${MAX_OPERATIONS}`
  throw new ConsulError(413, `Transaction is too large: ${problem}. A lock or unlock counts twice.`)
}
