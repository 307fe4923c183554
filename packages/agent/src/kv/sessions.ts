import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { HearsayError } from 'hearsay'
import type { StrongEntry, StrongStore } from 'hearsay/plugins'
import type { StrongOperation, StrongRange } from 'hearsay/unstable/admin'
import * as v from 'valibot'
import { readPeerJson } from '../peer-json.ts'
import { toKvEntry } from './commit-plan.ts'
import { encodeValue, type Listing, type Watchable } from './entry.ts'
import { retryConflicts } from './retry.ts'
import { shareReads } from '../shared-reads.ts'
import { FOLDERS, MAX_OPERATIONS, readAll, readKeys, StrongReader } from './strong-reader.ts'

/** The settings of a new session. */
export interface SessionSettings {
  readonly name: string
  readonly node: string
  /** The agent that created the session. That agent monitors the session's node and health checks. */
  readonly agent: string
  /** The grace period: how long the session stays valid while its agent restarts. */
  readonly graceMs: number
  readonly behavior: 'release' | 'delete'
  readonly lockDelayNs: number
  /** The TTL as the client wrote it. */
  readonly ttl: string
  /** The checks from the legacy `Checks` field, which older clients use for both node checks and service checks. */
  readonly checks: readonly string[]
  readonly nodeChecks: readonly string[]
  readonly serviceChecks: readonly string[]
}

/** A stored session. */
export interface Session extends SessionSettings {
  readonly id: string
  readonly index: number
  readonly lease?: string | undefined
}

/** As in Consul, a session lasts for twice its TTL. Some clients, such as Patroni, rely on that. */
const TTL_MULTIPLIER = 2
const MAX_LOCK_DELAY_MS = 60_000
/** Lock delays up to this length are implemented by sleeping. Longer delays use a lease. */
const MAX_SLEPT_DELAY_MS = 250
const LOCKS_PER_TRANSACTION = 16

/**
 * The sessions in a strong store.
 *
 * A session ends in two steps. First its `valid` key is deleted, so the session cannot acquire new locks. Then its
 * locks are released. If an agent finds that an invalid session still holds a lock, that agent performs the second
 * step.
 */
export class Sessions implements Watchable<Session> {
  readonly #store: StrongStore
  readonly #reader: StrongReader
  readonly #releasing = new Map<string, Promise<void>>()

  constructor(store: StrongStore, signal: AbortSignal) {
    this.#store = store
    this.#reader = new StrongReader(store, FOLDERS.session, signal)
  }

  get newestIndex(): number {
    return this.#reader.changes.newest
  }

  /** Returns the valid sessions whose ids are in `range`. */
  readonly read: (range: StrongRange) => Promise<Listing<Session>> = shareReads(async (range) => {
    const { entries, index } = await this.#reader.read(range)
    const keys = new Set(entries.map(({ key }) => key))
    return { entries: entries.filter(({ key }) => keys.has(`${key}/valid`)).map(toSession), index }
  })

  subscribe(range: StrongRange, listener: () => void): () => void {
    return this.#reader.subscribe(range, listener)
  }

  /** Returns a session. An invalidated session is still returned until it has released its locks. */
  async get(id: string): Promise<Session | undefined> {
    const { entries } = await this.#store.read({ key: FOLDERS.session + id })
    return entries.map(toSession)[0]
  }

