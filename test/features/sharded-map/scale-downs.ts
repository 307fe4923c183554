import { randomInt } from 'hearsay-common'
import { SessionStore } from '../../../packages/hearsay/src/adapters/express-session/index.ts'
import { KeyvStore } from '../../../packages/hearsay/src/adapters/keyv/index.ts'
import type { Plugin } from '../../../packages/hearsay/src/index.ts'
import type { RingStats, ShardedMap } from '../../../packages/hearsay/src/plugins.ts'
import { MemoryDisk, virtualNetwork } from '../../../packages/hearsay/src/testing/index.ts'
import { pick, randomStream, SECOND } from '../../simulation/whole-node/plan.ts'
import type { RunOutcome } from '../../support/seed.ts'
import { type MapNode, mapPlugins } from './workload.ts'

const MEMBERS = 10
/** The default `maxBytes`, which is a fifth of the heap limit. */
const MAX_BYTES = 200_000
/** The time after which an overfilled map has shrunk. */
const SHRINK_MS = 480 * SECOND
const CLIENTS = 8
/** Some seeds shrink the protocol's windows, so that it moves one shard per round trip. */
const LEAVE_MS = 30 * SECOND

/** Returns a plugin that gives a node a small heap. The map's default `maxBytes` is a fifth of it. */
export function smallHeap(bytes: number): Plugin {
  return { name: 'small-heap', setup: ({ host }) => (Object.assign(host, { maxHeapBytes: bytes }), {}) }
}

/** Returns the figures of a node's only map. */
export function statsOf(node: { stats(): unknown }): RingStats {
  return (node.stats() as { rings: [RingStats] }).rings[0]
}

interface Member {
  readonly node: MapNode
  readonly map: ShardedMap
  set(key: string, value: string): Promise<unknown>
  get(key: string): Promise<unknown>
  delete(key: string): Promise<unknown>
}

/**
 * Takes a full cache or session map from ten members to between one and three, and back. No operation may fail. A read may
 * find its key evicted, but never an older value, or a key that was deleted.
 */
export async function runScaleDown(seed: number): Promise<[RunOutcome, operations: number]> {
  const random = randomStream(seed, 'scale-down')
  const isCache = seed % 2 === 0
  const survivors = pick([1, 1, 2, 3], random)
  const way = pick(['leave', 'leave in turn', 'leave with disks', 'restart with disks'] as const, random)
  const padding = 'x'.repeat(pick([300, 3000], random))
  const net = virtualNetwork({
    seed,
    latency: pick([0.2, 2], random),
    plugins: [...mapPlugins(), smallHeap(3 * MAX_BYTES)],
  })
  const disk = new MemoryDisk()
  const problems: string[] = []
  let members: Member[] = []
  let operations = 0

  const start = async (): Promise<Member> => {
    const place = way.includes('disks') ? { dataDir: '/data', disk } : { join: members.map(({ node }) => node.address) }
    const node = await net.createNode(place)
    const map = node.shardedMap('m')
    node.on('warning', ({ code, message }) => /INTERNAL|KEYS_LOST/.test(code) && problems.push(message))
    if (isCache) {
      const store = new KeyvStore(map, { evict: true })
      return { node, map, set: store.set.bind(store), get: store.get.bind(store), delete: store.delete.bind(store) }
    }
    const store = new SessionStore(map)
    const get = async (key: string): Promise<unknown> => (await store.get<{ value: string }>(key))?.value
    return { node, map, get, set: (key, value) => store.set(key, { value }), delete: (key) => store.destroy(key) }
  }
  const grow = async (size: number): Promise<void> => {
    const all = [...members]
    while (all.length < size) {
      all.push(await start())
      if (members.length === 0) members = [...all]
    }
    await Promise.all(all.map(({ map }) => map.ready()))
    members = all
  }
  /** The keys of one client, with their values. A deleted key is never written again. */
  const clients = Array.from({ length: CLIENTS }, () => new Map<string, string | undefined>())
  const read = async (key: string, expected: string | undefined): Promise<boolean> => {
    const value = await pick(members, random).get(key)
    if (value !== undefined && value !== expected) problems.push(`${key} has an old value, or is back`)
    return value !== undefined
  }
  const act = async (values: Map<string, string | undefined>): Promise<void> => {
    const value = `${++operations}${padding}`
    const old = randomInt(random, 4) === 0 ? [...values.keys()].at(-1 - randomInt(random, 60)) : undefined
    const key = old !== undefined && values.get(old) !== undefined ? old : `key-${operations}`
    const isDelete = key === old && randomInt(random, 2) === 0
    await (isDelete ? pick(members, random).delete(key) : pick(members, random).set(key, value))
    values.set(key, isDelete ? undefined : value)
    await read(key, values.get(key))
  }
  const runUntil = (isDone: () => boolean, pauseMs: number): Promise<unknown> =>
    Promise.all(
      clients.map(async (values) => {
        while (!isDone()) await act(values).then(() => net.sleep(pauseMs))
      }),
    )
  const withTraffic = async (action: () => Promise<unknown>): Promise<void> => {
    let isDone = false
    await Promise.all([action().finally(() => (isDone = true)), runUntil(() => isDone, 200)])
  }
  const assertMemory = (multiple: number): void => {
    const bytes = Math.max(0, ...net.nodes.map((node) => (node.isClosed ? 0 : (statsOf(node)?.bytes ?? 0))))
    if (bytes > multiple * MAX_BYTES) problems.push(`a member uses ${(bytes / MAX_BYTES).toFixed(1)} times maxBytes`)
  }
  const readAll = async (): Promise<void> => {
    const found = await Promise.all(clients.flatMap((values) => Array.from(values, (entry) => read(...entry))))
    const bytes = found.filter(Boolean).length * (padding.length + 800)
    if (bytes < MAX_BYTES / 2) problems.push('the map has evicted far more than it had to')
  }
  const scaleDown = async (): Promise<void> => {
    const leaving = members.splice(survivors)
    const leave = async ({ node }: Member): Promise<unknown> =>
      problems.push(...(await node.leave({ timeoutMs: LEAVE_MS })).unconfirmed.map(({ message }) => message))
    if (way === 'leave in turn') for (const member of leaving) await leave(member)
    else await Promise.all(leaving.map(leave))
  }
  const play = async (): Promise<void> => {
    await grow(MEMBERS)
    await runUntil(() => members.every(({ node }) => statsOf(node).bytes > 0.9 * MAX_BYTES), 0)
    if (way === 'restart with disks') {
      for (const { node } of members.splice(0)) net.crash(node)
      await grow(survivors)
    } else await withTraffic(scaleDown)
    assertMemory(3.5)
    await net.sleep(SHRINK_MS)
    assertMemory(1.25)
    await readAll()
    await withTraffic(() => grow(MEMBERS))
    await readAll()
  }
  await net.settle(play(), 2 * SHRINK_MS).catch((error: unknown) => problems.push(String(error)))
  const failure =
    problems[0] && `${problems[0]}\n  in a ${isCache ? 'cache' : 'session map'}, ${way}, down to ${survivors}`
  return [{ nodes: MEMBERS, faults: 1, traceHash: net.traceHash, failure }, operations]
}
