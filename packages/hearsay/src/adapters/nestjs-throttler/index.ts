/** hearsay/nestjs-throttler: a storage for `@nestjs/throttler` 6, without Redis. */
import { badOption } from 'hearsay-common'
import { Limiter, type LimiterOptions, type ShardedMapSource } from '../../features/sharded-map/index.ts'

export type { LimiterOptions } from '../../features/sharded-map/index.ts'

/** A client's requests in its current window. The times are in seconds. */
export interface ThrottlerRecord {
  totalHits: number
  timeToExpire: number
  isBlocked: boolean
  timeToBlockExpire: number
}

/**
 * Counts each client's requests across all members, for the option `storage` of `ThrottlerModule`. As with Redis, a
 * window starts with the client's first request, and a request fails if it cannot be counted. A crash forgets at most
 * the last 100 ms of counts.
 *
 * @example
 * const { ThrottlerModule } = await import('@nestjs/throttler')
 * const node = await createNode({ plugins: [shardedMap()] })
 * const storage = new ThrottlerStore(node.shardedMap('limits'))
 * const throttler = ThrottlerModule.forRoot({ storage, throttlers: [{ ttl: 60_000, limit: 100 }] })
 */
export class ThrottlerStore {
  readonly #limiter: Limiter

  /**
   * @param map - A sharded map, or a promise of it.
   * @param options - `prefix` defaults to `'nestjs'`.
   * @throws {HearsayError} `ERR_BAD_OPTION`
   */
  constructor(map: ShardedMapSource, options: LimiterOptions = {}) {
    this.#limiter = new Limiter(map, options, 'nestjs')
  }

  /**
   * Counts a request. The first request over the limit blocks the client for `blockMs`. A new window starts after the
   * block.
   */
  async increment(key: string, ttlMs: number, limit: number, blockMs: number, name: string): Promise<ThrottlerRecord> {
    // Older versions pass only a key and a window, and up to version 4 that window is in seconds.
    if (typeof name !== 'string') throw badOption('this store needs @nestjs/throttler 6 or later: upgrade that package')
    const penalty = blockMs > 0 ? { limit, blockMs, factor: 0 } : undefined
    const sum = await this.#limiter.child(name).add(key, 1, ttlMs, penalty)
    const seconds = Math.ceil(sum.ttlMs / 1000)
    const isBlocked = sum.isBlocked || sum.value > limit
    return { totalHits: sum.value, timeToExpire: seconds, isBlocked, timeToBlockExpire: isBlocked ? seconds : 0 }
  }
}