  /** Returns the id of the new session. @param ttlMs - 0 for a session that does not expire. */
  async create(settings: SessionSettings, ttlMs: number): Promise<string> {
    const id = randomUUID()
    const lease = ttlMs === 0 ? undefined : (await this.#store.grantLease(Math.ceil(ttlMs * TTL_MULTIPLIER))).id
    const operations: StrongOperation[] = [
      { type: 'put', key: FOLDERS.session + id, value: Buffer.from(JSON.stringify({ ...settings, lease })) },
      { type: 'put', key: validKey(id), value: Buffer.of(), lease },
    ]
    await this.#store.transact({ operations })
    return id
  }

  /** Renews a session's TTL. Returns whether the session is still valid. */
  async renew({ id, lease }: Session): Promise<boolean> {
    if (lease !== undefined && !(await this.#store.renewLease(lease))) return false
    return (await this.#store.read({ key: validKey(id) })).entries.length > 0
  }

  /** Invalidates a session and releases its locks. */
  async destroy({ id, lease }: Session): Promise<void> {
    if (lease !== undefined) await this.#store.revokeLease(lease)
    else await this.#store.transact({ operations: [{ type: 'delete', key: validKey(id) }] })
    await this.#release(id, [])
  }

  /**
   * Releases every lock in `entries` whose session is invalid. Returns true if it found such a lock, in which case the
   * caller must read the entries again.
   */
  async releaseInvalid(entries: readonly { readonly key: string; readonly session: string }[]): Promise<boolean> {
    const ids = [...new Set(entries.flatMap(({ session }) => (session === '' ? [] : session)))]
    let isStale = false
    for (let start = 0; start < ids.length; start += MAX_OPERATIONS) {
      const batch = ids.slice(start, start + MAX_OPERATIONS)
      const valid = await readAll(
        this.#store,
        batch.map((id) => ({ key: validKey(id) })),
      )
      const keysOf = (id: string): string[] => entries.flatMap(({ key, session }) => (session === id ? key : []))
      const invalid = batch.filter((id) => !valid.entries.has(validKey(id)))
      await Promise.all(invalid.map((id) => this.#release(id, keysOf(id))))
      isStale ||= invalid.length > 0
    }
    return isStale
  }

  /**
   * Releases the locks of all invalid sessions. Used for keys-only reads, which do not show which sessions hold the
   * locks.
   */
  async releaseAllInvalid(): Promise<void> {
    const { entries } = await readKeys(this.#store, { prefix: FOLDERS.session })
    const names = new Set(entries.map(({ key }) => key.slice(FOLDERS.session.length)))
    const invalid = [...names].filter((name) => !/[@/]/.test(name) && !names.has(`${name}/valid`))
    await Promise.all(invalid.map((id) => this.#release(id, [])))
  }

  /**
   * Releases a session's locks.
   * @param seenKeys - Keys to unlock even if the session's records do not list them. The records can be missing if
   *   someone deleted them from the store by hand.
   */
  #release(id: string, seenKeys: readonly string[]): Promise<void> {
    const running = this.#releasing.get(id) ?? this.#releaseAll(id, seenKeys).finally(() => this.#releasing.delete(id))
    this.#releasing.set(id, running)
    return running
  }

  async #releaseAll(id: string, seenKeys: readonly string[]): Promise<void> {
    const prefix = `${FOLDERS.held}${id}/`
    const [session, held] = await Promise.all([this.get(id), this.#store.read({ prefix })])
    const keys = [...new Set([...held.entries.map(({ key }) => key.slice(prefix.length)), ...seenKeys])]
    const delayMs = Math.min(Math.ceil((session?.lockDelayNs ?? 0) / 1e6), MAX_LOCK_DELAY_MS)
    if (keys.length > 0 && delayMs > 0 && delayMs <= MAX_SLEPT_DELAY_MS) await sleep(delayMs + 1)
    const rules = { id, behavior: session?.behavior, delayMs: delayMs > MAX_SLEPT_DELAY_MS ? delayMs : 0 }
    while (keys.length > 0) await this.#releaseBatch(rules, keys.splice(0, LOCKS_PER_TRANSACTION))
    const operations: StrongOperation[] = [
      { type: 'delete', prefix },
      { type: 'delete', key: FOLDERS.session + id },
    ]
    const { revision } = await this.#store.transact({ operations })
    this.#reader.changes.record(id, revision)
  }

  async #releaseBatch(rules: ReleaseRules, keys: readonly string[]): Promise<void> {
    try {
      await retryConflicts(() => this.#tryRelease(rules, keys))
    } catch (error) {
      if (keys.length === 1 || !(error instanceof HearsayError) || error.code !== 'ERR_TOO_LARGE') throw error
      for (const key of keys) await this.#releaseBatch(rules, [key])
    }
  }

  /**
   * Tries to release a session's locks on `keys`. One transaction both releases a lock and starts its lock delay, so no
   * client can take the lock in between.
   */
  async #tryRelease({ id, behavior, delayMs }: ReleaseRules, keys: readonly string[]): Promise<true | undefined> {
    const { entries } = await readAll(
      this.#store,
      keys.map((key) => ({ key: FOLDERS.kv + key })),
    )
    const locks = Array.from(entries.values(), toKvEntry).filter(({ session }) => session === id)
    if (locks.length === 0) return true
    const lease = delayMs === 0 ? undefined : (await this.#store.grantLease(Math.max(delayMs, 1000))).id
    const guards = locks.map(({ key, modifyIndex }) => ({ key: FOLDERS.kv + key, modRevision: modifyIndex }))
    const operations = locks.flatMap((lock): StrongOperation[] => [
      behavior === 'delete'
        ? { type: 'delete', key: FOLDERS.kv + lock.key }
        : { type: 'put', key: FOLDERS.kv + lock.key, value: encodeValue({ ...lock, session: '' }) },
      ...(lease === undefined
        ? []
        : [{ type: 'put', key: FOLDERS.delay + lock.key, value: Buffer.of(), lease } as const]),
    ])
    return (await this.#store.transact({ guards, operations })).succeeded || undefined
  }
}

interface ReleaseRules {
  readonly id: string
  readonly behavior: Session['behavior'] | undefined
  readonly delayMs: number
}

/** Returns the key that marks a session as valid. */
export function validKey(id: string): string {
  return `${FOLDERS.session}${id}/valid`
}

const texts = v.array(v.string())
const duration = v.pipe(v.number(), v.finite())
const storedSession = v.object({
  ...v.entriesFromList(['name', 'node', 'agent', 'ttl'], v.string()),
  ...v.entriesFromList(['checks', 'nodeChecks', 'serviceChecks'], texts),
  ...v.entriesFromList(['graceMs', 'lockDelayNs'], duration),
  behavior: v.picklist(['release', 'delete']),
  lease: v.optional(v.string()),
})
/** Replaces a record that cannot be read. It has no node, so the agents end the session. */
const INVALID: SessionSettings = {
  name: 'invalid record',
  node: '',
  agent: '',
  ttl: '',
  checks: [],
  nodeChecks: [],
  serviceChecks: [],
  graceMs: 0,
  lockDelayNs: 0,
  behavior: 'release',
}

/** Converts an entry of the strong store, which another agent may have written, to a session. */
export function toSession({ key, value, createRevision }: StrongEntry): Session {
  const stored = readPeerJson(storedSession, value, 1_048_576) ?? INVALID
  return { ...stored, id: key.slice(FOLDERS.session.length), index: createRevision }
}
