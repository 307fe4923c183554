/** An application process that uses either a sharded map or Redis, and verifies every result. */
import { createHash } from 'node:crypto'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { createNode } from 'hearsay'
import { ring, type ShardedMap, shardedMap } from 'hearsay/plugins'
import { serveParent } from '../support/forked-process.ts'
import { Stopwatch, type Timing } from '../support/stopwatch.ts'
import type { AdapterName } from './adapter-clients.ts'
import { type KeyValueClient, mapClient, type RedisSettings, redisClient } from './map-clients.ts'

/** Operations that cycle through the keys from `prefix + 0` to `prefix + (keys - 1)`. */
export interface Load {
  readonly type: 'set' | 'get' | 'getMany' | 'entries' | 'delete' | 'increment'
  readonly prefix: string
  readonly keys: number
  readonly bytes: number
  readonly count: number
  readonly inFlight: number
  readonly ttlMs?: number
  /** The library through which the operations go, if any. */
  readonly adapter?: AdapterName
  /** Whether each operation is timed. */
  readonly isTimed?: boolean
}

/** A command of the parent. */
export type Command =
  | { readonly type: 'hearsay'; readonly seed: string | undefined }
  | ({ readonly type: 'redis' } & RedisSettings)
  | Load
  | { readonly type: 'status' }
  /** Collects garbage. */
  | { readonly type: 'rest' }
  /** Starts to watch the event loop. */
  | { readonly type: 'watch' }

/** The response. Each command fills some of the fields. */
export interface Result {
  readonly address?: string
  /** The longest delay of the event loop since `watch`. */
  readonly blockedMs?: number
  /** The bytes in use on the heap and in buffers. */
  readonly usedBytes?: number
  /** The number of owned keys and backups. */
  readonly copies?: number
  readonly timing?: Timing
}

const delays = monitorEventLoopDelay({ resolution: 10 })
const adapters = new Map<AdapterName, Partial<KeyValueClient>>()
let direct: KeyValueClient
/** The map, or the URL of Redis. */
let backend: ShardedMap | string
let copies = (): number => 0

serveParent<Command, Result>(async (command) => {
  switch (command.type) {
    case 'status':
      return { blockedMs: delays.max / 1e6 - 10, copies: copies() }
    case 'rest': {
      gc?.()
      await sleep(2000) // pages are returned in the background
      const { heapUsed, arrayBuffers } = process.memoryUsage()
      return { usedBytes: heapUsed + arrayBuffers }
    }
    case 'watch':
      delays.enable()
      return {}
    case 'redis':
      direct = redisClient(command)
      backend = command.url
      return {}
    case 'hearsay': {
      const options = { bind: '127.0.0.1:0', key: Buffer.alloc(32, 1), join: command.seed ?? [] }
      const node = await createNode({ ...options, plugins: [ring(), shardedMap()] })
      const map = (backend = node.shardedMap('bench'))
      await map.ready()
      direct = mapClient(map)
      copies = () => node.stats().rings.reduce((sum, { keys, backupKeys }) => sum + keys + backupKeys, 0)
      return { address: node.address }
    }
    default:
      return run(command)
  }
})

/** All adapters share one map. That works, because their keys differ, and none of them is a cache. */
async function clientOf(name: AdapterName): Promise<KeyValueClient> {
  const adapter = (await import('./adapter-clients.ts')).ADAPTERS[name]
  if (!adapters.has(name))
    adapters.set(name, await (typeof backend === 'string' ? adapter.redis(backend) : adapter.hearsay(backend)))
  return adapters.get(name) as KeyValueClient
}

async function run(load: Load): Promise<Result> {
  const operation = operationOf(load.adapter === undefined ? direct : await clientOf(load.adapter), load)
  const stopwatch = load.isTimed === true ? new Stopwatch() : undefined
  const isRight = stopwatch?.wrap(operation) ?? operation
  let next = 0
  const work = async (): Promise<void> => {
    while (next < load.count)
      if (!(await isRight(next++ % load.keys))) throw new Error(`${load.type} has given a wrong result`)
  }
  await Promise.all(Array.from({ length: load.inFlight }, work))
  return stopwatch === undefined ? {} : { timing: stopwatch.stop() }
}

/** Returns a function that runs the operation on a key, and resolves with whether its result is right. */
function operationOf(
  client: KeyValueClient,
  { type, prefix, keys, bytes, ttlMs }: Load,
): (index: number) => Promise<boolean> {
  const noise = createHash('shake128', { outputLength: bytes + 64 }).digest('base64')
  const valueOf = (index: number): string => noise.slice(index % 64, (index % 64) + bytes)
  if (type === 'set') return (i) => client.set(prefix + i, valueOf(i), ttlMs)
  if (type === 'get') return async (i) => (await client.get(prefix + i)) === valueOf(i)
  if (type === 'delete') return (i) => client.delete(prefix + i)
  if (type === 'getMany') {
    const all = Array.from({ length: keys }, (_, i) => prefix + i)
    return async () => (await client.getMany(all)).filter((value, i) => value === valueOf(i)).length === keys
  }
  if (type === 'entries')
    return async () => {
      const found = await client.entries(prefix)
      return found.length === keys && found.every(([key, value]) => value === valueOf(Number(key.slice(prefix.length))))
    }
  const totals: number[] = []
  return async (i) => {
    const total = await client.increment(prefix + i)
    const isNext = total === (totals[i] ?? total - 1) + 1
    totals[i] = total
    return isNext
  }
}
