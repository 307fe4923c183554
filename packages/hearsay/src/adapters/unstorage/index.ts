/** hearsay/unstorage: a driver for unstorage, and so for Nuxt, Nitro and Auth.js, without Redis. */
import { Buffer } from 'node:buffer'
import { badOption, checkOptions, numbers } from 'hearsay-common'
import {
  type EntryClass,
  type ScannedEntry,
  type ShardedMapSource,
  STORE_TIMEOUT,
} from '../../features/sharded-map/index.ts'
import { KeySpace } from '../key-value/key-space.ts'
import { KEYV_SEPARATOR } from '../keyv/stored-form.ts'
import { unstorageClass, unstoragePrefix } from './stored-form.ts'

/** Options for {@link hearsayDriver}. */
export interface UnstorageDriverOptions {
  /**
   * The prefix of the keys, as in the Redis driver. Without it, the driver owns the map: it lists and clears all keys,
   * except those of Keyv, the session store and the rate limiters.
   */
  readonly base?: string | undefined
  /** The TTL of an item that is written without the option `ttl`, in seconds. Default: 0, so the item does not expire. */
  readonly ttl?: number | undefined
  /**
   * Whether the items are a cache, which a full map may evict. A write that fails then deletes the key's old value.
   * Default: `false`, so an item stays until it expires or is removed, and a full map refuses writes, as Redis does.
   */
  readonly evict?: boolean | undefined
  /** How long an operation may take, in milliseconds. Default: 30,000. */
  readonly timeoutMs?: number | undefined
}

/** The part of unstorage's interface `Driver` that {@link hearsayDriver} implements. */
export interface UnstorageDriver {
  readonly name: string
  readonly hasItem: (key: string) => Promise<boolean>
  readonly getItem: (key: string) => Promise<string | number | boolean | object | null>
  readonly getItemRaw: (key: string) => Promise<unknown>
  /** `ttl` is in seconds. */
  readonly setItem: (key: string, value: string, options?: { readonly ttl?: number | undefined }) => Promise<void>
  readonly setItemRaw: (key: string, value: unknown, options?: { readonly ttl?: number | undefined }) => Promise<void>
  readonly removeItem: (key: string) => Promise<void>
  readonly getKeys: (base?: string) => Promise<string[]>
  readonly clear: (base?: string) => Promise<void>
}

/** The prefix of bytes that unstorage has turned into text, as it does for Redis. */
const BASE64 = 'base64:'
/** The classes of the items that are not cached. */
const KEPT: readonly EntryClass[] = ['own', 'credential', 'guard']
const RULES = { base: 'string', ttl: numbers(0), evict: 'boolean', timeoutMs: STORE_TIMEOUT } as const

/**
 * Returns a driver that keeps unstorage's items in a sharded map, under `BASE:KEY`. As with Redis, `watch()` reports only
 * this process's changes, and `dispose()` deletes nothing. The map stays open.
 *
 * @param map - A map, or a promise of it.
 * @throws {HearsayError} `ERR_BAD_OPTION`
 * @example
 * const { createStorage } = await import('unstorage')
 * const node = await createNode({ plugins: [shardedMap()] })
 * const storage = createStorage({ driver: hearsayDriver(node.shardedMap('storage')) })
 * await storage.setItem('users:asha', { plan: 'team' }, { ttl: 60 })
 */
export function hearsayDriver(map: ShardedMapSource, options: UnstorageDriverOptions = {}): UnstorageDriver {
  const { base = '', ttl: defaultTtl = 0, evict = false, timeoutMs } = checkOptions(options, RULES)
  const prefix = unstoragePrefix(base)
  // Unstorage reduces Keyv's separator to one colon, so none of its own keys has that.
  const isItem = ({ key, label }: ScannedEntry): boolean =>
    !key.includes(KEYV_SEPARATOR) && (KEPT.includes(label.class) || (evict && label.class === 'cache'))
  const space = new KeySpace(map, {
    library: 'unstorage',
    prefix,
    timeoutMs,
    evicts: evict,
    classOf: unstorageClass,
    isOwn: prefix === '' ? isItem : undefined,
  })
  const set: UnstorageDriver['setItemRaw'] = async (key, value, given) => {
    const ttl = given?.ttl ?? defaultTtl
    const ttlMs = 1000 * (ttl || 0) // as with Redis, it may be a numeric string
    if (!(ttlMs >= 0)) throw badOption(`the option "ttl" must be a number of seconds from 0, but is ${String(ttl)}`)
    await space.set(key, value instanceof ArrayBuffer ? new Uint8Array(value) : value, ttlMs)
  }
  return {
    name: 'hearsay',
    hasItem: async (key) => (await space.get(key)) !== undefined,
    async getItem(key) {
      const value = await space.get(key)
      return value instanceof Uint8Array ? BASE64 + Buffer.from(value).toString('base64') : (value ?? null)
    },
    async getItemRaw(key) {
      const value = await space.get(key)
      if (typeof value === 'string' && value.startsWith(BASE64))
        return Buffer.from(value.slice(BASE64.length), 'base64')
      return value instanceof Uint8Array ? Buffer.from(value) : (value ?? null)
    },
    setItem: set,
    setItemRaw: set,
    removeItem: (key) => space.delete(key),
    getKeys: (start = '') => space.keys(unstoragePrefix(start)),
    clear: (start = '') => space.clear(unstoragePrefix(start)),
  }
}
