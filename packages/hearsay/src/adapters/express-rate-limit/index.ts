/** hearsay/express-rate-limit: a store for express-rate-limit and express-slow-down, without Redis. */
import { badOption } from 'hearsay-common'
import {
  Limiter,
  type LimiterOptions,
  type ShardedMap,
  type ShardedMapSource,
  type Sum,
} from '../../features/sharded-map/index.ts'

export type { LimiterOptions } from '../../features/sharded-map/index.ts'

/** Holds the prefixes that are in use on a map. The CommonJS and the ESM build share this symbol. */
const PREFIXES = Symbol.for('hearsay.rateLimitPrefixes')
/** The number of stores that have got a promise, and so could not know their map's name. */
let promises = 0

/** A client's requests in its current window. */
export interface RateLimitInfo {
  readonly totalHits: number
  readonly resetTime: Date
}

/**
 * Counts each client's requests across all members. A client's window starts with its first request. A crash forgets at
 * most the last 100 ms of counts, and while a key's owner is slow, each process counts by itself.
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
  #windowMs: number | undefined

  /**
   * @param map - A map for rate limiters only, or a promise of it.
   * @throws {HearsayError} `ERR_BAD_OPTION`, also if another store on the map has the same prefix.
   */
  constructor(map: ShardedMapSource, options: LimiterOptions = {}) {
    this.#limiter = new Limiter(map, options, '', (open) => takePrefix(open, options.prefix ?? ''))
    this.prefix = `${'name' in map ? map.name : `promise ${++promises}`}:${this.#limiter.prefix}|`
  }

  /** Called by express-rate-limit. @throws {HearsayError} `ERR_BAD_OPTION` for a second limiter with another window. */
  init(options: { readonly windowMs: number | string }): void {
    const windowMs = Number(options.windowMs) // it may come from an environment variable
    const earlierMs = this.#windowMs ?? windowMs
    this.#windowMs = Math.max(earlierMs, windowMs) // the error below may only be logged, so neither limit must weaken
    if (!Object.is(earlierMs, windowMs))
      throw badOption('rate limiters with different windows share a store: give each limiter its own store and prefix')
  }

  async get(key: string | number): Promise<RateLimitInfo | undefined> {
    const sum = await this.#limiter.get(key)
    return sum && infoOf(sum)
  }

  increment(key: string | number): Promise<RateLimitInfo> {
    return this.#limiter.add(key, 1, this.#windowMs ?? 60_000).then(infoOf)
  }

  /** Takes one request back. The count stays at 0 if its window has ended meanwhile. */
  async decrement(key: string | number): Promise<void> {
    // express-rate-limit calls this when a response ends, where a rejection would stop the process.
    await this.#limiter.refund(key).catch((error: Error) => process.emitWarning(error))
  }

  async resetKey(key: string | number): Promise<void> {
    await this.#limiter.reset(key)
  }

  /** Deletes the counts with this store's prefix. */
  resetAll(): Promise<void> {
    return this.#limiter.resetAll()
  }
}

function takePrefix(map: ShardedMap, prefix: string): void {
  if (!(PREFIXES in map)) Object.defineProperty(map, PREFIXES, { value: new Set() })
  const taken = Reflect.get(map, PREFIXES) as Set<string>
  if (taken.has(prefix))
    throw badOption(`another rate limiter has the prefix "${prefix}" on map "${map.name}": give each its own`, 'prefix')
  taken.add(prefix)
}

function infoOf({ value, ttlMs }: Sum): RateLimitInfo {
  return { totalHits: value, resetTime: new Date(Math.min(Date.now() + ttlMs, 8.64e15)) }
}
