import { isIP } from 'node:net'
import type { ImportKind } from 'hearsay/unstable/admin'

/** How a library names its keys in Redis, and what they become in a map. */
export interface RedisFormat {
  readonly kind: ImportKind
  /** What the library puts before its keys by default. */
  readonly fromPrefix: string
  /** What the library itself adds to the configured prefix, so that users may not know of it. */
  readonly separator?: string
  /**
   * Returns the prefix and the key under which hearsay's adapter looks for a Redis key without its prefix.
   * @throws {Error} If the key shows that the prefix is incomplete, or can be read in two ways.
   */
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
  separator: '::',
  place: (rest, fromPrefix, toPrefix = fromPrefix.replace(/::$/, '')) => [toPrefix, whole(rest, fromPrefix, '::')],
})
const samePrefix: RedisFormat['place'] = (rest, fromPrefix, toPrefix = fromPrefix) => [toPrefix, rest]

/** Refuses a key that starts with the end of its prefix, because the application would never find it. */
function whole(rest: string, fromPrefix: string, separator: string): string {
  if (!rest.startsWith(':') || fromPrefix.endsWith(separator)) return rest
  throw new Error(`its prefix has a further colon: pass --from-prefix "${fromPrefix}:"`)
}

/** A route with its own limit has keys such as `POST/login-10.0.0.7`. Both its path and a custom key can have a `-`. */
function placeFastifyCount(rest: string, fromPrefix: string, toPrefix = 'fastify'): [prefix: string, key: string] {
  const named = /(?<![A-Z,])([A-Z,]{1,64})(\/.{0,1024})-$/s.exec(fromPrefix)
  if (named !== null) return [`${toPrefix} ${named[1]} ${named[2]}`, rest]
  const [, method, url = '', client] = /^([A-Z,]+)(\/.*)-([^-]*)$/s.exec(rest) ?? []
  if (client === undefined) return [toPrefix, rest]
  if (!url.includes('-') || isIP(client.replace(/\/\d+$/, '')) > 0) return [`${toPrefix} ${method} ${url}`, client]
  throw new Error(`the end of its route is ambiguous: pass --from-prefix "${fromPrefix}${method}PATH-"`)
}

/** Returns the prefix in Redis. One that ends in a letter or a digit gets the library's separator. */
export function fromPrefixOf({ fromPrefix, separator = '' }: RedisFormat, given: string = fromPrefix): string {
  return /[\p{L}\p{N}]$/u.test(given) ? given + separator : given
}

/** The values of `hearsay map import --as`. */
export const REDIS_FORMATS: Readonly<Record<string, RedisFormat>> = {
  'connect-redis': {
    kind: 'session',
    fromPrefix: 'sess:',
    place: (rest, fromPrefix) => ['', whole(rest, fromPrefix, ':')],
  },
  'better-auth': { kind: 'better-auth', fromPrefix: 'better-auth:', place: samePrefix },
  unstorage: { kind: 'unstorage', fromPrefix: '', separator: ':', place: samePrefix },
  keyv: keyv('keyv'),
  'keyv-cache': keyv('cache'),
  'rate-limit-redis': plain('count', 'rl:'),
  'rate-limiter-flexible': {
    kind: 'count',
    fromPrefix: 'rlflx:',
    separator: ':',
    place: (rest, fromPrefix, toPrefix = fromPrefix.replace(/:$/, '')) => [
      `flexible ${toPrefix}`,
      `${toPrefix}:${rest}`,
    ],
  },
  'fastify-rate-limit': {
    kind: 'count',
    fromPrefix: 'fastify-rate-limit-',
    place: placeFastifyCount,
  },
  text: plain('text'),
  json: plain('json'),
  bytes: plain('bytes'),
}
