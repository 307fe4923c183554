import type { ImportKind } from 'hearsay/unstable/admin'

/** How a library names its keys in Redis, and what they become in a map. */
export interface RedisFormat {
  readonly kind: ImportKind
  /** What the library puts before its keys by default. */
  readonly fromPrefix: string
  /** Returns the prefix and the key under which hearsay's adapter looks for a Redis key without its prefix. */
  place(rest: string, fromPrefix: string, toPrefix: string | undefined): [prefix: string, key: string]
}

const plain = (kind: ImportKind, fromPrefix = ''): RedisFormat => ({
  kind,
  fromPrefix,
  place: (rest, _fromPrefix, toPrefix = '') => [toPrefix, rest],
})
const keyv = (kind: ImportKind): RedisFormat => ({
  kind,
  fromPrefix: 'keyv::',
  place: (rest, fromPrefix, toPrefix = fromPrefix.replace(/::$/, '')) => [toPrefix, rest],
})

/** The values of `hearsay map import --as`. */
export const REDIS_FORMATS: Readonly<Record<string, RedisFormat>> = {
  'connect-redis': plain('session', 'sess:'),
  keyv: keyv('keyv'),
  'keyv-cache': keyv('cache'),
  'rate-limit-redis': plain('count', 'rl:'),
  'rate-limiter-flexible': {
    kind: 'count',
    fromPrefix: 'rlflx:',
    place: (rest, fromPrefix, toPrefix = fromPrefix.replace(/:$/, '')) => [
      `flexible ${toPrefix}`,
      `${toPrefix}:${rest}`,
    ],
  },
  'fastify-rate-limit': {
    kind: 'count',
    fromPrefix: 'fastify-rate-limit-',
    place(rest, _fromPrefix, toPrefix = 'fastify') {
      // A route with its own limit has keys such as `POST/login-10.0.0.7`.
      const [, method, url, client] = /^([A-Z,]+)(\/.*)-([^-]*)$/s.exec(rest) ?? []
      return client === undefined ? [toPrefix, rest] : [`${toPrefix} ${method} ${url}`, client]
    },
  },
  text: plain('text'),
  json: plain('json'),
  bytes: plain('bytes'),
}
