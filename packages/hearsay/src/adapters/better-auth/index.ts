/** hearsay/better-auth: a secondary storage for Better Auth's sessions, verification codes and rate limits, without Redis. */
import { badOption, checkOptions } from 'hearsay-common'
import { type ShardedMapSource, STORE_TIMEOUT } from '../../features/sharded-map/index.ts'
import { KeySpace } from '../key-value/key-space.ts'
import { authClass, authKey, isListed, SESSION_LIST, sessionIn } from './stored-form.ts'

/** Options for {@link hearsayStorage}. */
export interface AuthStorageOptions {
  /** The prefix of the keys. Default: `'better-auth:'`, as in `@better-auth/redis-storage`. */
  readonly keyPrefix?: string | undefined
  /** How long an operation may take, in milliseconds. Default: 30,000. */
  readonly timeoutMs?: number | undefined
}

/** Better Auth's `SecondaryStorage`, with the two further methods of its Redis storage. TTLs are in seconds. */
export interface AuthStorage {
  readonly get: (key: string) => Promise<string | null>
  /** Of several concurrent calls on any members, only one gets the value. */
  readonly getAndDelete: (key: string) => Promise<string | null>
  /** Counts a request, exactly across all members. `ttl` applies only to a new count. */
  readonly increment: (key: string, ttl: number) => Promise<number>
  /** Without a positive `ttl`, the value does not expire. A session that has been deleted is not written again. */
  readonly set: (key: string, value: string, ttl?: number) => Promise<void>
  readonly delete: (key: string) => Promise<void>
  /** Lists the keys, without the prefix. */
  readonly listKeys: () => Promise<string[]>
  /** Deletes all keys that have the prefix, and so signs everyone out. */
  readonly clear: () => Promise<void>
}

/**
 * Returns a secondary storage on a sharded map. Sessions and verification codes are never evicted: a full map refuses
 * new ones, as Redis does by default. A request that was renewing a session during a sign-out cannot bring it back.
 *
 * @param map - A map, or a promise of it.
 * @throws {HearsayError} `ERR_BAD_OPTION`
 * @example
 * const { betterAuth } = await import('better-auth')
 * const node = await createNode({ plugins: [shardedMap()] })
 * const auth = betterAuth({ secondaryStorage: hearsayStorage(node.shardedMap('auth')) })
 */
export function hearsayStorage(map: ShardedMapSource, options: AuthStorageOptions = {}): AuthStorage {
  const { keyPrefix = 'better-auth:', timeoutMs } = checkOptions(options, {
    keyPrefix: 'string',
    timeoutMs: STORE_TIMEOUT,
  })
  const space = new KeySpace(map, {
    library: 'Better Auth',
    prefix: keyPrefix,
    timeoutMs,
    evicts: false,
    classOf: authClass,
  })
  return {
    async get(key) {
      const entry = await space.getEntry(authKey(key))
      // Better Auth finds the sessions to revoke in their user's list, which may be newer than a restored session.
      const userId = entry?.label.isRestored === true ? sessionIn(key, entry.value)?.userId : undefined
      const isOrphan = userId !== undefined && !isListed(await space.get(authKey(SESSION_LIST + userId)), key)
      return isOrphan ? null : toText(entry?.value)
    },
    getAndDelete: async (key) => toText(await space.take(authKey(key))),
    async increment(key, ttl) {
      if (!(ttl > 0)) throw badOption(`a rate limit's window must be a number of seconds above 0, but is ${ttl}`)
      return space.count(authKey(key), 1000 * ttl)
    },
    set: async (key, value, ttl = 0) => space.set(authKey(key), value, 1000 * ttl),
    delete: async (key) => space.delete(authKey(key)),
    listKeys: async () => (await space.keys('')).map(unescapeKey),
    clear: () => space.clear(''),
  }
}

/** The inverse of `authKey()`. */
function unescapeKey(key: string): string {
  return key.startsWith('|') ? key.slice(1).replace(/%25|%7C/g, decodeURIComponent) : key
}

function toText(value: unknown): string | null {
  return typeof value === 'number' ? String(value) : ((value as string | undefined) ?? null)
}
