/** hearsay/rate-limiter-flexible: a limiter for rate-limiter-flexible, without Redis. */
import flexible, { type IRateLimiterStoreOptions, type RateLimiterStoreAbstract } from 'rate-limiter-flexible'
import { Limiter, type ShardedMap, type Sum } from '../../features/sharded-map/index.ts'

/** The options of rate-limiter-flexible's limiters. Those with the same `keyPrefix` share their counts. */
export interface RateLimiterHearsayOptions extends IRateLimiterStoreOptions {
  /** A map for rate limiters only. */
  storeClient: ShardedMap
  /**
   * How long a request waits for a key's owner that does not answer, in milliseconds, before this process counts by itself.
   * Default: 150.
   */
  timeoutMs?: number | undefined
}

/** The package documents this base class for other stores, but exports only its type. */
const StoreLimiter: typeof RateLimiterStoreAbstract = Object.getPrototypeOf(flexible.RateLimiterMemcache) as never

/**
 * Counts each key's points across all members, in place of `RateLimiterRedis`. A crash forgets at most the last 100 ms of
 * points, and while a key's owner is slow, each process counts by itself.
 *
 * @example
 * const node = await createNode({ plugins: [shardedMap()] })
 * const limiter = new RateLimiterHearsay({ storeClient: node.shardedMap('limits'), points: 5, duration: 60 })
 * await limiter.consume('10.0.0.7')
 */
export class RateLimiterHearsay extends StoreLimiter {
  readonly #limiter: Limiter

  /** @throws {HearsayError} `ERR_BAD_OPTION` */
  constructor(options: RateLimiterHearsayOptions) {
    super(options)
    this.#limiter = new Limiter(options.storeClient, { prefix: 'flexible', timeoutMs: options.timeoutMs })
  }

  /** @internal A duration of 0 means that the points never expire. */
  _upsert(key: string, points: number | string, durationMs: number, isReplacement = false): Promise<Sum> {
    return this.#limiter[isReplacement ? 'set' : 'add'](key, Number(points), durationMs > 0 ? durationMs : Infinity)
  }

  /** @internal */
  _get(key: string): Promise<Sum | undefined> {
    return this.#limiter.get(key)
  }

  /** @internal */
  async _delete(key: string): Promise<boolean> {
    return (await this.#limiter.reset(key)) !== undefined
  }

  /** @internal */
  _getRateLimiterRes(_key: string, points: number | string, { value, ttlMs }: Sum): unknown {
    const remaining = Math.max(this.points - value, 0)
    return new flexible.RateLimiterRes(remaining, ttlMs < Infinity ? ttlMs : -1, value, value === Number(points))
  }
}
