import { createRequire } from 'node:module'
import { promisify } from 'node:util'
import { redisStorage } from '@better-auth/redis-storage'
import KeyvRedis from '@keyv/redis'
import { ThrottlerStorageRedisService } from '@nest-lab/throttler-storage-redis'
import type { ThrottlerStorage } from '@nestjs/throttler'
import { RedisStore as RedisSessions } from 'connect-redis'
import type { Options, Store } from 'express-rate-limit'
import { hearsayStorage } from 'hearsay/better-auth'
import { RateLimitStore } from 'hearsay/express-rate-limit'
import { SessionStore } from 'hearsay/express-session'
import { createStore } from 'hearsay/fastify-rate-limit'
import { KeyvStore } from 'hearsay/keyv'
import { ThrottlerStore } from 'hearsay/nestjs-throttler'
import type { ShardedMap } from 'hearsay/plugins'
import { RateLimiterHearsay } from 'hearsay/rate-limiter-flexible'
import { hearsayDriver } from 'hearsay/unstorage'
import { Redis } from 'ioredis'
import { Keyv, type KeyvStoreAdapter } from 'keyv'
import { RedisStore as RedisLimits } from 'rate-limit-redis'
import { type RateLimiterAbstract, RateLimiterRedis } from 'rate-limiter-flexible'
import { createClient } from 'redis'
import { createStorage, type Driver } from 'unstorage'
import redisDriver from 'unstorage/drivers/redis'
import type { KeyValueClient } from './map-clients.ts'

/** An adapter has either `get` and `set`, or `increment`. */
type Client = Partial<KeyValueClient>

/** Opens a library on a map, or on Redis through that library's usual store. */
interface Adapter {
  readonly hearsay: (map: ShardedMap) => Client | Promise<Client>
  readonly redis: (url: string) => Client | Promise<Client>
}

const HOUR_S = 3600
const HOUR_MS = 1000 * HOUR_S
const LIMIT = { points: 1e9, duration: HOUR_S }

type FastifyStore = InstanceType<ReturnType<typeof createStore>>
/** The package has no types for this class. */
const FastifyRedisStore = createRequire(import.meta.url)('@fastify/rate-limit/store/RedisStore') as new (
  continueExceeding: boolean,
  exponentialBackoff: boolean,
  redis: Redis,
) => FastifyStore

const ioredis = (url: string): Redis => new Redis(url, { enableAutoPipelining: true })
const done = async (work: unknown): Promise<boolean> => (await work, true)

/** A library that hearsay has an adapter for. */
export type AdapterName =
  | 'express-session'
  | 'Keyv'
  | 'unstorage'
  | 'Better Auth'
  | 'express-rate-limit'
  | 'rate-limiter-flexible'
  | '@nestjs/throttler'
  | '@fastify/rate-limit'

/** The adapters, by the name of their library. */
export const ADAPTERS: Readonly<Record<AdapterName, Adapter>> = {
  'express-session': {
    hearsay: (map) => sessions(new SessionStore(map)),
    redis: async (url) => sessions(new RedisSessions({ client: await createClient({ url }).connect() }) as never),
  },
  Keyv: { hearsay: (map) => keyv(new KeyvStore(map)), redis: (url) => keyv(new KeyvRedis(url)) },
  unstorage: {
    hearsay: (map) => unstorage(hearsayDriver(map)),
    redis: (url) => unstorage(redisDriver({ url, enableAutoPipelining: true })),
  },
  'Better Auth': {
    hearsay: (map) => auth(hearsayStorage(map)),
    redis: (url) => auth(redisStorage({ client: ioredis(url) as never })),
  },
  'express-rate-limit': {
    hearsay: (map) => limits(new RateLimitStore(map)),
    async redis(url) {
      const client = await createClient({ url }).connect()
      return limits(new RedisLimits({ sendCommand: (...args: string[]) => client.sendCommand(args) }))
    },
  },
  'rate-limiter-flexible': {
    hearsay: (map) => flexible(new RateLimiterHearsay({ ...LIMIT, storeClient: map })),
    redis: (url) => flexible(new RateLimiterRedis({ ...LIMIT, storeClient: ioredis(url) })),
  },
  '@fastify/rate-limit': {
    hearsay: (map) => fastify(new (createStore(map))({})),
    redis: (url) => fastify(new FastifyRedisStore(false, false, ioredis(url))),
  },
  '@nestjs/throttler': {
    hearsay: (map) => throttler(new ThrottlerStore(map)),
    redis: (url) => throttler(new ThrottlerStorageRedisService(ioredis(url))),
  },
}

function sessions(store: SessionStore): Client {
  return {
    get: async (id) => (await store.get<{ data: string }>(id))?.data,
    set: (id, data) => done(store.set(id, { cookie: { originalMaxAge: HOUR_MS }, data })),
  }
}

function keyv(store: KeyvStoreAdapter): Client {
  const cache = new Keyv(store, { throwOnErrors: true })
  return { get: (key) => cache.get(key), set: (key, value) => cache.set(key, value, HOUR_MS) }
}

function unstorage(driver: Driver): Client {
  const storage = createStorage({ driver })
  return { get: (key) => storage.getItem(key), set: (key, value) => done(storage.setItem(key, value, { ttl: HOUR_S })) }
}

function auth(storage: { get(key: string): unknown; set(key: string, value: string, ttl: number): unknown }): Client {
  return { get: async (key) => storage.get(key), set: (key, value) => done(storage.set(key, value, HOUR_S)) }
}

async function limits(store: Store): Promise<Client> {
  await store.init?.({ windowMs: HOUR_MS } as Options)
  return { increment: async (key) => (await store.increment(key)).totalHits }
}

function flexible(limiter: Pick<RateLimiterAbstract, 'consume'>): Client {
  return { increment: async (key) => (await limiter.consume(key)).consumedPoints }
}

function fastify(store: FastifyStore): Client {
  const count = promisify<string, { current: number } | undefined>((key, callback) =>
    store.incr(key, callback, HOUR_MS, LIMIT.points),
  )
  return { increment: async (key) => (await count(key))?.current ?? 0 }
}

function throttler(storage: ThrottlerStorage): Client {
  return { increment: async (key) => (await storage.increment(key, HOUR_MS, LIMIT.points, HOUR_MS, 'api')).totalHits }
}
