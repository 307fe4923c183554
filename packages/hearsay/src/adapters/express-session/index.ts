/** hearsay/express-session: a session store for express-session and `@fastify/session`, without Redis. */
import { type Session, type SessionData, Store } from 'express-session'
import { checkOptions, numbers } from 'hearsay-common'
import type { ShardedMap } from '../../features/sharded-map/index.ts'
import { checkShardedMap } from '../../plugin-api/check-node.ts'

/** Options for {@link SessionStore}. */
export interface SessionStoreOptions {
  /** How long an unused session lasts if its cookie has no `maxAge` or `expires`, in milliseconds. Default: one day. */
  readonly ttlMs?: number | undefined
}

type Callback<T = void> = (error: unknown, result?: T) => void

const DAY_MS = 86_400_000
const MAX_TTL_MS = 1e13
/** The value of a destroyed session. */
const TOMBSTONE = ''
const MIN_TOMBSTONE_MS = 3_600_000
/** How many sessions `all()`, `length()` and `clear()` work on at once. */
const BATCH = 100

/**
 * Keeps sessions in a sharded map, as JSON. A destroyed session leaves a tombstone until it would have expired, so a
 * request that was running during a logout cannot save the session again.
 *
 * @example
 * const store = new SessionStore(node.shardedMap('sessions'))
 * app.use(session({ store, secret: 'from your configuration', resave: false, saveUninitialized: false }))
 */
export class SessionStore extends Store {
  readonly #map: ShardedMap
  readonly #ttlMs: number
  /** The sessions of express-session that have been loaded or saved. Any other one of them is new. */
  readonly #stored = new WeakSet<object>()

  /** @param map - A map for sessions only. @throws {HearsayError} `ERR_BAD_OPTION` */
  constructor(map: ShardedMap, options: SessionStoreOptions = {}) {
    super()
    checkShardedMap(map)
    this.#map = map
    this.#ttlMs = checkOptions(options, { ttlMs: numbers(1, MAX_TTL_MS) }).ttlMs ?? DAY_MS
  }

  override createSession(...args: Parameters<Store['createSession']>): Session & SessionData {
    const session = super.createSession(...args)
    this.#stored.add(session)
    return session
  }

  /** Calls back with the session, or with `null`. */
  get<Data = SessionData>(id: string, callback: Callback<Data | null>): void {
    this.#settle(this.#load(id) as Promise<Data | null>, callback)
  }

  /** Saves a session, unless it has been destroyed. */
  set(id: string, session: Pick<SessionData, never>, callback?: Callback): void {
    this.#settle(this.#save(id, session), callback)
  }

  destroy(id: string, callback?: Callback): void {
    this.#settle(this.#destroy(id), callback)
  }

  /** Restarts a session's TTL. */
  override touch(id: string, session: SessionData, callback?: Callback): void {
    const ttlMs = this.#ttlOf(session)
    this.#settle(ttlMs < 1 ? this.#destroy(id) : this.#map.expire(id, ttlMs).then(() => {}), callback)
  }

  /** Calls back with all sessions, by their ids. */
  override all(callback: Callback<Record<string, SessionData>>): void {
    const sessions: [string, SessionData][] = []
    const loading = this.#forEach(async (id) => {
      const session = await this.#load(id)
      if (session !== null) sessions.push([id, session])
    })
    this.#settle(
      loading.then(() => Object.fromEntries(sessions)),
      callback,
    )
  }

  /** Calls back with the number of sessions. It reads all of them. */
  override length(callback: Callback<number>): void {
    this.all((error, sessions) => callback(error, sessions && Object.keys(sessions).length))
  }

  /** Destroys all sessions. */
  override clear(callback?: Callback): void {
    this.#settle(
      this.#forEach((id) => this.#destroy(id)),
      callback,
    )
  }

  async #load(id: string): Promise<SessionData | null> {
    const json = (await this.#map.get(id)) as string | undefined
    return json === undefined || json === TOMBSTONE ? null : (JSON.parse(json) as SessionData)
  }

  async #save(id: string, session: Partial<SessionData>): Promise<void> {
    const json = JSON.stringify(session)
    const ttlMs = this.#ttlOf(session)
    if (ttlMs < 1) return this.#destroy(id)
    const isNew = 'req' in session && !this.#stored.has(session) // `genid` may have returned a destroyed id
    for (let isSaved = isNew && (await this.#map.set(id, json, { ttlMs })); !isSaved; ) {
      const entry = await this.#map.getEntry(id)
      if (entry?.value === TOMBSTONE) break
      isSaved = await this.#map.set(id, json, { ttlMs, if: entry?.version ?? 'absent' })
    }
    this.#stored.add(session)
  }

  async #destroy(id: string): Promise<void> {
    const entry = await this.#map.getEntry(id)
    if (entry === undefined || entry.value === TOMBSTONE) return
    await this.#map.set(id, TOMBSTONE, { ttlMs: Math.max(entry.ttlMs, MIN_TOMBSTONE_MS) })
  }

  /** Prefers `maxAge`, because `touch()` does not update the stored `expires`. */
  #ttlOf({ cookie }: Partial<SessionData>): number {
    const untilExpiry = cookie?.expires ? new Date(cookie.expires).getTime() - Date.now() : undefined
    return Math.min(cookie?.originalMaxAge ?? untilExpiry ?? this.#ttlMs, MAX_TTL_MS)
  }

  async #forEach(action: (id: string) => Promise<void>): Promise<void> {
    const ids: string[] = []
    for await (const id of this.#map.keys()) if (ids.push(id) === BATCH) await Promise.all(ids.splice(0).map(action))
    await Promise.all(ids.map(action))
  }

  /** An exception in the callback is the application's own, and must not look like a failure of the store. */
  #settle<T>(work: Promise<T>, callback: Callback<T> | undefined): void {
    work.then(
      (result) => queueMicrotask(() => callback?.(null, result)),
      (error: unknown) => queueMicrotask(() => (callback ?? process.emitWarning)(error as Error)),
    )
  }
}
