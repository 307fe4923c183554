import { authFromRedis } from '../better-auth/from-redis.ts'
import { rateLimitFromRedis } from '../express-rate-limit/from-redis.ts'
import { sessionsFromRedis } from '../express-session/from-redis.ts'
import { fastifyFromRedis } from '../fastify-rate-limit/from-redis.ts'
import { keyvFromRedis } from '../keyv/from-redis.ts'
import { flexibleFromRedis } from '../rate-limiter-flexible/from-redis.ts'
import { unstorageFromRedis } from '../unstorage/from-redis.ts'
import type { RedisFormat } from './format.ts'
import { PLAIN_FORMATS } from './plain-values.ts'

/** The values of `hearsay map import --as`. */
export type RedisFormatName =
  | 'connect-redis'
  | 'better-auth'
  | 'unstorage'
  | 'keyv'
  | 'keyv-cache'
  | 'rate-limit-redis'
  | 'rate-limiter-flexible'
  | 'fastify-rate-limit'
  | keyof typeof PLAIN_FORMATS

/**
 * How each library keeps its entries in Redis.
 *
 * @example
 * const [layout] = REDIS_FORMATS['connect-redis']({})
 * console.log(layout.prefix) // sess:
 */
export const REDIS_FORMATS: Readonly<Record<RedisFormatName, RedisFormat>> = {
  'connect-redis': sessionsFromRedis,
  'better-auth': authFromRedis,
  unstorage: unstorageFromRedis,
  keyv: keyvFromRedis('own'),
  'keyv-cache': keyvFromRedis('cache'),
  'rate-limit-redis': rateLimitFromRedis,
  'rate-limiter-flexible': flexibleFromRedis,
  'fastify-rate-limit': fastifyFromRedis,
  ...PLAIN_FORMATS,
}
