import { HearsayError } from 'hearsay-common'
import {
  type CallOptions,
  COUNTS,
  type EntryClass,
  forEachEntry,
  type Label,
  MAX_TTL_MS,
  OPERATIONS,
  type OpenShardedMap,
  type ShardedMapSource,
  type ScannedEntry,
  StoreMap,
} from '../../features/sharded-map/index.ts'
import { headOf, LONG_KEY_MARK, spaceKey, spaceValue } from './stored-form.ts'
import { DEFAULT_TIMEOUT_MS, DELETE, writeEntry } from './write-entry.ts'

/** Options for a {@link KeySpace}. */
export interface KeySpaceOptions {
  /** The host library, for warnings. */
  readonly library: string
  readonly prefix: string
  readonly timeoutMs: number | undefined
  /** Whether a full map may evict the values. */
  readonly evicts: boolean
  /** Returns the class of an entry. With `evicts`, an `own` entry is cached instead. */
  classOf(key: string, value: unknown): EntryClass
  /** Whether an entry with the prefix is its own, and so is listed and cleared. By default, all are. */
  readonly isOwn?: ((entry: ScannedEntry) => boolean) | undefined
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
    const { timeoutMs } = options
    this.#map = new StoreMap(map, timeoutMs)
    this.#options = options
    this.#limits = { timeoutMs, failsFast: true }
  }

  /** Resolves with a key's value or count, or with undefined. */
  async get(key: string): Promise<unknown> {
    return (await this.getEntry(key))?.value
  }

  /** Like {@link get}, with the entry's label. */
  getEntry(key: string): Promise<{ readonly value: unknown; readonly label: Label } | undefined> {
    const name = this.#nameOf(key)
    return this.#map.use(async (map) => {
      const entry = await map.peek(name, this.#limits, true)
      return entry && { value: unwrap(name, entry.value), label: entry.label }
    })
  }

  /** @param ttlMs - The key expires only if this is above 0. */
  set(key: string, value: unknown, ttlMs: number): Promise<void> {
    const options = this.#options
    const { library, evicts } = options
    const name = this.#nameOf(key)
    const keptClass = options.classOf(key, value)
    const entryClass = evicts && keptClass === 'own' ? 'cache' : keptClass
    const wrap = (): unknown => spaceValue(name, options.prefix + key, value)
    // The host library passes a failure on to its caller, so only a cache prefers a miss.
    const write = { library, name, value: wrap, ttlMs, class: entryClass, deletesOnFailure: entryClass === 'cache' }
    return this.#map.use((map) => writeEntry(map, write, this.#limits))
  }

  async delete(key: string): Promise<void> {
    await this.#map.use((map) => map.change(this.#nameOf(key), DELETE, this.#limits))
  }

  /** Deletes a key, and resolves with its value. Of several concurrent calls, only one gets the value. */
  take(key: string): Promise<unknown> {
    const name = this.#nameOf(key)
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = this.#options
    return this.#map.use(async (map) => {
      const deadline = map.now() + timeoutMs
      do {
        const entry = await map.peek(name, this.#limits, false)
        if (entry === undefined || (await map.change(name, { ...DELETE, condition: entry.version }, this.#limits)))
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
    await this.#forEach(start, (map, name) => map.change(name, { ...DELETE, class: 'cleared' }, this.#limits))
    await this.#map.use((map) => map.clearClasses({ classes: [], timeoutMs: this.#options.timeoutMs }))
  }

  #nameOf(key: string): string {
    return spaceKey(this.#options.prefix + key)
  }

  #forEach(
    start: string,
    action: (map: OpenShardedMap<unknown>, name: string, key: string | undefined) => unknown,
  ): Promise<void> {
    const { prefix, timeoutMs, isOwn = () => true } = this.#options
    const wanted = prefix + start
    return this.#map.use((map) =>
      forEachEntry(map.scan({ prefix: headOf(wanted), timeoutMs }), async (entry) => {
        if (!isOwn(entry)) return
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
