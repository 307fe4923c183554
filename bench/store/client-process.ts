/** An application process that uses a replicated store, a sharded map or Redis, and verifies every result. */
import { createHash } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { HearsayNode, NodeOptions, ReplicatedStore } from 'hearsay'
import { waitUntil } from '../../test/support/wait-until.ts'
import { serveParent } from '../support/forked-process.ts'
import { Stopwatch, type Timing } from '../support/stopwatch.ts'

/** Operations on the keys with the numbers from `first` to `first + count - 1`, modulo `keys`. */
export interface Load {
  readonly type: 'write' | 'read'
  readonly prefix: string
  readonly first: number
  readonly count: number
  readonly keys: number
  readonly inFlight: number
  /** A part of each value, so that a read can tell the latest write from an earlier one. */
  readonly edition: number
  /** Whether each write is timed. */
  readonly isTimed?: boolean
}

/** A command of the parent. `address` is that of Redis, or of a seed. */
export type Command =
  | { readonly type: 'redis'; readonly address: string }
  | { readonly type: 'join'; readonly address: string | undefined }
  | { readonly type: 'store'; readonly folder: string | undefined }
  | { readonly type: 'map'; readonly address: string | undefined; readonly dataDir: string }
  | Load
  /** Waits until the store has this digest. */
  | { readonly type: 'await'; readonly digest: string | undefined }
  /** With `shrinks`, V8 also returns the space that it keeps for new objects, as it does when memory is short. */
  | { readonly type: 'collect-garbage'; readonly shrinks: boolean }
  | { readonly type: 'leave' }

/** The response to every command. */
export interface Status {
  readonly address: string | undefined
  readonly digest: string | undefined
  /** The writes of the last load, if it was timed. */
  readonly timing: Timing | undefined
}

interface Client {
  get(key: string): unknown
  set(key: string, value: string): Promise<unknown>
}

const VALUE_BYTES = 100
const SHRINKING = { type: 'major', execution: 'sync', flavor: 'last-resort' } as const
const NOISE = createHash('shake128', { outputLength: 2 * VALUE_BYTES }).digest('base64')

let node: HearsayNode | undefined
let openStore: (folder: string | undefined) => Promise<ReplicatedStore>
let store: ReplicatedStore | undefined
let client: Client
let timing: Timing | undefined

serveParent<Command, Status>(async (command) => {
  await execute(command)
  return { address: node?.address, digest: store?.digest, timing }
})

/** It imports each library late, so that a restart loads only its own. */
async function execute(command: Command): Promise<unknown> {
  switch (command.type) {
    case 'redis': {
      const { Redis } = await import('ioredis')
      const redis = new Redis(`redis://${command.address}`, { enableAutoPipelining: true })
      client = redis
      return redis.ping()
    }
    case 'join': {
      const [{ createNode }, plugins] = await Promise.all([import('hearsay'), import('hearsay/plugins')])
      const joined = await createNode({ ...nodeOptions(command.address), plugins: [plugins.store()] })
      openStore = (durable) => joined.store('bench', durable === undefined ? {} : { durable })
      node = joined
      return joined.ready()
    }
    case 'store': {
      const opened = (store = await openStore(command.folder))
      client = { get: (key) => opened.get(key)?.text, set: (key, value) => opened.set(key, value) }
      return opened.ready()
    }
    case 'map': {
      const [{ createNode }, { shardedMap }] = await Promise.all([import('hearsay'), import('hearsay/plugins')])
      const { address, dataDir } = command
      const joined = await createNode({ ...nodeOptions(address), dataDir, plugins: [shardedMap()] })
      const map = joined.shardedMap('bench')
      node = joined
      client = map
      return map.ready()
    }
    case 'await':
      return waitUntil('the replicas are equal', () => store?.digest === command.digest, { everyMs: 10 })
    case 'collect-garbage':
      for (let i = 0; i < 2; i++) await sleep(200, command.shrinks ? gc?.(SHRINKING) : gc?.()) // buffers are freed in the background
      return
    case 'leave':
      return node?.close()
    default:
      return run(command)
  }
}

function nodeOptions(seed: string | undefined): Pick<NodeOptions, 'bind' | 'key' | 'join'> {
  return { bind: '127.0.0.1:0', key: Buffer.alloc(32, 1), join: seed ?? [] }
}

/** Consecutive numbers give scattered keys, which are the worst case for a B-tree. */
async function run({ type, prefix, first, count, keys, inFlight, edition, isTimed }: Load): Promise<void> {
  const set = (key: string, value: string): Promise<unknown> => client.set(key, value)
  const stopwatch = isTimed === true ? new Stopwatch() : undefined
  const write = stopwatch?.wrap(set) ?? set
  let next = first
  const work = async (): Promise<void> => {
    while (next < first + count) {
      const number = next++ % keys
      const key = prefix + (Math.imul(number, 0x9e3779b1) >>> 0).toString(36)
      const start = (number + edition) % VALUE_BYTES
      const value = NOISE.slice(start, start + VALUE_BYTES)
      if (type === 'write') await write(key, value)
      else if ((await client.get(key)) !== value) throw new Error(`${key} has a wrong value`)
    }
  }
  await Promise.all(Array.from({ length: inFlight }, work))
  timing = stopwatch?.stop()
}
