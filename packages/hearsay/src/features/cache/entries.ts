import type { Invalidation } from './protocol/messages.ts'
import type { CacheStore } from './api.ts'
import type { Origin } from './dependencies.ts'

/**
 * The maximum number of invalidated tags to remember. At this limit, a scan removes all entries that have those tags.
 */
const MAX_TAGS = 4096

/** A value, and the load operation that produced it. */
export interface Loaded {
  readonly value: unknown
  readonly origin: Origin
}

/** A cache load in progress. If the load is revoked before it finishes, its result is not cached. */
export interface Load {
  readonly origin: Origin
  readonly result: Promise<unknown>
}

interface Entry extends Loaded {
  /** Identifies the cache that wrote this entry. A store may still hold entries from an earlier cache. */
  readonly owner: symbol
  /** The number of tag invalidations that this cache had applied when it stored the entry. */
  readonly version: number
}

/** The in-process tier of a cache. It holds the stored entries and tracks the loads that are in progress. */
export class Entries {
  readonly #store: CacheStore
  #owner = Symbol('cache')
  readonly #loads = new Map<string, Load>()
  readonly #tagVersions = new Map<string, number>()
  #version = 0

  constructor(store: CacheStore) {
    this.#store = store
  }

  /** Returns the entry of a key, unless it has been invalidated or has expired. */
  get(key: string, now: number): Loaded | undefined {
    const entry = this.#store.get(key) as Entry | undefined
    if (entry?.owner !== this.#owner) return undefined
    if (now < entry.origin.expiresAt && !this.#hasInvalidTag(entry)) return entry
    this.#store.delete(key)
    return undefined
  }

  loadOf(key: string): Load | undefined {
    return this.#loads.get(key)
  }

  /** Registers a load, replacing any other load of the key. */
  begin(key: string, load: Load): void {
    this.#loads.set(key, load)
  }

  /** Finishes a load and stores its result, if any. Returns false if the load has been revoked. */
  end(key: string, load: Load, loaded?: Pick<Loaded, 'value'>): boolean {
    if (this.#loads.get(key) !== load) return false
    this.#loads.delete(key)
    if (loaded === undefined) return true
    const entry: Entry = { value: loaded.value, origin: load.origin, owner: this.#owner, version: this.#version }
    this.#store.set(key, entry as never)
    return true
  }

  /** Removes the matching entries, and revokes any matching load that is in progress. Scans the store at most once. */
  invalidate(items: readonly Pick<Invalidation, 'scope' | 'target'>[]): void {
    const prefixes = new Set<string>()
    const tags = new Set<string>()
    for (const { scope, target } of items) {
      if (scope === 'key') {
        this.#loads.delete(target)
        this.#store.delete(target)
      } else if (scope === 'tag') tags.add(target)
      else prefixes.add(scope === 'all' ? '' : target)
    }
    if (prefixes.size === 0 && tags.size === 0) return
    const lengths = [...new Set([...prefixes].map(({ length }) => length))]
    const hasPrefix = (key: string): boolean => lengths.some((length) => prefixes.has(key.slice(0, length)))
    for (const tag of tags) this.#tagVersions.set(tag, ++this.#version)
    for (const [key, load] of this.#loads)
      if (hasPrefix(key) || load.origin.tags.some((tag) => tags.has(tag))) this.#loads.delete(key)
    if (prefixes.size === 0 && this.#tagVersions.size < MAX_TAGS) return
    const store = this.#store
    for (const key of [...store.keys()] as string[]) {
      const entry = (store.peek === undefined ? store.get(key) : store.peek(key)) as Entry | undefined
      if (entry?.owner === this.#owner && (hasPrefix(key) || this.#hasInvalidTag(entry))) store.delete(key)
    }
    this.#tagVersions.clear()
  }

  /** Invalidates all entries and all running loads. Removes nothing from the store. */
  disown(): void {
    this.#owner = Symbol('cache')
    this.#loads.clear()
  }

  #hasInvalidTag({ origin, version }: Entry): boolean {
    return origin.tags.some((tag) => (this.#tagVersions.get(tag) ?? 0) > version)
  }
}
