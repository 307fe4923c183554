import { isIP } from 'node:net'
import { countKey } from '../../features/sharded-map/index.ts'
import type { RedisFormat } from '../import/format.ts'
import { countEntry } from '../import/redis-values.ts'

/** What Redis has in place of the route, for a limit of `fastify.rateLimit()` or `fastify.createRateLimit()`. */
const NO_ROUTE = 'undefinedundefined-'

/** The counts of `@fastify/rate-limit`, for `createStore()`. */
export const fastifyFromRedis: RedisFormat = ({ fromPrefix = 'fastify-rate-limit-', toPrefix = 'fastify' }) => [
  {
    prefix: fromPrefix,
    keyOf: (rest) => countKey(...place(rest, fromPrefix, toPrefix)),
    entryOf: (_rest, value, expiresAt) => countEntry(value, expiresAt),
  },
]

/** A route with its own limit has keys such as `POST/login-10.0.0.7`. Both its path and a custom key can have a `-`. */
function place(rest: string, fromPrefix: string, toPrefix: string): [prefix: string, key: string] {
  const named = /(?<![A-Z,])([A-Z,]{1,64})([/*].{0,1024})-$/s.exec(fromPrefix)
  if (named !== null) return [`${toPrefix} ${named[1]} ${named[2]}`, rest]
  if (rest.startsWith(NO_ROUTE)) {
    const flags = `--from-prefix "${fromPrefix}${NO_ROUTE}" --to-prefix "${toPrefix} MAX WINDOW_MS"`
    throw new Error(`its limit has no route, so its name in a map is unknown: pass ${flags}`)
  }
  const [, method, url = '', client] = /^([A-Z,]+)([/*].*)-([^-]*)$/s.exec(rest) ?? []
  if (client === undefined) return [toPrefix, rest]
  if (!url.includes('-') || isIP(client.replace(/\/\d+$/, '')) > 0) return [`${toPrefix} ${method} ${url}`, client]
  throw new Error(`the end of its route is ambiguous: pass --from-prefix "${fromPrefix}${method}PATH-"`)
}
