import { expect, it } from 'vitest'
import type { HearsayNode, WitnessRecord } from '../../../packages/hearsay/src/index.ts'
import { shardedMap, singleton } from '../../../packages/hearsay/src/plugins.ts'
import {
  MemoryDisk,
  MemoryRecord,
  type VirtualNetwork,
  virtualNetwork,
} from '../../../packages/hearsay/src/testing/index.ts'

type Worker = HearsayNode<readonly [ReturnType<typeof shardedMap>, ReturnType<typeof singleton>]>
type Server = [Worker, ...Worker[]]

/** Starts two servers. Each has some workers on one data directory, and a request to the record takes `latencyMs`. */
async function startPair({ workers = 1, latencyMs = 10, isEphemeral = false, skewMs = 0, seed = 1 }) {
  const net = virtualNetwork({ seed, trace: 'off', plugins: [shardedMap(), singleton()] })
  const record = new MemoryRecord()
  const slowly = async <T>(request: () => Promise<T>) => {
    await net.sleep(latencyMs / 2)
    const result = await request()
    await net.sleep(latencyMs / 2)
    return result
  }
  const witness: WitnessRecord = {
    read: () => slowly(() => record.read()),
    compareAndSet: (expected, next) => slowly(() => record.compareAndSet(expected, next)),
  }
  const servers = { a: [], b: [] } as unknown as Record<'a' | 'b', Server>
  for (const [zone, nodes] of Object.entries(servers)) {
    const disk = Object.assign(new MemoryDisk(() => net.now), { isEphemeral })
    const clockOffsetMs = zone === 'a' ? 0 : skewMs
    for (let i = 0; i < workers; i++) {
      const options = { name: `${zone}${i}`, join: 'a0', zone, dataDir: '/data', disk, witness, clockOffsetMs }
      const node = await net.createNode(options)
      nodes.push(node.on('warning', () => {}))
      await net.settle(node.shardedMap('sessions').ready())
    }
  }
  await net.settle(servers.a[0].shardedMap('sessions').set('user', 'signed in'))
  await net.advance(30_000)
  expect(servers.b[0].quorum.status().voters.map(({ isRecord }) => isRecord)).toEqual([false, false, true])
  return { net, record, ...servers }
}

/** Returns the time until every node has written and read. */
async function timeToServe(net: Pick<VirtualNetwork, 'now' | 'settle'>, nodes: Server) {
  const startedAt = net.now
  const serve = async (node: Server[0]) => {
    await node.shardedMap('sessions').set(node.name, 1)
    return node.shardedMap('sessions').get('user')
  }
  expect(await net.settle(Promise.all(nodes.map(serve)))).toEqual(nodes.map(() => 'signed in'))
  return net.now - startedAt
}

it.each([
  { workers: 8, latencyMs: 40, isEphemeral: false },
  { workers: 8, latencyMs: 40, isEphemeral: true },
  { workers: 1, latencyMs: 400, isEphemeral: true },
])('the other server goes on within 10 s, with %o', async (options) => {
  const { net, record, a, b } = await startPair(options)
  const before = record.requests
  await net.advance(60_000)
  expect(record.requests - before).toBe(6)
  for (const node of a) net.cutPower(node)
  expect(await timeToServe(net, b)).toBeLessThan(10_000)
})

it.each([0, 1, 2, 3])(
  'one server goes on if their link fails, and all workers compete for the record (%i)',
  async (seed) => {
    const { net, a, b } = await startPair({ workers: 4, latencyMs: 40, isEphemeral: seed % 2 === 0, seed })
    net.partition(a, b)
    expect(await timeToServe(net, a)).toBeLessThan(15_000)
    await net.advance(10_000)
    expect(b.map((node) => node.quorum.status().hasQuorum)).not.toContain(true)
  },
)

it.each(['older', 'younger'])('one server goes on if only the packets of the %s are lost', async (age) => {
  const { net, a, b } = await startPair({ isEphemeral: true })
  if (age === 'older') net.partitionOneWay(a, b)
  else net.partitionOneWay(b, a)
  await net.advance(30_000)
  const serving = [a, b].filter(([node]) => node.quorum.status().hasQuorum)
  expect(serving).toHaveLength(1)
  expect(await timeToServe(net, serving[0] as Server)).toBeLessThan(1000)
})

it.each([-7000, 25_000, 3_600_000])('works with a clock that is off by %i ms', async (skewMs) => {
  const { net, record, a, b } = await startPair({ skewMs })
  const before = record.requests
  await net.advance(200_000)
  expect(record.requests - before).toBeLessThanOrEqual(30)
  net.cutPower(a[0])
  expect(await timeToServe(net, b)).toBeLessThan(10_000)
})

it('never runs a singleton on both sides of a broken link', async () => {
  const { net, a, b } = await startPair({ isEphemeral: true })
  const running = new Set()
  let mostAtOnce = 0
  for (const node of [b[0], a[0]]) {
    node.singleton('job', async ({ signal }) => {
      mostAtOnce = Math.max(mostAtOnce, running.add(node.name).size)
      await new Promise((resolve) => signal.addEventListener('abort', resolve))
      running.delete(node.name)
    })
    await net.advance(5000)
  }
  expect([...running]).toEqual(['b0'])
  net.partition(a, b)
  await net.advance(20_000)
  expect([[...running], mostAtOnce]).toEqual([['a0'], 1])
})

it.each(['loses its power', 'is cut off'])(
  'the older server goes on if the other %s together with a third host',
  async (fault) => {
    const net = virtualNetwork({ plugins: [shardedMap(), singleton()] })
    const witness = new MemoryRecord()
    const a = await net.createNode({ name: 'a', witness })
    const b = await net.createNode({ name: 'b', join: 'a', witness })
    const script = await net.createNode({ name: 'script', join: 'a' })
    for (const node of [a, b])
      await net.settle(
        node
          .on('warning', () => {})
          .shardedMap('sessions')
          .set('user', 'signed in'),
      )
    await net.advance(30_000)
    if (fault === 'is cut off') net.partition([a], [b, script])
    else for (const node of [b, script]) net.cutPower(node)
    expect(await timeToServe(net, [a])).toBeLessThan(fault === 'is cut off' ? 15_000 : 10_000)
  },
)

it('lets only one side of a broken link write after 12 s, with the partition option', async () => {
  const net = virtualNetwork()
  const options = { witness: new MemoryRecord(), partition: { expected: 2, policy: 'read-only-minority' } } as const
  const a = await net.createNode({ name: 'a', ...options })
  const b = await net.createNode({ name: 'b', join: 'a', ...options })
  await net.advance(20_000)
  net.partition([a], [b.on('warning', () => {})])
  await net.advance(12_000)
  expect([a, b].filter((node) => node.partition?.mayWrite)).toHaveLength(1)
})
