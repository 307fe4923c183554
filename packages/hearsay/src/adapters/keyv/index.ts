/** hearsay/keyv: a storage adapter for Keyv 4, 5 and 6, and so for cache-manager and NestJS, without Redis. */
import { badOption, checkOptions } from 'hearsay-common'
import {
  type CallOptions,
  fitKey,
  type EntryClass,
  HASHED,
  type OpenShardedMap,
  type ScannedEntry,
  type ShardedMapSource,
  STORE_TIMEOUT,
  StoreMap,
} from '../../features/sharded-map/index.ts'
import { DELETE, expires, writeEntry } from '../key-value/write-entry.ts'
import { KEYV_SEPARATOR, keyvPrefix, keyvValue } from './stored-form.ts'

/** Options for {@link KeyvStore}. */
export interface KeyvStoreOptions {
  /**
   * Whether the entries are a cache, which the map may drop. A full map then evicts them, first those that nobody has read,
   * and then the least recently used. A write that fails deletes the key's old value. Default: `false`, so a full map
   * refuses writes, as Redis does by default, and only a failed write with a TTL deletes the old value.
   */
  readonly evict?: boolean | undefined
  /** How long an operation may take, in milliseconds. Default: 30,000. */
  readonly timeoutMs?: number | undefined
}

/** The keys of a rate limiter without a prefix can look like Keyv's, as the address `::1` does. Their class differs. */
const CLASSES: readonly EntryClass[] = ['own', 'cache']
const SHARED = 'several Keyv namespaces share one KeyvStore, which cannot tell their keys apart: give each Keyv its own'

