/** hearsay/express-rate-limit: a store for express-rate-limit and express-slow-down, without Redis. */
import { badOption } from 'hearsay-common'
import { Limiter, type LimiterOptions, type ShardedMapSource, type Sum } from '../../features/sharded-map/index.ts'

export type { LimiterOptions } from '../../features/sharded-map/index.ts'

/**
 * The property of a map that holds the longest window of each prefix. The symbol is registered globally, so that the
 * CommonJS and the ESM build find the same property.
 */
const WINDOWS = Symbol.for('hearsay.rateLimitWindows')
const CONFLICT = 'rate limiters with different windows share their counts: give each limiter its own store and prefix'
/**
 * Numbers the stores that were given a promise of a map. Such a store puts its number in its `prefix`, because the
 * map's name is not known yet.
 */
let promises = 0

/** A client's requests in its current window. */
export interface RateLimitInfo {
  readonly totalHits: number
  readonly resetTime: Date
}

/**
 * Counts each client's requests across all members. A client's window starts with its first request. If the map cannot
 * count a request, the request fails, unless the limiter has `passOnStoreError`. A crash forgets at most the last 100 ms
 * of counts.
 *
 * @example
 * import { rateLimit } from 'express-rate-limit'
 * const node = await createNode({ plugins: [shardedMap()] })
 * const limits = node.shardedMap('limits')
 * const everything = rateLimit({ store: new RateLimitStore(limits), windowMs: 60_000, limit: 100 })
 * const logins = rateLimit({ store: new RateLimitStore(limits, { prefix: 'login' }), windowMs: 900_000, limit: 5 })
 */
export class RateLimitStore {
  /** Tells express-rate-limit that two stores with different maps or prefixes count separately. */
  readonly prefix: string
  readonly #limiter: Limiter
  /** The window length of each prefix. Once the map is available, all of its stores share this table. */
  #windows = new Map<string, number>()

  /**
   * @param map - A sharded map, or a promise of it.
   * @throws {HearsayError} `ERR_BAD_OPTION`
   */
  constructor(map: ShardedMapSource, options: LimiterOptions = {}) {
    this.#limiter = new Limiter(map, options, '', (open) => {
      const own = this.#windows
      if (!(WINDOWS in open)) Object.defineProperty(open, WINDOWS, { value: new Map() })
      this.#windows = Reflect.get(open, WINDOWS) as Map<string, number>
      for (const windowMs of own.values()) if (!this.#setWindow(windowMs)) open.warn('ERR_BAD_OPTION', CONFLICT)
    })
    this.prefix = `${'name' in map ? map.name : `promise ${++promises}`}:${this.#limiter.prefix}|`
  }

  /**
   * Called by express-rate-limit. Limiters with the same prefix share their counts, as with Redis.
   * @throws {HearsayError} `ERR_BAD_OPTION` if another limiter with this prefix has another window.
   */
  init(options: { readonly windowMs: number | string }): void {
    if (!this.#setWindow(Number(options.windowMs))) throw badOption(CONFLICT) // it may come from an environment variable
  }

  async get(key: string | number): Promise<RateLimitInfo | undefined> {
    const sum = await this.#limiter.get(key)
    return sum && infoOf(sum)
  }

  increment(key: string | number): Promise<RateLimitInfo> {
    return this.#limiter.add(key, 1, this.#windows.get(this.#limiter.prefix) ?? 60_000).then(infoOf)
  }

  /** Takes one request back. The count stays at 0 if its window has ended meanwhile. */
  async decrement(key: string | number): Promise<void> {
    // The error becomes a warning, because express-rate-limit calls this method when a response ends, and a rejection
    // there would stop the process.
    await this.#limiter.refund(key).catch((error: Error) => process.emitWarning(error))
  }

  async resetKey(key: string | number): Promise<void> {
    await this.#limiter.reset(key)
  }

  /** Deletes the counts with this store's prefix. */
  resetAll(): Promise<void> {
    return this.#limiter.resetAll()
  }

  /**
   * Records this prefix's window. Returns false if another limiter has set a different one. The longer window then
   * applies, so that neither limit is weakened if the error is only logged.
   */
  #setWindow(windowMs: number): boolean {
    const earlierMs = this.#windows.get(this.#limiter.prefix) ?? windowMs
    this.#windows.set(this.#limiter.prefix, Math.max(earlierMs, windowMs))
    return Object.is(earlierMs, windowMs)
  }
}

function infoOf({ value, ttlMs }: Sum): RateLimitInfo {
  return { totalHits: value, resetTime: new Date(Math.min(Date.now() + ttlMs, 8.64e15)) }
}
