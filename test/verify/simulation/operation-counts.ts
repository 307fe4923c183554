import { getHeapStatistics } from 'node:v8'
import { RateLimitStore } from '../../../packages/hearsay/src/adapters/express-rate-limit/index.ts'
import { SessionStore } from '../../../packages/hearsay/src/adapters/express-session/index.ts'
import { cache, ring, type ShardedMap, shardedMap, store } from '../../../packages/hearsay/src/plugins.ts'
import { virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { VirtualHost } from '../../../packages/hearsay/src/testing/virtual-host.ts'
import { VirtualSocket } from '../../../packages/hearsay/src/testing/virtual-tcp.ts'
import { builtScript } from '../../support/project.ts'
import { runProgram } from '../../support/run-program.ts'
import type { Check } from '../check.ts'

const NODES = 8
const SECONDS = 20
const KINDS = ['datagrams', 'writes', 'bytes', 'timers'] as const
/** How far a count may exceed its recorded value: by a share, plus an amount that covers the counts near zero. */
const TOLERANCE = { share: 0.1, amount: 0.05 }
const PAYLOAD = new Uint8Array(1024)

/** The calls of all nodes to their hosts. `timers` includes the callbacks that wait for the next turn. */
type Counts = Record<(typeof KINDS)[number], number>

/**
 * The cost of one operation among eight encrypted nodes, beyond that of the last idle cluster above it. Lower a number
 * when you have made an operation cheaper. Raise one only if the change is worth that cost.
 */
const RECORDED = {
  'idle second': { datagrams: 30, writes: 0, bytes: 3399, timers: 32.2 },
  'message of 1 KiB, every node publishing': { datagrams: 0, writes: 7.03, bytes: 7647, timers: 1.56 },
  'message of 1 KiB, one node publishing': { datagrams: 0.66, writes: 7.49, bytes: 7637, timers: 3.66 },
  'burst of 100 messages of 100 bytes': { datagrams: 1.26, writes: 9.38, bytes: 71_262, timers: 6.11 },
  'request of 1 KiB': { datagrams: 0, writes: 2.02, bytes: 2116, timers: 1.1 },
  'request of 1 MB': { datagrams: 0, writes: 34.98, bytes: 2_000_870, timers: 9.8 },
  'ring request': { datagrams: 0, writes: 1.78, bytes: 109, timers: 1.36 },
  'cache invalidation': { datagrams: 14, writes: 0, bytes: 1051, timers: 2 },
  'store write of 1 KiB': { datagrams: 0, writes: 8.6, bytes: 7746, timers: 3.71 },
  'idle second with a map': { datagrams: 68, writes: 0, bytes: 8270, timers: 51.4 },
  'map read': { datagrams: 0, writes: 1.55, bytes: 69, timers: 1.13 },
  'map write of 1 KiB': { datagrams: 0, writes: 4.66, bytes: 2212, timers: 2.13 },
  'burst of 64 map reads': { datagrams: 0, writes: 14.12, bytes: 1460, timers: 4.45 },
  'burst of 64 map writes': { datagrams: 0, writes: 131.19, bytes: 11_864, timers: 19.2 },
  '64 callers that each increment one key 10 times': { datagrams: 0, writes: 78.78, bytes: 25_080, timers: 55.38 },
  'web request with a rate limit and a session': { datagrams: 0, writes: 5.04, bytes: 384, timers: 3.63 },
  'idle second with keys that expire': { datagrams: 67.15, writes: 0, bytes: 8157, timers: 51.1 },
} satisfies Record<string, Counts>

/**
 * The bytes that one operation allocates on the heap, in all nodes and in the virtual network, beyond those of an idle
 * map. The contents of buffers are not on the heap.
 */
const RECORDED_ALLOCATIONS = {
  'map read': 24_600,
  'map write of 1 KiB': 56_000,
  'burst of 64 map reads': 312_000,
  'burst of 64 map writes': 1_140_000,
  '64 callers that each increment one key 10 times': 2_550_000,
  'web request with a rate limit and a session': 58_200,
} satisfies Partial<Record<keyof typeof RECORDED, number>>

type Allocations = Record<keyof typeof RECORDED_ALLOCATIONS, number>

type Node = Awaited<ReturnType<ReturnType<typeof createNetwork>['createNode']>>

/** An operation that is repeated at a steady rate. */
interface Workload {
  readonly perSecond: number
  /** Opens the feature on a node, and returns a function that performs one operation there. */
  open(node: Node): Promise<(index: number) => unknown> | ((index: number) => unknown)
  /** Whether the nodes take turns. Otherwise the first performs all operations. */
  readonly isEveryNode?: boolean
}

const WORKLOADS: Readonly<Record<keyof typeof RECORDED, Workload>> = {
  'idle second': { perSecond: 1, open: () => () => {} },
  'message of 1 KiB, every node publishing': { perSecond: 160, isEveryNode: true, open: (node) => publisher(node, 1) },
  'message of 1 KiB, one node publishing': { perSecond: 20, open: (node) => publisher(node, 1) },
  'burst of 100 messages of 100 bytes': { perSecond: 10, open: (node) => publisher(node, 100, 100) },
  'request of 1 KiB': { perSecond: 100, open: (node) => caller(node, PAYLOAD) },
  'request of 1 MB': { perSecond: 1, open: (node) => caller(node, new Uint8Array(1_000_000)) },
  'ring request': {
    perSecond: 100,
    async open(node) {
      const counters = node.ring('counters', { handle: () => 1 })
      await counters.ready()
      return (index) => counters.request(`key ${index}`, 1)
    },
  },
  'idle second with a map': { perSecond: 1, open: (node) => withMap(node, () => {}) },
  'map read': { perSecond: 100, open: (node) => withMap(node, (map, index) => map.get(`key ${index}`)) },
  'map write of 1 KiB': {
    perSecond: 100,
    open: (node) => withMap(node, (map, index) => map.set(`key ${index}`, PAYLOAD)),
  },
  'burst of 64 map reads': {
    perSecond: 10,
    open: (node) =>
      withMap(node, (map, index) => Promise.all(Array.from({ length: 64 }, (_, i) => map.get(`${index} ${i}`)))),
  },
  'burst of 64 map writes': {
    perSecond: 10,
    open: (node) =>
      withMap(node, (map, index) => Promise.all(Array.from({ length: 64 }, (_, i) => map.set(`${index} ${i}`, i)))),
  },
  '64 callers that each increment one key 10 times': {
    perSecond: 2,
    open: (node) =>
      withMap(node, (map, index) => {
        const increment = async (): Promise<void> => {
          for (let i = 0; i < 10; i++) await map.increment(`key ${index}`)
        }
        return Promise.all(Array.from({ length: 64 }, increment))
      }),
  },
  'idle second with keys that expire': {
    perSecond: 1,
    async open(node) {
      const map = node.shardedMap('map')
      await Promise.all(Array.from({ length: 20 }, (_, i) => map.set(`${node.name} ${i}`, i, { ttlMs: 3_600_000 })))
      return () => {}
    },
  },
  'web request with a rate limit and a session': {
    perSecond: 100,
    async open(node) {
      const maps = [node.shardedMap('limits'), node.shardedMap('sessions')] as const
      const limits = new RateLimitStore(maps[0])
      const sessions = new SessionStore(maps[1])
      await Promise.all(maps.map((map) => map.ready()))
      return async (index) => {
        const user = `user ${index % 100}`
        await limits.increment(user)
        const session = await sessions.get(user)
        await (session === null ? sessions.set(user, {}) : sessions.touch(user, session))
      }
    },
  },
  'cache invalidation': {
    perSecond: 20,
    open(node) {
      const prices = node.cache('prices')
      return (index) => prices.invalidate(`key ${index}`)
    },
  },
  'store write of 1 KiB': {
    perSecond: 20,
    async open(node) {
      const stock = await node.store('stock')
      await stock.ready()
      return (index) => stock.set(`key ${index}`, PAYLOAD)
    },
  },
}

/** Guards speed with counts that are the same on every machine. */
export const check: Check = {
  name: 'operation-counts',
  title: 'no operation needs more datagrams, writes, bytes, timers or allocations than was recorded',
  async run(_size, report) {
    let idle: Counts | undefined
    for (const [name, recorded] of Object.entries(RECORDED)) {
      report.progress(name)
      if (name.startsWith('idle')) idle = undefined
      const workload = WORKLOADS[name as keyof typeof RECORDED]
      const perSecond = await countPerSecond(workload)
      const figures = KINDS.map((kind) => {
        const count = (perSecond[kind] - (idle?.[kind] ?? 0)) / workload.perSecond
        const limit = recorded[kind] * (1 + TOLERANCE.share) + TOLERANCE.amount
        report.expect(count <= limit, `${name}: ${count.toFixed(2)} ${kind}, but ${recorded[kind]} were recorded`)
        return `${kind}: ${count.toFixed(kind === 'bytes' ? 0 : 2)}`
      })
      report.figure(name, figures.join(', '))
      report.expect(perSecond.bytes > (idle?.bytes ?? 0), `${name}: nothing was counted`)
      idle ??= perSecond
    }
    report.progress('allocations')
    const allocations = await allocationsInNewProcess()
    for (const [name, recorded] of Object.entries(RECORDED_ALLOCATIONS)) {
      const bytes = allocations[name as keyof Allocations]
      report.figure(`${name}, allocated bytes`, String(bytes))
      report.expect(bytes > 0, `${name}: no allocation was counted`)
      const limit = recorded * (1 + TOLERANCE.share)
      report.expect(bytes <= limit, `${name}: ${bytes} allocated bytes, but ${recorded} were recorded`)
    }
  },
}

/** Optimized code allocates less. In its predictable mode, V8 optimizes at the same points in every run. */
async function allocationsInNewProcess(): Promise<Allocations> {
  const script = builtScript('test/verify/allocations-process.js')
  const { code, stdout, stderr } = await runProgram(process.execPath, ['--predictable', script])
  if (code !== 0) throw new Error(`could not count the allocations: ${stderr}`)
  return JSON.parse(stdout) as Allocations
}

/** Measures the workloads of {@link RECORDED_ALLOCATIONS} in this process. */
export async function measureAllocations(): Promise<Record<string, number>> {
  const bytesPerSecond = async (workload: Workload): Promise<number> => (await during(workload, allocatedBy)) / SECONDS
  const idle = await bytesPerSecond(WORKLOADS['idle second with a map'])
  const allocations: Record<string, number> = {}
  for (const name of Object.keys(RECORDED_ALLOCATIONS)) {
    const workload = WORKLOADS[name as keyof Allocations]
    allocations[name] = Math.round(((await bytesPerSecond(workload)) - idle) / workload.perSecond)
  }
  return allocations
}

async function allocatedBy(work: () => Promise<void>): Promise<number> {
  const before = getHeapStatistics().total_allocated_bytes
  await work()
  return getHeapStatistics().total_allocated_bytes - before
}

function createNetwork() {
  return virtualNetwork({ seed: 1, trace: 'off', plugins: [cache(), ring(), shardedMap(), store()] })
}

function publisher(node: Node, messages: number, bytes: number = PAYLOAD.length): () => unknown {
  const topic = node.topic('events').on('message', () => {})
  return () => Promise.all(Array.from({ length: messages }, () => topic.publish(PAYLOAD.subarray(0, bytes))))
}

async function withMap(
  node: Node,
  run: (map: ShardedMap, index: number) => unknown,
): Promise<(index: number) => unknown> {
  const map = node.shardedMap('map')
  await map.ready()
  return (index) => run(map, index)
}

function caller(node: Node, payload: Uint8Array): () => unknown {
  node.handle('echo', (request: Uint8Array) => request)
  return () => node.request('n1', 'echo', payload)
}

async function countPerSecond(workload: Workload): Promise<Counts> {
  const counts = await during(workload, countDuring)
  for (const kind of KINDS) counts[kind] /= SECONDS
  return counts
}

/** Runs a workload in a new cluster, and measures {@link SECONDS} of it. */
async function during<T>(workload: Workload, measure: (work: () => Promise<void>) => Promise<T>): Promise<T> {
  const { perSecond, isEveryNode } = workload
  const net = createNetwork()
  const swim = { pushPullIntervalMs: 0 } // a rare, large exchange would only add noise
  const nodes = await net.createCluster(NODES, (i) => ({ name: `n${i}`, key: new Uint8Array(32), swim }))
  const operations = await net.settle(Promise.all(nodes.map(async (node) => workload.open(node))))
  const results: unknown[] = []
  const runFor = async (duration: number): Promise<void> => {
    for (let i = 0; i < duration * perSecond; i++) {
      results.push(operations[isEveryNode === true ? i % NODES : 0]?.(results.length))
      await net.advance(1000 / perSecond)
    }
  }
  await net.advance(30_000) // the gossip about the joins ends
  await runFor(2) // the connections open
  const measured = await measure(() => runFor(SECONDS))
  await net.settle(Promise.all(results))
  return measured
}

async function countDuring(work: () => Promise<void>): Promise<Counts> {
  const counts = { datagrams: 0, writes: 0, bytes: 0, timers: 0 }
  const restores = [
    observe(VirtualHost.prototype, 'send', (bytes: Uint8Array) => {
      counts.datagrams++
      counts.bytes += bytes.length
    }),
    observe(VirtualSocket.prototype, 'write', (bytes: Uint8Array, hasMore?: boolean) => {
      if (hasMore !== true) counts.writes++
      counts.bytes += bytes.length
    }),
    ...['setTimer', 'schedule', 'defer'].map((method) => observe(VirtualHost.prototype, method, () => counts.timers++)),
  ]
  try {
    await work()
    return counts
  } finally {
    for (const restore of restores) restore()
  }
}

/** Calls a listener before each call of a method, and returns a function that ends that. */
function observe(prototype: object, method: string, listener: (...args: never[]) => unknown): () => void {
  const original = Reflect.get(prototype, method) as (...args: never[]) => unknown
  Reflect.set(prototype, method, function (this: unknown, ...args: never[]) {
    listener(...args)
    return original.apply(this, args)
  })
  return () => void Reflect.set(prototype, method, original)
}
