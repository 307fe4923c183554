/** An application process that uses either a sharded map or Redis. */
import { deepStrictEqual } from 'node:assert'
import { randomBytes } from 'node:crypto'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import { createNode } from 'hearsay'
import { ring, shardedMap } from 'hearsay/plugins'
import { type ChainableCommander, Redis } from 'ioredis'
import { serveParent } from '../support/forked-process.ts'
import { summarize } from '../support/statistics.ts'

/** A command of the parent. */
export type Command =
  | { readonly type: 'hearsay'; readonly address: string | undefined }
  | { readonly type: 'redis'; readonly address: string | undefined }
  | { readonly type: 'get' | 'set'; readonly from: number; readonly count: number; readonly inFlight: number }
  /** Writes small values, or reads them all `rounds` times and verifies them. */
  | { readonly type: 'fill' | 'scan'; readonly values: keyof typeof SMALL; readonly rounds: number }
  | { readonly type: 'status' }
  /** Collects garbage, and starts to watch the event loop. */
  | { readonly type: 'rest' }

/** The response. Each command fills some of the fields. */
export interface Result {
  readonly address?: string
  readonly medianMs?: number
  readonly maxMs?: number
  /** The longest delay of the event loop since the last `rest`. */
  readonly blockedMs?: number
  /** The number of owned keys and backups. */
  readonly copies?: number
}

type AddCommand = (pipeline: ChainableCommander) => ChainableCommander

const VALUE = randomBytes(100).toString('hex')
const TTL_MS = 3_600_000
const SMALL_KEYS = 10_000
const SMALL = {
  numbers: (i: number): unknown => 7 * i,
  objects: (i: number): unknown => ({ name: `player ${i}`, score: 7 * i }),
}
const delays = monitorEventLoopDelay({ resolution: 10 })
let client: Record<'get' | 'set', (key: string, inFlight: number) => Promise<unknown>>
let bulk: { write(entries: Map<string, unknown>): Promise<unknown>; scan(): Promise<[string, unknown][]> }
let copies = (): number => 0

serveParent<Command, Result>(async (command) => {
  if (command.type === 'status') {
    return { blockedMs: delays.max / 1e6 - 10, copies: copies() }
  }
  if (command.type === 'rest') {
    delays.disable()
    gc?.()
    await sleep(2000) // pages are returned in the background
    delays.reset()
    delays.enable()
    return {}
  }
  if ('values' in command) {
    const entries = new Map(Array.from({ length: SMALL_KEYS }, (_, i) => [`score:${i}`, SMALL[command.values](i)]))
    if (command.type === 'fill') return bulk.write(entries).then(() => ({}))
    const times: number[] = []
    while (times.length < command.rounds) {
      const startedAt = performance.now()
      const found = await bulk.scan()
      times.push(performance.now() - startedAt)
      deepStrictEqual([found.length, new Map(found)], [entries.size, entries])
    }
    return { medianMs: summarize(times).median }
  }
  if (command.type === 'redis') {
    const redis = new Redis(`redis://${command.address}`)
    bulk = {
      write: (entries) => redis.mset(Array.from(entries, ([key, value]) => [key, JSON.stringify(value)]).flat()),
      scan: () => scanRedis(redis),
    }
    const read = batch(redis, (pipeline) => pipeline)
    // WAIT covers all earlier writes of its connection, so no write resolves before the replica has it.
    const write = batch(redis, (pipeline) => pipeline.wait(1, 0))
    client = {
      get: (key, inFlight) => (inFlight === 1 ? redis.get(key) : read((pipeline) => pipeline.get(key))),
      set: (key) => write((pipeline) => pipeline.set(key, VALUE, 'PX', TTL_MS)),
    }
    return {}
  }
  if (command.type === 'hearsay') {
    const options = { bind: '127.0.0.1:0', key: Buffer.alloc(32, 1), join: command.address ?? [] }
    const node = await createNode({ ...options, plugins: [ring(), shardedMap()] })
    const map = node.shardedMap('bench')
    await map.ready()
    client = { get: (key) => map.get(key), set: (key) => map.set(key, VALUE, { ttlMs: TTL_MS }) }
    bulk = {
      write: (entries) => Promise.all(Array.from(entries, ([key, value]) => map.set(key, value))),
      async scan() {
        const found: [string, unknown][] = []
        for await (const entry of map.entries({ prefix: 'score:' })) found.push(entry)
        return found
      },
    }
    copies = () => node.stats().rings.reduce((sum, { keys, backupKeys }) => sum + keys + backupKeys, 0)
    return { address: node.address }
  }
  const times: number[] = []
  let next = 0
  const work = async (): Promise<void> => {
    while (next < command.count) {
      const startedAt = performance.now()
      await client[command.type](`session:${command.from + next++}`, command.inFlight)
      times.push(performance.now() - startedAt)
    }
  }
  await Promise.all(Array.from({ length: command.inFlight }, work))
  const { median, max } = summarize(times)
  return { medianMs: median, maxMs: max }
})

/** Sends each `MGET` together with the next `SCAN`, so that a page costs one round trip. */
async function scanRedis(redis: Redis): Promise<[string, unknown][]> {
  const found: [string, unknown][] = []
  const read = async (keys: string[]): Promise<void> => {
    for (const [i, text] of (await redis.mget(keys)).entries())
      found.push([keys[i] as string, JSON.parse(text as string)])
  }
  const reads: Promise<void>[] = []
  let cursor = '0'
  do {
    const [next, keys] = await redis.scan(cursor, 'MATCH', 'score:*', 'COUNT', 1000)
    if (keys.length > 0) reads.push(read(keys))
    cursor = next
  } while (cursor !== '0')
  await Promise.all(reads)
  return found
}

/** Returns a function that adds a command to the pipeline of the current tick, and waits for that whole pipeline. */
function batch(redis: Redis, finish: AddCommand): (add: AddCommand) => Promise<void> {
  let pipeline: ChainableCommander
  let done: Promise<void> | undefined
  const send = async (): Promise<void> => {
    pipeline = redis.pipeline()
    await new Promise((resolve) => process.nextTick(resolve))
    done = undefined
    for (const [error] of (await finish(pipeline).exec()) ?? []) if (error) throw error
  }
  return (add) => {
    done ??= send()
    add(pipeline)
    return done
  }
}
