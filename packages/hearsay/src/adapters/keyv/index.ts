/** hearsay/keyv: a storage adapter for Keyv 5, and so for cache-manager and NestJS, without Redis. */
import { badOption, checkOptions, errorMessage, HearsayError } from 'hearsay-common'
import {
  type CallOptions,
  CONDITIONS,
  fitKey,
  fitPrefix,
  forEachKey,
  HASHED,
  MAX_TIMEOUT_MS,
  MAX_TTL_MS,
  OPERATIONS,
  type OpenShardedMap,
  type ShardedMapSource,
  STORE_TIMEOUT,
  StoreMap,
} from '../../features/sharded-map/index.ts'

/** Options for {@link KeyvStore}. */
export interface KeyvStoreOptions {
  /**
   * Whether a full map makes room by evicting entries: first those that nobody has read, and then the least recently
   * used. With `false`, a full map refuses the write instead. Use `false` for entries that must not disappear, such as
   * revoked tokens. Default: `true`.
   */
  readonly evict?: boolean | undefined
  /** How long an operation may take, in milliseconds. Default: 30,000. */
  readonly timeoutMs?: number | undefined
}

const DEFAULT_TIMEOUT_MS = 30_000
const SHARED = 'several Keyv namespaces share one KeyvStore, so clear() is refused: give each Keyv its own'
const DELETE = { type: OPERATIONS.delete, condition: CONDITIONS.always, ttlMs: Infinity }

/**
 * Keeps Keyv's entries in a sharded map, under `NAMESPACE::KEY`. Give each `Keyv` its own adapter. They may share a
 * map. Keyv does not throw, so a failed write also causes a warning on the node.
 *
 * @example
 * import { Keyv } from 'keyv'
 * const node = await createNode({ plugins: [shardedMap()] })
 * const keyv = new Keyv(new KeyvStore(node.shardedMap('keyv')), { namespace: 'users' })
 * await keyv.set('asha', { plan: 'team' }, 60_000)
 */
export class KeyvStore {
  /** Keyv offers `iterator()` only for the dialects that it knows. */
  readonly opts: { readonly dialect: string; readonly url: string } = { dialect: 'redis', url: 'hearsay' }
  readonly #map: StoreMap
  readonly #evicts: boolean
  readonly #limits: CallOptions
  readonly #errorListeners: ((error: unknown) => void)[] = []
  #namespace: string | undefined
  #prefix = '::'
  /**
   * The number of listeners when the namespace was last set. Each new `Keyv` adds a listener and then sets the
   * namespace, so a higher number shows that a second `Keyv` is using this adapter.
   */
  #listenersAtNamespace = 0
  #isShared = false

  /** @param map - A map, or a promise of it. @throws {HearsayError} `ERR_BAD_OPTION` */
  constructor(map: ShardedMapSource, options: KeyvStoreOptions = {}) {
    const { evict = true, timeoutMs } = checkOptions(options, { evict: 'boolean', timeoutMs: STORE_TIMEOUT })
    this.#map = new StoreMap(map, evict ? 'Keyv store that evicts' : 'Keyv store that keeps its keys', timeoutMs)
    this.#evicts = evict
    this.#limits = { timeoutMs, failsFast: true }
  }

  /** Set by Keyv. */
  get namespace(): string | undefined {
    return this.#namespace
  }

