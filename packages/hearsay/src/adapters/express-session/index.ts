/** hearsay/express-session: a session store for express-session and `@fastify/session`, without Redis. */
import { AsyncLocalStorage } from 'node:async_hooks'
import type { ServerResponse } from 'node:http'
import { nextTick } from 'hearsay-common/node'
import { type Session, type SessionData, Store } from 'express-session'
import { BoundedMap, checkOptions, copyString, errorMessage, type HearsayError, numbers } from 'hearsay-common'
import {
  type CallOptions,
  CONDITIONS,
  type EntryClass,
  fitKey,
  HASHED,
  MAX_TIMEOUT_MS,
  MAX_TTL_MS,
  OPERATIONS,
  type OpenShardedMap,
  type Operation,
  type ScannedEntry,
  type ShardedMapSource,
  SLOW_MS,
  STORE_TIMEOUT,
  StoreMap,
} from '../../features/sharded-map/index.ts'
import { classOf, GRACE_MS, generationFor, LONG_ID, METADATA, sessionText } from './stored-form.ts'

/** Options for {@link SessionStore}. */
export interface SessionStoreOptions {
  /** How long an unused session lasts if its cookie has no `maxAge` or `expires`, in milliseconds. Default: one day. */
  readonly ttlMs?: number | undefined
  /** Whether a session ends `maxAge` after it was last saved, however often it is used. Default: `false`. */
  readonly disableTouch?: boolean | undefined
  /**
   * How long an operation may take, in milliseconds. After a member has crashed, a write may wait for 6 seconds.
   * Default: 30,000.
   */
  readonly timeoutMs?: number | undefined
}

/** Receives the error or the result of a call to the session store. */
type SessionCallback<T = void> = (error: unknown, result?: T) => void

/** A session in the result of {@link SessionStore.all}. */
type ListedSession = SessionData & { id: string }

/** The state of a session in the map when it was loaded or saved. */
interface Stored {
  readonly key: string
  /** The session as it is stored in the map. It is empty while a save is in progress. */
  readonly text: string
  /**
   * The session lasts at least until this time, by the map's `now()`. It is -Infinity if the session may never have
   * been saved.
   */
  readonly endsAt: number
  /** The version of the session's entry in the map. Set only if the session was loaded. */
  readonly version?: number | undefined
  /** The generation that the stored session must still have for a save to succeed. Unknown for a new session. */
  readonly generation?: number | undefined
  /** Set if the session was empty: when it was loaded, on the clock that the map's members share. */
  readonly emptyAt?: number | undefined
  /** The cookie's `expires` at the time when the session was loaded, in milliseconds since the Unix epoch. */
  readonly cookieExpiry?: number | undefined
}

/** The parts of the frameworks' sessions that the store uses. */
interface AnySession extends Partial<SessionData> {
  /** Only in express-session. */
  readonly req?: { readonly res?: Partial<Pick<ServerResponse, 'headersSent' | 'writableEnded' | 'cork' | 'uncork'>> }
  /** Only in `@fastify/session`. */
  isModified?(): boolean
  [LONG_ID]?: string
  [METADATA]?: { readonly generation?: string }
}

const CLASSES: readonly EntryClass[] = ['session', 'emptySession']
const DAY_MS = 86_400_000
/**
 * A session's TTL is longer than its lifetime by this fraction, so that most requests need no renewal. The session is
 * renewed once half of the extra time has passed.
 */
const SLACK = 0.01
/** A renewal that is not urgent waits up to this long, so that many renewals are sent together. */
const BATCH_MS = 1000
/**
 * How long the removal of an expired session waits after a slow reply, so that renewals that were delayed too can reach
 * the key's owner first.
 */
const RETRY_MS = 1000
/** A renewal that a full disk has refused is repeated after this time. */
const DISK_RETRY_MS = 5000
/** The operation that marks a session as used, once a client has sent its cookie back. */
const RETURNED = { type: OPERATIONS.renew, condition: CONDITIONS.present, ttlMs: Infinity, argument: 0, isUsed: true }
/**
 * A change of `originalMaxAge` up to this size is ignored. express-session recomputes the value from two readings of
 * the clock, so it drifts slightly.
 */
