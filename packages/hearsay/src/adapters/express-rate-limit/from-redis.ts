import { countKey } from '../../features/sharded-map/index.ts'
import { checkWholePrefix, type RedisFormat } from '../import/format.ts'
import { countEntry } from '../import/redis-values.ts'

/** The counts of rate-limit-redis, for a `RateLimitStore`. */
export const rateLimitFromRedis: RedisFormat = ({ fromPrefix = 'rl:', toPrefix = '' }) => [
  {
    prefix: fromPrefix,
    keyOf(rest) {
      checkWholePrefix(fromPrefix, rest)
      return countKey(toPrefix, rest)
    },
    entryOf: (_rest, value, expiresAt) => countEntry(value, expiresAt),
  },
]