  set namespace(namespace: string | undefined) {
    const listeners = this.#errorListeners.length
    const isOtherKeyv = this.#listenersAtNamespace > 0 && listeners > this.#listenersAtNamespace
    this.#isShared ||= isOtherKeyv && namespace !== this.#namespace
    this.#listenersAtNamespace = listeners
    this.#namespace = namespace
    // If several `Keyv` instances share this adapter, its prefix stays the same, and only Keyv's own key prefix
    // separates their keys. Otherwise the prefix is the namespace, escaped so that no adapter's prefix starts with
    // another adapter's prefix.
    if (this.#isShared) this.#map.use(async (map) => map.warn('ERR_BAD_OPTION', SHARED)).catch(() => {})
    else this.#prefix = `${fitPrefix(encodeURIComponent(namespace ?? ''))}::`
  }

  /** Keyv listens for `error`, because it would otherwise report a failed read as a miss, and say nothing. */
  on(event: string, listener: (error: unknown) => void): this {
    if (event === 'error') this.#errorListeners.push(listener)
    return this
  }

  async get<Value>(key: string): Promise<Value | undefined> {
    return (await this.#read(fitKey(key), true))?.[1] as Value | undefined
  }

  /** @param ttlMs - Default: no expiry. */
  async set(key: string, value: unknown, ttlMs: number = Number.POSITIVE_INFINITY): Promise<void> {
    await (ttlMs < 0 ? this.delete(key) : this.#map.use((map) => this.#write(map, key, value, ttlMs)))
  }

  async #write(map: OpenShardedMap<unknown>, key: string, value: unknown, ttlMs: number): Promise<void> {
    const fitted = fitKey(key)
    const name = this.#prefix + fitted
    try {
      const withKey = (): unknown => (typeof value === 'string' ? JSON.stringify([key, value]) : [key, value])
      const operation = {
        type: this.#evicts ? OPERATIONS.cache : OPERATIONS.set,
        condition: CONDITIONS.always,
        ttlMs: ttlMs > 0 && ttlMs <= MAX_TTL_MS ? Math.ceil(ttlMs) : Infinity,
        argument: map.encode(fitted === key ? value : withKey()),
      }
      await map.change(name, operation, this.#limits)
    } catch (error) {
      const code = error instanceof HearsayError ? error.code : 'ERR_BAD_OPTION'
      map.warn(code, `a write of Keyv has failed: ${errorMessage(error)}`)
      // After a failed write, a cache deletes the key, because a miss is better than a stale value. The deletion
      // continues after the caller's timeout.
      const deleting = this.#evicts && map.change(name, DELETE, { timeoutMs: MAX_TIMEOUT_MS }).catch(() => {})
      if (deleting !== false && code !== 'ERR_TIMEOUT' && code !== 'ERR_EMPTY_RING')
        await map.waitAtMost(this.#limits.timeoutMs ?? DEFAULT_TIMEOUT_MS, deleting)
      throw error
    }
  }

  delete(key: string): Promise<boolean> {
    return this.#map.use((map) => map.change(this.#prefix + fitKey(key), DELETE, this.#limits))
  }

  /** Deletes the keys of this adapter's namespace. @throws {HearsayError} `ERR_BAD_OPTION` if it has several. */
  clear(): Promise<void> {
    return this.#map.use(async (map) => {
      const remove = (key: string): unknown => key.startsWith(this.#prefix) && map.change(key, DELETE, this.#limits)
      if (!this.#isShared)
        return forEachKey(map, this.#limits.timeoutMs, remove).then(() => map.holder.problems.assertComplete())
      map.warn('ERR_BAD_OPTION', SHARED)
      throw badOption(SHARED)
    })
  }

  /** Lists the keys and values of this adapter's namespace. */
  async *iterator<Value>(): AsyncGenerator<[string, Awaited<Value>], void> {
    const map = await this.#map.use(async (open) => open)
    map.assertReachable()
    for await (const key of map.keys({ timeoutMs: this.#limits.timeoutMs })) {
      const entry = key.startsWith(this.#prefix) ? await this.#read(key.slice(this.#prefix.length), false) : undefined
      if (entry !== undefined) yield entry as [string, Awaited<Value>]
    }
  }

  /** Reads an entry with its original key. If the key had to be hashed, the original is stored with the value. */
  async #read(fitted: string, isUse: boolean): Promise<[key: string, value: unknown] | undefined> {
    try {
      const entry = await this.#map.use((map) => map.peek(this.#prefix + fitted, this.#limits, isUse))
      if (entry === undefined || !fitted.startsWith(HASHED)) return entry && [fitted, entry.value]
      return (typeof entry.value === 'string' ? JSON.parse(entry.value) : entry.value) as [string, unknown]
    } catch (error) {
      for (const listener of this.#errorListeners) listener(error)
      throw error
    }
  }
}