const DRIFT_MS = 100
const MAX_COOKIE_IDS = 4096
const RULES = { ttlMs: numbers(1, MAX_TTL_MS), disableTouch: 'boolean', timeoutMs: STORE_TIMEOUT } as const

/**
 * Keeps sessions in a sharded map, as JSON. Each method takes a callback, or else returns a promise.
 *
 * A request that only reads its session can get it from any member that has a copy. Such a request never waits for the
 * renewal of the session's TTL. A request that was running during a logout cannot save the session again.
 *
 * A full map first evicts the empty sessions and those whose cookie no client has sent back, and then the least recently
 * used ones.
 *
 * @example
 * const { default: session } = await import('express-session')
 * const node = await createNode({ plugins: [shardedMap()] })
 * const store = new SessionStore(node.shardedMap('sessions'))
 * const middleware = session({ store, secret: 'from your configuration', resave: false, saveUninitialized: false })
 */
export class SessionStore extends Store {
  readonly #source: StoreMap
  readonly #ttlMs: number
  readonly #disableTouch: boolean
  readonly #limits: CallOptions
  /**
   * The stored state of each loaded or saved session object. With express-session, a session that is not in here is
   * new.
   */
  readonly #stored = new WeakMap<object, Stored>()
  /**
   * The same state for each object that a loaded session contains. Some libraries, such as express-openid-connect, save
   * a new object around the loaded data. That save must not undo a logout either.
   */
  readonly #storedParts = new WeakMap<object, Stored>()
  /**
   * The session objects that have been passed to a save. Fastify's `isModified()` is reliable only before the first
   * save, because it misses the changes that a request makes while a save is under way.
   */
  readonly #saved = new WeakSet<object>()
  /** When a cookie names an unknown session, express-session generates a new id. Maps that id to the cookie's id. */
  readonly #cookieIds = new BoundedMap<string, string>(MAX_COOKIE_IDS)
  /** The time at which express-session created each new session, on the clock that the map's members share. */
  readonly #createdAt = new WeakMap<object, number>()
  /**
   * The session ids that clients have recently sent back in a cookie, and the new ids that `regenerate()` has given
   * those sessions. These sessions are saved as used, so a full map evicts them last.
   */
  readonly #returned = new BoundedMap<string, true>(MAX_COOKIE_IDS)
  /** For each session with a renewal in flight: the time at which the renewed session will expire. */
  readonly #renewing = new Map<string, number>()
  /** The renewals that wait for the next batch. */
  readonly #batch = new Map<string, Operation>()
  /**
   * The session id that the current request could not find in a map without a quorum, whose other side may have it.
   * Fastify gives such a request a new session. The store remembers the old id, because a logout would otherwise destroy only
   * the new session.
   */
  readonly #missed = new AsyncLocalStorage<string>()
  /** The state of the empty session that the current request has loaded. Fastify copies that session into a new object. */
  readonly #loadedEmpty = new AsyncLocalStorage<Stored>()
  /** How long a session that only the other side of a partition has may still last. */
  #longestTtlMs: number

  /** @param map - A map, or a promise of it. @throws {HearsayError} `ERR_BAD_OPTION` */
  constructor(map: ShardedMapSource, options: SessionStoreOptions = {}) {
    super()
    const { ttlMs = DAY_MS, disableTouch = false, timeoutMs } = checkOptions(options, RULES)
    this.#source = new StoreMap(map, timeoutMs)
    this.#ttlMs = this.#longestTtlMs = ttlMs
    this.#disableTouch = disableTouch
    this.#limits = { timeoutMs, failsFast: true }
    this.#observeGenerate()
  }

