import { countKey } from '../../features/sharded-map/index.ts'
import { type RedisFormat, withColon } from '../import/format.ts'
import { countEntry } from '../import/redis-values.ts'

/** The counts of `RateLimiterRedis`, for a `RateLimiterHearsay`. The library passes `KEY_PREFIX:KEY` to either. */
export const flexibleFromRedis: RedisFormat = ({ fromPrefix = 'rlflx', toPrefix = fromPrefix.replace(/:$/, '') }) => [
  {
    prefix: withColon(fromPrefix),
    keyOf: (rest) => countKey(`flexible ${toPrefix}`, toPrefix === '' ? rest : `${toPrefix}:${rest}`),
    entryOf: (_rest, value, expiresAt) => countEntry(value, expiresAt),
  },
]
