import { type LimiterOptions, RateLimitStore } from '../../../packages/hearsay/src/adapters/express-rate-limit/index.ts'
import { createStore } from '../../../packages/hearsay/src/adapters/fastify-rate-limit/index.ts'
import { ThrottlerStore } from '../../../packages/hearsay/src/adapters/nestjs-throttler/index.ts'
import { RateLimiterHearsay } from '../../../packages/hearsay/src/adapters/rate-limiter-flexible/index.ts'
import type { ShardedMap } from '../../../packages/hearsay/src/plugins.ts'

/** Each returns a function that counts one request, and resolves with the total. */
export const LIMITERS: Record<string, (map: ShardedMap, options: LimiterOptions) => (key: string) => Promise<number>> =
  {
    'express-rate-limit'(map, options) {
      const store = new RateLimitStore(map, options)
      store.init({ windowMs: 3_600_000 })
      return async (key) => (await store.increment(key)).totalHits
    },
    '@fastify/rate-limit'(map, options) {
      const store = new (createStore(map, options))({}).child({ routeInfo: { method: 'GET', url: '/' } })
      return (key) =>
        new Promise((resolve, reject) =>
          store.incr(key, (error, sum) => (sum ? resolve(sum.current) : reject(error)), 3_600_000, 1e9),
        )
    },
    '@nestjs/throttler'(map, options) {
      const store = new ThrottlerStore(map, options)
      return async (key) => (await store.increment(key, 3_600_000, 1e9, 1000, 'default')).totalHits
    },
    'rate-limiter-flexible'(map, options) {
      const limiter = new RateLimiterHearsay({ storeClient: map, points: 1e9, duration: 3600, ...options })
      return async (key) => (await limiter.consume(key)).consumedPoints
    },
  }