  /** The open map. Every public method waits for the map before it uses this getter. */
  get #map(): OpenShardedMap<unknown> {
    return this.#source.current as OpenShardedMap<unknown>
  }

  override createSession(...args: Parameters<Store['createSession']>): Session & SessionData {
    const session = super.createSession(...args)
    const stored = this.#stored.get(args[1])
    if (stored === undefined) return session
    const { originalMaxAge } = session.cookie
    if (typeof originalMaxAge === 'number') {
      session.cookie.maxAge = Math.min(originalMaxAge, Math.ceil(stored.endsAt - this.#map.now())) // see `#load()`
      session.cookie.originalMaxAge = originalMaxAge // the assignment above has overwritten it
    }
    this.#stored.set(session, { ...stored, cookieExpiry: undefined })
    this.#storedParts.set(session.cookie, { ...stored, cookieExpiry: undefined })
    return session
  }

  /** Gets the session, or `null`. */
  get<Data = SessionData>(id: string): Promise<Data | null>
  get<Data = SessionData>(id: string, callback: SessionCallback<Data | null>): void
  get(id: string, callback?: SessionCallback<SessionData | null>): Promise<SessionData | null> | undefined {
    const onLoaded: typeof callback = (error, session) => {
      if (session && !this.#returned.has(keyOf(id))) this.#returned.set(copyString(keyOf(id)), true)
      if (session === null) this.#returned.delete(keyOf(id))
      const stored = session ? this.#stored.get(session) : undefined
      if (session === null && !this.#map.requiresQuorum) this.#missed.run(id, () => callback?.(error, session))
      else if (stored?.emptyAt !== undefined) this.#loadedEmpty.run(stored, () => callback?.(error, session))
      else callback?.(error, session)
    }
    return this.#run(() => this.#load(keyOf(id), 'client'), callback && onLoaded)
  }

  /** Saves a session. One that was loaded from the store, or contains loaded data, is not saved once it has been destroyed. */
  set(id: string, session: object): Promise<void>
  set(id: string, session: object, callback?: SessionCallback): void
  set(id: string, session: object, callback?: SessionCallback): Promise<void> | undefined {
    const response = (session as AnySession | null)?.req?.res
    if (!callback || response?.cork === undefined || response.headersSent)
      return this.#run(() => this.#save(id, session), callback)
    // express-session writes the response while the save is running, and a browser follows a redirect at once.
    response.cork()
    return this.#run(
      () => this.#save(id, session),
      (error) => {
        try {
          callback(error)
        } finally {
          if (!response.writableEnded) response.uncork?.()
        }
      },
    )
  }

  /**
   * Saves a session if the stored one has the expected generation. `@fastify/session` 11.2 and later require this
   * method. Fails with the code `ENOENT` if the session has expired, or has been destroyed or regenerated.
   */
  compareAndSet(id: string, generation: string, session: object): Promise<void>
  compareAndSet(id: string, generation: string, session: object, callback?: SessionCallback): void
  compareAndSet(
    id: string,
    generation: string,
    session: object,
    callback?: SessionCallback,
  ): Promise<void> | undefined {
    return this.#run(() => this.#save(id, session, generation), callback)
  }

  destroy(id: string): Promise<void>
  destroy(id: string, callback?: SessionCallback): void
  destroy(id: string, callback?: SessionCallback): Promise<void> | undefined {
    const cookieId = this.#cookieIds.get(id)
    const missed = this.#missed.getStore()
    this.#cookieIds.delete(id)
    return this.#run(async () => {
      // `missed` is the id of a session that this request could not find. It may belong to another client, because a
      // callback can run in another request's async context. It is therefore destroyed only if the session `id` does
      // not exist.
      const isMissed = missed !== undefined && (await this.#load(keyOf(id))) === null
      const ids = [id, cookieId ?? (isMissed ? missed : [])].flat()
      await Promise.all(ids.map((one) => this.#destroy(keyOf(one))))
    }, callback)
  }

  /**
   * Restarts a session's TTL. The TTL gets shorter only if the cookie's lifetime has been reduced since the session was
   * loaded.
   */
  override touch(id: string, session: object): Promise<void>
  override touch(id: string, session: object, callback?: SessionCallback): void
  override touch(id: string, session: object, callback?: SessionCallback): Promise<void> | undefined {
    const touch = (): Promise<unknown> | undefined => this.#touch(keyOf(id), session, session)
    const work = this.#source.current === undefined ? this.#source.use(async () => touch()) : touch()
    // If there is nothing to wait for, call back synchronously, so that express-session sends the response in one
    // piece.
    if (work !== undefined || !callback) return settle(Promise.resolve(work).then(nothing), callback)
    callback(null)
    return undefined
  }

  /** Lists all sessions, each with its `id`. */
  override all(): Promise<ListedSession[]>
  override all(callback: SessionCallback<ListedSession[]>): void
  override all(callback?: SessionCallback<ListedSession[]>): Promise<ListedSession[]> | undefined {
    return this.#run(() => this.#list(), callback)
  }

  /** Lists the ids of all sessions. It reads all of them. */
  ids(): Promise<string[]>
  ids(callback: SessionCallback<string[]>): void
  ids(callback?: SessionCallback<string[]>): Promise<string[]> | undefined {
    return this.#run(async () => (await this.#list()).map(({ id }) => id), callback)
  }

  /** Counts the sessions. It reads all of them. */
  override length(): Promise<number>
  override length(callback: SessionCallback<number>): void
  override length(callback?: SessionCallback<number>): Promise<number> | undefined {
    return this.#run(async () => (await this.#list()).length, callback)
  }

  /** Destroys all sessions. The map's other keys stay. */
  override clear(): Promise<void>
  override clear(callback?: SessionCallback): void
  override clear(callback?: SessionCallback): Promise<void> | undefined {
    const { timeoutMs } = this.#limits
    return this.#run(() => this.#map.clearClasses({ classes: CLASSES, timeoutMs }), callback)
  }

  #run<T>(operation: () => Promise<T>, callback: SessionCallback<T> | undefined): Promise<T> | undefined {
    return settle(this.#source.use(operation), callback)
  }

  /**
   * Wraps the method `generate`, which express-session assigns to the store, to learn which id each new id replaces.
   *
   * A login that streams its response sends the cookie before it saves the session. If a logout arrives in between,
   * express-session finds no session, generates a new id, and destroys only that id. The store must also destroy the id
   * in the cookie.
   */
  #observeGenerate(): void {
    let generate: (request: { sessionID?: string; session?: object }) => void
    const observed: typeof generate = (request) => {
      const cookieId = request.sessionID
      const isUnknown = !('session' in request)
      generate.call(this, request)
      if (request.session && this.#source.current) this.#createdAt.set(request.session, this.#map.holder.shards.time)
      if (cookieId && this.#returned.has(keyOf(cookieId))) this.#returned.set(keyOf(request.sessionID as string), true)
      if (cookieId && isUnknown) this.#cookieIds.set(request.sessionID as string, copyString(cookieId))
    }
    Object.defineProperty(this, 'generate', {
      get: () => observed,
      set(next: typeof generate) {
        generate = next
      },
    })
  }

  async #list(): Promise<ListedSession[]> {
    const sessions: ListedSession[] = []
    let now = this.#map.now()
    for await (const page of this.#map.scan({ classes: CLASSES, values: true, timeoutMs: this.#limits.timeoutMs })) {
      for (const entry of page) {
        const { key, value, ttlMs } = entry
        const text = this.#map.service.decode(value) as string
        const leftMs = timeLeft(ttlMs, (this.#renewing.get(key) ?? -Infinity) - now)
        if (leftMs <= 0) continue
        const id = (key.startsWith(HASHED) && parse(text)[LONG_ID]) || key
        sessions.push({ ...this.#toSession(key, text, entry, now, leftMs), id })
      }
      now = this.#map.now()
    }
    return sessions
  }

  async #load(key: string, reader?: 'client'): Promise<SessionData | null> {
    const isForClient = reader === 'client'
    const now = this.#map.now()
    const renewedUntil = this.#renewing.get(key) ?? -Infinity
    const entry = await this.#map.peek(key, this.#limits, isForClient)
    const text = entry?.value as string
    if (entry === undefined) return null
    const leftMs = timeLeft(entry.ttlMs, renewedUntil - now)
    if (leftMs <= 0) return !isForClient || (await this.#end(key, entry.version)) ? null : this.#load(key, 'client')
    const session = this.#toSession(key, text, entry, now, leftMs)
    // A session that has been read is evicted last. The first read is also recorded with a write, because the message
    // that reports a read to the other members can be lost.
    if (entry.isFirstUse && entry.label.class === 'session') this.#sendRenewal(key, RETURNED)
    return session
  }

  /** Parses a stored session, and remembers where it came from. */
  #toSession(
    key: string,
    text: string,
    entry: Pick<ScannedEntry, 'version' | 'label'>,
    now: number,
    leftMs: number,
  ): SessionData {
    const session = parse(text)
    const { cookie } = session
    if (key.startsWith(HASHED)) delete session[LONG_ID]
    let cookieExpiry = expiryOf(session)
    // Move `expires` forward if it has passed or is about to, because Fastify would refuse the session. The stored
    // `expires` can be outdated, because a renewal changes only the key's TTL.
    if (typeof cookie?.originalMaxAge === 'number' && (cookieExpiry ?? Infinity) <= Date.now() + 1000) {
      cookieExpiry = Date.now() + leftMs
      Object.assign(cookie, { expires: new Date(cookieExpiry).toISOString() })
    }
    const endsAt = now + leftMs - 1
    const { version, label } = entry
    const emptyAt = label.class === 'emptySession' ? this.#map.holder.shards.time : undefined
    const stored = { key, text, generation: label.generation, endsAt, version, emptyAt, cookieExpiry }
    this.#stored.set(session, stored)
    for (const part of Object.values(session)) if (isObject(part)) this.#storedParts.set(part, stored)
    return session as SessionData
  }

  /**
   * Removes an expired session, so that a running request cannot renew it after the client has seen it expire. Resolves
   * with false if the session has changed meanwhile.
   *
   * If a holder is slow, a renewal that was sent before the expiry may still be in flight. The removal then waits, so
   * that the renewal wins.
   */
  async #end(key: string, version: number): Promise<boolean> {
    const unchanged = { condition: version, ttlMs: Infinity }
    const startedAt = this.#map.now()
    try {
      await this.#map.change(key, { ...unchanged, type: OPERATIONS.renew, argument: 0 }, this.#limits)
      if (this.#map.now() - startedAt > SLOW_MS) await this.#map.sleep(RETRY_MS)
      return await this.#map.change(key, { ...unchanged, type: OPERATIONS.drop }, this.#limits)
    } catch {
      return true // the key also expires by itself
    }
  }

  /** @param expected - The generation that the stored session must have. */
  async #save(id: string, session: AnySession, expected?: string): Promise<void> {
    const key = keyOf(id)
    const isFirstSave = !this.#saved.has(session)
    this.#saved.add(session)
    const missed = this.#missed.getStore()
    // The request's cookie names a session that could not be found, and the response will replace that cookie. Destroy
    // the old session, because the request may be a logout through `regenerate()`.
    if (missed !== undefined && missed !== id && hasCookieOf(session, missed)) await this.#destroy(keyOf(missed))
    const ifGeneration = generationFor(id, expected)
    const isEnded = expected !== undefined && (expiryOf(session) ?? Infinity) <= Date.now()
    const lifeMs = isEnded ? 0 : this.#lifetimeOf(session)
    const text = sessionText(key, id, session)
    // With `resave` in express-session or `rolling` in Fastify, every request saves its session, even if only `expires`
    // has changed. Such a save is turned into a renewal of the TTL.
    const isRegenerated = expected !== undefined && expected !== (session[METADATA]?.generation ?? id)
    const mayRenew = lifeMs >= 1 && !this.#disableTouch && this.#stored.get(session)?.text !== '' && !isRegenerated
    const isUnmodified = mayRenew && typeof session.isModified === 'function' && !session.isModified()
    const current = isUnmodified ? await this.#load(key) : mayRenew && 'req' in session ? session : null
    const stored = current && this.#storedFor(key, current)
    if (current && stored) {
      const ttlMs = this.#ttlOf(session, lifeMs)
      const difference = differenceOf(stored.text, text, id)
      if (difference === 'none' && !this.#isShortened(stored.endsAt, ttlMs))
        return this.#renew(key, current, lifeMs, ttlMs)
      // If this request has only read the session, other data comes from a concurrent request, whose save has also
      // renewed the session. Writing the session would undo that request's change.
      const isLoaded = expected !== undefined || isFromCookie(session, id)
      if (difference === 'data' && isLoaded && isUnmodified && isFirstSave) return
    }
    const isSaved = await (lifeMs < 1
      ? this.#destroy(key, ifGeneration)
      : this.#write(id, session, text, lifeMs, ifGeneration))
    if (!isSaved && expected !== undefined)
      throw Object.assign(new Error('the session has expired, or has been destroyed or regenerated'), {
        code: 'ENOENT',
      })
  }

  async #write(id: string, session: AnySession, text: string, lifeMs: number, expected?: number): Promise<boolean> {
    const key = keyOf(id)
    const now = this.#map.now()
    const isFrameworks = 'req' in session || session.isModified !== undefined
    const stored = isFrameworks ? this.#storedFor(key, session) : this.#originOf(session, key)
    const { endsAt = -Infinity } = stored ?? {}
    // The request has created this session, and does not know which generation the owner has given it.
    const generation = generationFor(id, session[METADATA]?.generation)
    const isGuess = (stored?.generation ?? expected ?? generation) === undefined && Boolean(stored?.text)
    const known = isGuess ? 0 : stored?.generation
    const saving = { key, text: '', generation: generation ?? known, endsAt }
    const ttlMs = this.#ttlOf(session, lifeMs)
    // A new session overwrites a tombstone, because the caller may reuse the id of a destroyed session. For a request,
    // that is safe only until the cookie is sent. After that, the tombstone may come from this client's logout.
    const mayHaveCookie = 'req' in session ? session.req?.res?.headersSent === true : isFrameworks
    const ifNew = mayHaveCookie ? 'notDestroyed' : 'always'
    const condition = CONDITIONS[endsAt > -Infinity || isFromCookie(session, id) ? 'present' : ifNew]
    const ids = [id, ...cookiesOf(session).map((value) => value.split('.', 1)[0] as string)]
    const isUsed = isMark(session) || ids.some((one) => this.#returned.has(keyOf(one)))
    const argument = this.#map.encode(text)
    // A full map evicts an empty session first, even while its login is running.
    const origin = stored ?? this.#loadedEmpty.getStore()
    const emptyAt = origin?.key === key ? origin.emptyAt : undefined
    const createdAt = condition === CONDITIONS.notDestroyed ? this.#createdAt.get(session) : undefined
    const operation = {
      type: OPERATIONS.set,
      class: classOf(session),
      condition,
      ttlMs,
      argument,
      generation,
      ifGeneration: expected ?? known,
      isUsed,
      liveAt: emptyAt ?? createdAt,
    }
    this.#stored.set(session, saving)
    const isSaved = await this.#map.change(key, operation, this.#limits)
    if (!isSaved && isGuess) {
      const found = await this.#load(key).then((loaded) => loaded && this.#stored.get(loaded))
      if (!found || found.text !== stored?.text || this.#stored.get(session) !== saving) return false
      this.#stored.set(session, { ...stored, generation: found.generation })
      return this.#write(id, session, text, lifeMs)
    }
    if (isSaved && isFrameworks && this.#stored.get(session) === saving)
      this.#stored.set(session, { ...saving, text, endsAt: now + ttlMs - GRACE_MS - 1 })
    return isSaved
  }

  /**
   * Renews or shortens a session's TTL, or destroys the session if its lifetime is over. Returns undefined if the
   * caller has nothing to wait for.
   * @param loaded - The object that the store has returned for the session.
   */
  #touch(key: string, session: AnySession, loaded: object): Promise<unknown> | undefined {
    const lifeMs = this.#lifetimeOf(session)
    if (lifeMs < 1) return this.#destroy(key)
    if (this.#disableTouch) return undefined
    const { endsAt = -Infinity } = this.#storedFor(key, loaded) ?? {}
    if (endsAt === -Infinity) return this.#load(key).then((found) => found && this.#touch(key, session, found))
    const ttlMs = this.#ttlOf(session, lifeMs)
    if (this.#isShortened(endsAt, ttlMs))
      return this.#map.change(key, { type: OPERATIONS.expire, condition: CONDITIONS.always, ttlMs }, this.#limits)
    this.#renew(key, loaded, lifeMs, ttlMs)
    return undefined
  }

  /** Returns whether a new TTL makes a session end before `endsAt`. */
  #isShortened(endsAt: number, ttlMs: number): boolean {
    return endsAt - this.#map.now() >= ttlMs - GRACE_MS + DRIFT_MS
  }

  /**
   * Renews a session's TTL, unless enough of it is left. If the session will last for `lifeMs` anyway, the renewal
   * waits for the next batch. Losing that batch in a crash cannot end the session early.
   */
  #renew(key: string, loaded: object, lifeMs: number, ttlMs: number): void {
    const { endsAt = -Infinity, version } = this.#storedFor(key, loaded) ?? {}
    const now = this.#map.now()
    const minTtlMs = (lifeMs + GRACE_MS + ttlMs) / 2
    if (Math.max(endsAt, this.#renewing.get(key) ?? -Infinity) + GRACE_MS - now >= minTtlMs) return
    const renewal = { type: OPERATIONS.renew, condition: CONDITIONS.always, ttlMs, argument: minTtlMs }
    if (version === undefined || endsAt - now < lifeMs + BATCH_MS) return this.#sendRenewal(key, renewal, version)
    if (this.#batch.size === 0) void this.#map.sleep(BATCH_MS).then(() => this.#sendBatch())
    // The renewal is conditional on the version, so that it cannot undo a later save that shortens the session.
    this.#batch.set(key, { ...renewal, condition: version, ttlMs: ttlMs - BATCH_MS })
  }

  #sendBatch(): void {
    if (!this.#map.isClosed) for (const [key, renewal] of this.#batch) this.#sendRenewal(key, renewal)
    this.#batch.clear()
  }

  /** @param version - The session's version. A repeated renewal needs it, so that it cannot undo a save in between. */
  #sendRenewal(key: string, renewal: Operation, version?: number): void {
    const endsAt = this.#map.now() + renewal.ttlMs - GRACE_MS
    // A conditional renewal can undo no later save, so that save need not wait for it.
    const limits = { timeoutMs: MAX_TIMEOUT_MS, isUnordered: renewal.condition !== CONDITIONS.always }
    const send = (ttlMs: number, condition = renewal.condition): Promise<unknown> =>
      this.#map.change(key, { ...renewal, ttlMs, condition }, limits).catch(async (error: HearsayError) => {
        if (error.code !== 'ERR_FILE') throw error
        await this.#map.sleep(DISK_RETRY_MS)
        const leftMs = Math.ceil(endsAt - this.#map.now())
        return (
          this.#renewing.get(key) === endsAt && leftMs > 0 && version !== undefined && send(leftMs + GRACE_MS, version)
        )
      })
    if (renewal.condition === CONDITIONS.always) this.#renewing.set(key, endsAt)
    send(renewal.ttlMs)
      .catch((error: unknown) => this.#map.warn('ERR_TIMEOUT', `a session was not renewed: ${errorMessage(error)}`))
      .finally(() => this.#renewing.get(key) === endsAt && this.#renewing.delete(key))
  }

  #destroy(key: string, ifGeneration?: number): Promise<boolean> {
    const ttlMs = this.#map.requiresQuorum ? GRACE_MS : this.#longestTtlMs
    const operation = { type: OPERATIONS.destroy, condition: CONDITIONS.always, ttlMs, ifGeneration }
    return this.#map.change(key, operation, this.#limits)
  }

  /** Returns the stored state from which an object of the application was loaded, as a whole or in part. */
  #originOf(session: object, key?: string): Stored | undefined {
    const states = [this.#stored.get(session), ...Object.values(session).map((part) => this.#storedParts.get(part))]
    return states.find((stored) => stored && stored.endsAt > -Infinity && stored.key === (key ?? stored.key))
  }

  #storedFor(key: string, session: object): Stored | undefined {
    const stored = this.#stored.get(session)
    return stored?.key === key ? stored : undefined
  }

  /**
   * Returns how long a session should last from now, in milliseconds. With express-session, `maxAge` is preferred,
   * because a renewal does not update the stored `expires`. With Fastify, `expires` is used, because Fastify sets it
   * for each request. So it is for an object that the application has made by itself.
   */
  #lifetimeOf(session: AnySession): number {
    const { cookie } = session
    const maxAge = typeof cookie?.originalMaxAge === 'number' ? cookie.originalMaxAge : undefined // it can be `false`
    const expiry = expiryOf(session)
    if (expiry === undefined) return maxAge ?? this.#ttlMs
    const leftMs = expiry - Date.now()
    if (leftMs < 0 && expiry < (this.#stored.get(session)?.cookieExpiry ?? -Infinity)) return 0 // the application has ended it
    const mayBeOutdated = 'req' in session || (session.isModified === undefined && this.#originOf(session))
    return maxAge !== undefined && mayBeOutdated ? maxAge : leftMs
  }

  #ttlOf(session: AnySession, lifeMs: number): number {
    const isFixed =
      this.#disableTouch || (typeof session.cookie?.originalMaxAge !== 'number' && expiryOf(session) !== undefined)
    const slackMs = isFixed ? 0 : SLACK * lifeMs
    const ttlMs = Math.min(Math.ceil(lifeMs + slackMs + GRACE_MS), MAX_TTL_MS)
    if (ttlMs > this.#longestTtlMs) this.#longestTtlMs = ttlMs
    return ttlMs
  }
}

/** Returns how long a session has left. In its last {@link GRACE_MS}, only a renewal that is under way keeps it alive. */
function timeLeft(ttlMs: number, renewedMs: number): number {
  return ttlMs > GRACE_MS ? ttlMs - GRACE_MS : renewedMs
}

function parse(text: string): AnySession {
  return JSON.parse(text) as AnySession
}

/**
 * Compares two versions of a session, as they are stored in the map. Returns the first part that differs. The times
 * that the frameworks update for each request do not count as a difference.
 */
function differenceOf(before: string, after: string, id: string): 'generation' | 'data' | 'cookie' | 'none' {
  if (before === after) return 'none'
  const { cookie: oldCookie, [METADATA]: oldMetadata, ...oldData } = parse(before)
  const { cookie, [METADATA]: metadata, ...data } = parse(after)
  if ((oldMetadata?.generation ?? id) !== (metadata?.generation ?? id)) return 'generation'
  if (JSON.stringify(oldData) !== JSON.stringify(data)) return 'data'
  const isSameMaxAge = Math.abs((oldCookie?.originalMaxAge ?? 0) - (cookie?.originalMaxAge ?? 0)) <= DRIFT_MS
  return isSameMaxAge && attributesOf(oldCookie) === attributesOf(cookie) ? 'none' : 'cookie'
}

/** Returns a cookie's attributes as JSON. `expires` is one of them only if it is not computed from `maxAge`. */
function attributesOf(cookie: { readonly expires?: unknown; readonly originalMaxAge?: unknown } | undefined): string {
  const expires = typeof cookie?.originalMaxAge === 'number' ? undefined : cookie?.expires
  return JSON.stringify({ ...cookie, expires, originalExpires: undefined, originalMaxAge: undefined })
}

/**
 * Returns whether the request's cookies contain a session's id, which shows that the session is not new.
 * `@fastify/session` 11.1 copies a loaded session into a new object, so the store cannot recognize the object.
 */
function isFromCookie(session: AnySession, id: string): boolean {
  return cookiesOf(session).some((value) => value.includes(`${id}.`))
}

/** Like {@link isFromCookie}, but also works with `@fastify/session` 11.2, whose cookie has the id in base64. */
function hasCookieOf(session: AnySession, id: string): boolean {
  const encoded = cookiesOf(session).map((value) => Buffer.from(value.split('.')[1] ?? '', 'base64url').toString())
  return isFromCookie(session, id) || encoded.some((text) => text.includes(JSON.stringify(id)))
}

function cookiesOf(session: AnySession): string[] {
  if (session.isModified === undefined) return []
  const field = Object.getOwnPropertySymbols(session).find(({ description }) => description === 'request')
  const { cookies } = (field && (Reflect.get(session, field) as { cookies?: Record<string, string> | null })) ?? {}
  return Object.values(cookies ?? {})
}

/** Returns the map key for a session id. An application that calls the store directly may pass a number as the id. */
function keyOf(id: string | number): string {
  return fitKey(String(id))
}

/**
 * Returns whether an entry only marks its id, as express-openid-connect's entry for a provider's logout does. No flood of
 * guests may evict it before it is read. A framework's session has `originalMaxAge`, even if it is empty.
 */
function isMark(session: AnySession): boolean {
  return isObject(session.cookie) && !('originalMaxAge' in session.cookie) && Object.keys(session).length === 1
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null
}

function nothing(): void {}

function expiryOf({ cookie }: AnySession): number | undefined {
  return cookie?.expires ? new Date(cookie.expires).getTime() : undefined
}

/**
 * Passes the outcome to the callback, or else returns it. An exception in the callback is the application's own, and must
 * not look like a failure of the store. express-session ignores the promise, so a rejection also causes a warning.
 */
function settle<T>(work: Promise<T>, callback: SessionCallback<T> | undefined): Promise<T> | undefined {
  work.then(
    (result) => callback && nextTick(() => callback(null, result)),
    (error: Error) => (callback ? nextTick(() => callback(error)) : process.emitWarning(error)),
  )
  return callback ? undefined : work
}