/**
 * Keeps Keyv's entries in a sharded map, under `NAMESPACE::KEY`. Give each `Keyv` its own adapter. They may share a
 * map. Keyv 5 does not throw by default, so a failed write also causes a warning on the node.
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
  #prefix: string = KEYV_SEPARATOR
  /**
   * The number of listeners when the namespace was last set. Each new `Keyv` adds a listener and then sets the
   * namespace, so a higher number shows that a second `Keyv` is using this adapter.
   */
  #listenersAtNamespace = 0
  #isShared = false
  /** The namespaces that this adapter has had. */
  readonly #namespaces = new Set<string | undefined>()
  #isKeyv6 = false

  /** @param map - A map, or a promise of it. @throws {HearsayError} `ERR_BAD_OPTION` */
  constructor(map: ShardedMapSource, options: KeyvStoreOptions = {}) {
    const { evict = false, timeoutMs } = checkOptions(options, { evict: 'boolean', timeoutMs: STORE_TIMEOUT })
    this.#map = new StoreMap(map, timeoutMs)
    this.#evicts = evict
    this.#limits = { timeoutMs, failsFast: true }
  }

  /**
   * @internal Only Keyv 6 reads this property, which tells the adapter whose conventions to follow. Because it is
   *   undefined, Keyv 6 passes relative TTLs, as the other versions do.
   */
  get capabilities(): undefined {
    this.#isKeyv6 = true
    return undefined
  }

  /** Set by Keyv. Keyv 6 sets it only if the adapter has `has()`, `hasMany()`, `setMany()` and `deleteMany()`. */
  get namespace(): string | undefined {
    return this.#namespace
  }

  set namespace(namespace: string | undefined) {
    const listeners = this.#errorListeners.length
    const isOtherKeyv = this.#listenersAtNamespace > 0 && listeners > this.#listenersAtNamespace
    this.#isShared ||= isOtherKeyv && namespace !== this.#namespace
    this.#listenersAtNamespace = listeners
    this.#namespace = namespace
    this.#namespaces.add(namespace)
    // If several `Keyv` instances share this adapter, its prefix stays the same, and only Keyv's own key prefix
    // separates their keys. Otherwise the prefix is the namespace, escaped so that no adapter's prefix starts with
    // another adapter's prefix.
    if (this.#isShared) this.#map.use(async (map) => map.warn('ERR_BAD_OPTION', SHARED)).catch(() => {})
    else this.#prefix = keyvPrefix(namespace ?? '')
  }

  /** Keyv listens for `error`. Before version 6, it would otherwise report a failed read as a miss, and say nothing. */
  on(event: string, listener: (error: unknown) => void): this {
    if (event === 'error') this.#errorListeners.push(listener)
    return this
  }

  async get<Value>(key: string): Promise<Value | undefined> {
    const fitted = this.#fit(key)
    try {
      const entry = await this.#map.use((map) => map.peek(this.#prefix + fitted, this.#limits, true))
      const isOwn = entry !== undefined && CLASSES.includes(entry.label.class)
      return isOwn ? (unwrap(fitted, entry.value)[1] as Value) : undefined
    } catch (error) {
      if (!this.#isKeyv6) for (const listener of this.#errorListeners) listener(error)
      throw error
    }
  }

  /** @internal Before version 6, Keyv expects a read that fails to count as a miss here. */
  getMany<Value>(keys: readonly string[]): Promise<(Value | undefined)[]> {
    return Promise.all(
      keys.map((key) => this.get<Value>(key)).map((read) => (this.#isKeyv6 ? read : read.catch(() => undefined))),
    )
  }

  /** @internal */
  async has(key: string): Promise<boolean> {
    return (await this.get(key)) !== undefined
  }

  /** @internal */
  hasMany(keys: readonly string[]): Promise<boolean[]> {
    return Promise.all(keys.map((key) => this.has(key)))
  }

  /** @param ttlMs - Default: no expiry. */
  async set(key: string, value: unknown, ttlMs: number = Number.POSITIVE_INFINITY): Promise<void> {
    await (ttlMs < 0 ? this.delete(key) : this.#map.use((map) => this.#write(map, key, value, ttlMs)))
  }

  /**
   * @internal Writes each entry by itself, so if one write fails, the others can still succeed. Keyv hands the booleans to
   *   its caller, although the adapter's type in Keyv 5 has no result.
   */
  setMany(entries: readonly { key: string; value: unknown; ttl?: number | undefined }[]): Promise<never> {
    return Promise.all(entries.map(({ key, value, ttl }) => this.set(key, value, ttl).then(() => true))) as never
  }

  #write(map: OpenShardedMap<unknown>, given: string | number, value: unknown, ttlMs: number): Promise<void> {
    const key = String(given)
    const write = {
      library: 'Keyv',
      name: this.#prefix + this.#fit(key),
      value: () => keyvValue(key, value),
      ttlMs,
      class: this.#evicts ? 'cache' : 'own',
      deletesOnFailure: this.#evicts || expires(ttlMs), // Keyv and cache-manager resolve even then
    } as const
    return writeEntry(map, write, this.#limits)
  }

  async delete(key: string): Promise<boolean> {
    const name = this.#prefix + this.#fit(key)
    return this.#map.use((map) => map.change(name, DELETE, this.#limits))
  }

  /** @internal Resolves with whether all keys existed. For Keyv 6, it resolves with whether each key existed. */
  async deleteMany(keys: readonly string[]): Promise<boolean> {
    const existed = await Promise.all(keys.map((key) => this.delete(key)))
    return this.#isKeyv6 ? (existed as never) : existed.every(Boolean)
  }

  /** Deletes the keys of this adapter's namespace. @throws {HearsayError} `ERR_BAD_OPTION` if it has several. */
  clear(): Promise<void> {
    return this.#map.use(async (map) => {
      if (this.#isShared) {
        map.warn('ERR_BAD_OPTION', SHARED)
        throw badOption(SHARED)
      }
      await map.clearClasses({ prefix: this.#prefix, classes: CLASSES, timeoutMs: this.#limits.timeoutMs })
    })
  }

  /**
   * Lists the keys and values of this adapter's namespace. Before version 6, each `Keyv` reads this property once, which
   * tells them apart if they share the adapter. Keyv then filters by the latest namespace, so only that one can list.
   * @throws {HearsayError} `ERR_BAD_OPTION` for the others.
   */
  get iterator(): <Value>() => AsyncGenerator<[string, Awaited<Value>], void> {
    const namespace = this.#namespace
    return () => this.#list(namespace)
  }

  async *#list<Value>(namespace: string | undefined): AsyncGenerator<[string, Awaited<Value>], void> {
    if (this.#isShared && (this.#isKeyv6 || namespace !== this.#namespace)) throw badOption(SHARED)
    const map = await this.#map.use(async (open) => open)
    const start = this.#prefix.length
    for await (const page of this.#scan(map)) {
      for (const { key, value } of page) {
        const entry = unwrap(key.slice(start), map.service.decode(value))
        if (!this.#isShared || entry[0].startsWith(`${namespace}:`)) yield entry as [string, Awaited<Value>]
      }
    }
  }

  #scan(map: OpenShardedMap<unknown>): AsyncIterable<ScannedEntry[]> {
    return map.scan({ prefix: this.#prefix, classes: CLASSES, values: true, timeoutMs: this.#limits.timeoutMs })
  }

  /** @throws {HearsayError} `ERR_BAD_OPTION` if the key could belong to any of several namespaces. */
  #fit(given: string | number): string {
    const key = String(given)
    if (this.#isShared && ![...this.#namespaces].some((name) => key.startsWith(`${name}:`))) throw badOption(SHARED)
    return fitKey(key)
  }
}

/** Returns Keyv's key and value. If the key had to be hashed, the original is stored with the value. */
function unwrap(fitted: string, value: unknown): [key: string, value: unknown] {
  if (!fitted.startsWith(HASHED)) return [fitted, value]
  return (typeof value === 'string' ? JSON.parse(value) : value) as [string, unknown]
}
