import { readFileSync } from 'node:fs'
import type { ShardedMap } from 'hearsay/plugins'
import { type ChainableCommander, Redis } from 'ioredis'

/** The operations that a sharded map and Redis have in common. Values are text. */
export interface KeyValueClient {
  get(key: string): Promise<unknown>
  getMany(keys: string[]): Promise<unknown[]>
  /** Resolves with whether it has written the key. */
  set(key: string, value: string, ttlMs?: number): Promise<boolean>
  /** Resolves with whether the key existed. */
  delete(key: string): Promise<boolean>
  increment(key: string): Promise<number>
  entries(prefix: string): Promise<[string, unknown][]>
}

/** How a process uses Redis. */
export interface RedisSettings {
  readonly url: string
  /** The file with the CA's certificate, if the URL has TLS. */
  readonly ca?: string
  /** Whether a write waits until the replica has it. */
  readonly waits?: boolean
}

type AddCommand = (pipeline: ChainableCommander) => ChainableCommander

/** Uses a sharded map with its default codec. */
export function mapClient(map: ShardedMap): KeyValueClient {
  return {
    get: (key) => map.get(key),
    getMany: (keys) => map.getMany(keys),
    set: (key, value, ttlMs) => (ttlMs === undefined ? map.set(key, value) : map.set(key, value, { ttlMs })),
    delete: (key) => map.delete(key),
    increment: async (key) => (await map.increment(key)).value,
    entries: (prefix) => Array.fromAsync(map.entries({ prefix })),
  }
}

/** Uses ioredis, with one pipeline for the commands of each tick. */
export function redisClient({ url, ca, waits = false }: RedisSettings): KeyValueClient {
  const redis = new Redis(url, {
    enableAutoPipelining: true,
    ...(ca !== undefined && { tls: { ca: readFileSync(ca) } }),
  })
  const write = waits ? replicatedWrites(redis) : (add: AddCommand): unknown => add(redis as never)
  return {
    get: async (key) => (await redis.get(key)) ?? undefined,
    getMany: (keys) => redis.mget(keys),
    set: async (key, value, ttlMs) =>
      (await write((to) => (ttlMs === undefined ? to.set(key, value) : to.set(key, value, 'PX', ttlMs)))) === 'OK',
    delete: async (key) => (await write((to) => to.del(key))) === 1,
    increment: async (key) => (await write((to) => to.incr(key))) as number,
    entries: (prefix) => scanRedis(redis, prefix),
  }
}

/** `WAIT` covers all earlier writes of its connection, so one ends each tick's pipeline. */
function replicatedWrites(redis: Redis): (add: AddCommand) => Promise<unknown> {
  let pipeline: ChainableCommander
  let results: ReturnType<ChainableCommander['exec']> | undefined
  const send = async (): ReturnType<ChainableCommander['exec']> => {
    pipeline = redis.pipeline()
    await new Promise((resolve) => process.nextTick(resolve))
    results = undefined
    return pipeline.wait(1, 0).exec()
  }
  return async (add) => {
    results ??= send()
    const index = add(pipeline).length - 1
    const [error, result] = (await results)?.[index] ?? []
    if (error) throw error
    return result
  }
}

/** Sends each `MGET` together with the next `SCAN`, so that a page costs one round trip. */
async function scanRedis(redis: Redis, prefix: string): Promise<[string, unknown][]> {
  const found: [string, unknown][] = []
  const read = async (keys: string[]): Promise<void> => {
    for (const [i, text] of (await redis.mget(keys)).entries()) found.push([keys[i] as string, text])
  }
  const reads: Promise<void>[] = []
  let cursor = '0'
  do {
    const [next, keys] = await redis.scan(cursor, 'MATCH', `${prefix}*`, 'COUNT', 1000)
    if (keys.length > 0) reads.push(read(keys))
    cursor = next
  } while (cursor !== '0')
  await Promise.all(reads)
  return found
}
