/** hearsay/rate-limiter-flexible: a limiter for rate-limiter-flexible, without Redis. */
import flexible, {
  type IRateLimiterStoreOptions,
  type RateLimiterRes,
  type RateLimiterStoreAbstract,
} from 'rate-limiter-flexible'
import { Limiter, type ShardedMapSource, type Sum } from '../../features/sharded-map/index.ts'

/** The usual options of a rate-limiter-flexible limiter. Limiters with the same `keyPrefix` share their counts. */
export interface RateLimiterHearsayOptions extends IRateLimiterStoreOptions {
  /** A sharded map, or a promise of it. */
  storeClient: ShardedMapSource
  /**
   * Makes the limit approximate: after a key's owner has not answered for this many milliseconds, this process counts by
   * itself. With 0, no request waits. By default, the limit is exact: a call waits for its count, and fails after 30
   * seconds.
   */
  timeoutMs?: number | undefined
}

/**
 * The base class for custom stores. It is taken from a built-in subclass, because rate-limiter-flexible exports only
 * its type.
 */
const StoreLimiter: typeof RateLimiterStoreAbstract = Object.getPrototypeOf(flexible.RateLimiterMemcache) as never

/**
 * Counts each key's points across all members, in place of `RateLimiterRedis`. If the map cannot count, a call goes to
 * `insuranceLimiter`, or else rejects with an error. A crash forgets at most the last 100 ms of points.
 *
 * @example
 * const node = await createNode({ plugins: [shardedMap()] })
 * const limiter = new RateLimiterHearsay({ storeClient: node.shardedMap('limits'), points: 5, duration: 60 })
 * await limiter.consume('10.0.0.7')
 */
export class RateLimiterHearsay extends StoreLimiter {
  readonly #limiter: Limiter
  /** Whether the base class is running `consume()` or `_afterConsume()`, which `_upsert()` treats specially. */
  #isConsuming = false

  /** @throws {HearsayError} `ERR_BAD_OPTION` */
  constructor(options: RateLimiterHearsayOptions) {
    super(options)
    this.#limiter = new Limiter(options.storeClient, {
      prefix: `flexible ${this.keyPrefix}`,
      timeoutMs: options.timeoutMs,
    })
  }

  override consume(...args: Parameters<RateLimiterStoreAbstract['consume']>): Promise<RateLimiterRes> {
    return this.#whileConsuming(() => super.consume(...args))
  }

  /** @internal */
  _afterConsume(...args: unknown[]): void {
    this.#whileConsuming(() =>
      Reflect.apply(Reflect.get(StoreLimiter.prototype, '_afterConsume') as () => void, this, args),
    )
  }

  /**
   * @internal A duration of 0 means that the points never expire. For an exact limiter, the base class starts
   *   `blockDuration`. For an approximate one, the key's owner does, because only it knows when the points cross the limit.
   */
  async _upsert(
    key: string,
    points: number | string,
    durationMs: number,
    isReplacement = false,
  ): Promise<Sum | undefined> {
    const windowMs = durationMs > 0 ? durationMs : Infinity
    const limit = Math.max(this.points, (this.blockOnConsumed || 0) - 1)
    const { isExact } = this.#limiter
    if (isReplacement && !this.#isConsuming) return this.#limiter.set(key, Number(points), windowMs, limit)
    if (isReplacement) return isExact ? this.#limiter.block(key, Number(points), windowMs) : undefined
    const mayBlock = !isExact && this.#isConsuming && this.blockDuration > 0
    const penalty = mayBlock ? { limit, blockMs: 1000 * this.blockDuration, factor: 0 } : undefined
    return this.#limiter.add(key, Number(points), windowMs, penalty)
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

  #whileConsuming<T>(action: () => T): T {
    this.#isConsuming = true
    try {
      return action()
    } finally {
      this.#isConsuming = false
    }
  }
}
