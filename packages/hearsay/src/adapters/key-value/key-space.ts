import { HearsayError } from 'hearsay-common'
import {
  type CallOptions,
  CONDITIONS,
  COUNTS,
  forEachEntry,
  headOf,
  KINDS,
  kindOf,
  LONG_KEY_MARK,
  MAX_TTL_MS,
  OPERATIONS,
  type OpenShardedMap,
  type ShardedMapSource,
  spaceKey,
  spaceValue,
  StoreMap,
} from '../../features/sharded-map/index.ts'
import { DEFAULT_TIMEOUT_MS, DELETE, writeEntry } from './write-entry.ts'

/** Options for a {@link KeySpace}. */
export interface KeySpaceOptions {
  /** The host library, for warnings. */
  readonly library: string
  readonly prefix: string
  readonly timeoutMs: number | undefined
  /** Whether a full map may evict the values. */
  readonly evicts: boolean
  /** Whether a key may hold a session. Its deletion then leaves a tombstone. */
  mayBeSession(key: string): boolean
  /** Whether the value of such a key is a session, which must not replace the tombstone. */
  isSession(key: string, value: unknown): boolean
  /** The `KINDS` of its keys. Others with the prefix belong to another user of the map, and are neither listed nor cleared. */
  readonly kinds?: number | undefined
}

/**
 * The keys of a sharded map that have one prefix, with the semantics of Redis's strings. A key of the map is the prefix
 * and the key, as in Redis, so keys that are imported from Redis are found.
 *
 * Host libraries renew a session by reading it and writing it back. With Redis, that undoes a logout in between. Here,
 * the write is ignored.
 */
export class KeySpace {
  readonly #map: StoreMap
  readonly #options: KeySpaceOptions
  readonly #limits: CallOptions

  /** @throws {HearsayError} `ERR_BAD_OPTION` */
  constructor(map: ShardedMapSource, options: KeySpaceOptions) {
    const { timeoutMs, evicts } = options
    this.#map = new StoreMap(map, timeoutMs, ({ holder }) => evicts && holder.claim('cache'))
    this.#options = options
    this.#limits = { timeoutMs, failsFast: true }
  }

  /** Resolves with a key's value or count, or with undefined. */
  get(key: string): Promise<unknown> {
    const name = this.#nameOf(key)
    return this.#map.use(async (map) => unwrap(name, (await map.peek(name, this.#limits, this.#options.evicts))?.value))
  }

  /** @param ttlMs - The key expires only if this is above 0. */
  set(key: string, value: unknown, ttlMs: number): Promise<void> {
    const options = this.#options
    const { library, evicts } = options
    const name = this.#nameOf(key)
    const isSession = options.mayBeSession(key) && options.isSession(key, value)
    const condition = isSession ? CONDITIONS.notDestroyed : CONDITIONS.always
    const wrap = (): unknown => spaceValue(name, options.prefix + key, value)
    return this.#map.use((map) =>
      writeEntry(map, { library, name, value: wrap, ttlMs, evicts, condition }, this.#limits),
    )
  }

  async delete(key: string): Promise<void> {
    await this.#map.use((map) => this.#delete(map, this.#nameOf(key), key))
  }

  /** Deletes a key, and resolves with its value. Of several concurrent calls, only one gets the value. */
  take(key: string): Promise<unknown> {
    const name = this.#nameOf(key)
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = this.#options
    return this.#map.use(async (map) => {
      const deadline = map.now() + timeoutMs
      do {
        const entry = await map.peek(name, this.#limits, false)
        if (entry === undefined || (await this.#delete(map, name, key, entry.version)))
          return unwrap(name, entry?.value)
      } while (map.now() < deadline)
      throw new HearsayError('ERR_TIMEOUT', `a key of ${map.service.subject} has kept changing for ${timeoutMs} ms`)
    })
  }

  /** Adds 1 to a rate limiter's count on the key's owner, and resolves with the sum. `windowMs` applies to a new count. */
  async count(key: string, windowMs: number): Promise<number> {
    const ttlMs = Math.min(Math.ceil(windowMs), MAX_TTL_MS)
    const operation = { type: OPERATIONS.count, condition: COUNTS.add, ttlMs, argument: 1 }
    const limits = { silenceMs: undefined, writeMs: this.#options.timeoutMs }
    const sum = await this.#map.use((map) => map.count(this.#nameOf(key), operation, limits))
    return (sum as { readonly value: number }).value
  }

  /** Lists the keys that start with `start`. A count is left out if its key was hashed. */
  async keys(start: string): Promise<string[]> {
    const keys: string[] = []
    await this.#forEach(start, (_map, _name, key) => key !== undefined && keys.push(key))
    return keys
  }

  /** Deletes the keys that start with `start`. */
  async clear(start: string): Promise<void> {
    await this.#forEach(start, (map, name, key) => this.#delete(map, name, key))
    const { prefix, timeoutMs, kinds = KINDS.all } = this.#options
    await this.#map.use((map) => map.finishClear(kinds, { prefix: prefix + start, timeoutMs }))
  }

  #nameOf(key: string): string {
    return spaceKey(this.#options.prefix + key)
  }

  #delete(map: OpenShardedMap<unknown>, name: string, key: string | undefined, version?: number): Promise<boolean> {
    if (key === undefined || !this.#options.mayBeSession(key))
      return map.change(name, { ...DELETE, condition: version ?? CONDITIONS.always }, this.#limits)
    // Tombstones are limited in number, so an absent key gets one only if another side of a partition may have the key.
    const condition = version ?? (map.mayLackKeys ? CONDITIONS.always : CONDITIONS.present)
    return map.change(name, { type: OPERATIONS.destroy, condition, ttlMs: MAX_TTL_MS }, this.#limits)
  }

  #forEach(
    start: string,
    action: (map: OpenShardedMap<unknown>, name: string, key: string | undefined) => unknown,
  ): Promise<void> {
    const { prefix, timeoutMs, kinds = KINDS.all } = this.#options
    const wanted = prefix + start
    return this.#map.use((map) =>
      forEachEntry(map.scan({ prefix: headOf(wanted), timeoutMs }), async (entry) => {
        if ((kindOf(entry) & kinds) === 0) return
        const stored = entry.key.includes(LONG_KEY_MARK)
          ? (await map.peek(entry.key, this.#limits, false))?.value
          : [entry.key]
        const full: unknown = Array.isArray(stored) ? stored[0] : undefined
        if (typeof full === 'string' && full.startsWith(wanted)) await action(map, entry.key, full.slice(prefix.length))
        else if (typeof stored === 'number' && entry.key.startsWith(wanted)) await action(map, entry.key, undefined)
      }),
    )
  }
}

/** If a key had to be hashed, the original is stored with the value. A count is stored bare. */
function unwrap(name: string, stored: unknown): unknown {
  return name.includes(LONG_KEY_MARK) && Array.isArray(stored) ? stored[1] : stored
}
