/** hearsay/fastify-rate-limit: a store for `@fastify/rate-limit` 10 and 11, without Redis. */
import { badOption } from 'hearsay-common'
import { nextTick } from 'hearsay-common/node'
import { Limiter, type LimiterOptions, type ShardedMapSource, type Sum } from '../../features/sharded-map/index.ts'

export type { LimiterOptions } from '../../features/sharded-map/index.ts'

/** Receives a client's count, and the milliseconds until its window ends. */
export type CountCallback = (error: Error | null, result?: { current: number; ttl: number }) => void

/** The store that `@fastify/rate-limit` creates, once for the plugin and once for each route with its own limit. */
export interface FastifyStore {
  incr(key: string, callback: CountCallback, timeWindow: number, max: number): void
  read(key: string, callback: CountCallback): void
  decr(key: string, callback: CountCallback): void
  child(options: object): FastifyStore
}

interface Settings {
  readonly continueExceeding?: boolean
  readonly exponentialBackoff?: boolean
  readonly max?: unknown
  readonly timeWindow?: unknown
  readonly routeInfo?: { readonly method?: unknown; readonly url?: string }
}

/**
 * Returns a class for the option `store` of `@fastify/rate-limit`, which counts each client's requests across all
 * members. If the map cannot count a request, the request fails, unless the limiter has `skipOnError`. A crash forgets at
 * most the last 100 ms of counts.
 *
 * @param map - A sharded map, or a promise of it.
 * @param options - `prefix` defaults to `'fastify'`.
 * @throws {HearsayError} `ERR_BAD_OPTION`
 * @example
 * const { default: rateLimit } = await import('@fastify/rate-limit')
 * const { fastify } = await import('fastify')
 * const node = await createNode({ plugins: [shardedMap()] })
 * await fastify().register(rateLimit, { store: createStore(node.shardedMap('limits')), max: 100, timeWindow: 60_000 })
 */
export function createStore(
  map: ShardedMapSource,
  options: LimiterOptions = {},
): new (
  settings: object,
) => FastifyStore {
  const root = new Limiter(map, options, 'fastify')
  return class Store implements FastifyStore {
    readonly #limiter: Limiter
    readonly #factor: number
    readonly #timeWindow: unknown

    constructor({ continueExceeding, exponentialBackoff, timeWindow }: Settings, limiter = root) {
      this.#timeWindow = timeWindow
      this.#limiter = limiter
      this.#factor = continueExceeding ? 1 : exponentialBackoff ? 2 : 0
    }

    incr(key: string, callback: CountCallback, timeWindow: number, max: number): void {
      // Older versions pass `max` in this place, which would give the window a few milliseconds.
      if (typeof this.#timeWindow === 'number' && timeWindow !== this.#timeWindow)
        return callback(badOption('this store needs @fastify/rate-limit 10 or later: upgrade that package'))
      const penalty = this.#factor > 0 ? { limit: max, blockMs: timeWindow, factor: this.#factor } : undefined
      reply(this.#limiter.add(key, 1, timeWindow, penalty), callback)
    }

    read(key: string, callback: CountCallback): void {
      reply(this.#limiter.get(key), callback)
    }

    decr(key: string, callback: CountCallback): void {
      reply(this.#limiter.refund(key), callback)
    }

    /**
     * Returns the store for one route. A limiter from `rateLimit()` or `createRateLimit()` has no route, so its `max`
     * and `timeWindow` identify it.
     */
    child(settings: Settings): FastifyStore {
      const { routeInfo: { method, url } = {}, max, timeWindow } = settings
      const name = (url === undefined ? [max, timeWindow] : [method, url]).map(String).join(' ')
      return new Store(settings, this.#limiter.child(name))
    }
  }
}

function reply(counting: Promise<Sum | undefined>, callback: CountCallback): void {
  counting.then(
    (sum) => nextTick(() => callback(null, { current: sum?.value ?? 0, ttl: sum?.ttlMs ?? 0 })),
    (error: Error) => nextTick(() => callback(error)),
  )
}
