import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { type DataNetwork, dataNetwork, type DataNode } from '../../../../../test/support/data-node.ts'
import { createProbes } from '../../index.ts'
import { cache, ring, singleton } from '../../plugins.ts'
import { MemoryDisk, type VirtualNodeOptions, virtualNetwork } from '../../testing/index.ts'
import type { Plugin } from '../plugin.ts'
import { VirtualHost } from '../../testing/virtual-host.ts'
import { bySize } from '../../../../../test/support/size.ts'

const aliveCount = (node: Pick<DataNode, 'members'>): number =>
  node.members().filter(({ status }) => status === 'alive').length

/** Starts the nodes `n0`, `n1` and so on, and waits until they are in one cluster. */
async function startAll(
  net: DataNetwork,
  size: number,
  optionsOf: (index: number) => VirtualNodeOptions<readonly Plugin[]>,
): Promise<[DataNode, DataNode, DataNode, ...DataNode[]]> {
  for (let i = 0; i < size; i++) await net.createNode({ name: `n${i}`, ...optionsOf(i) })
  await net.until(() => net.nodes.every((node) => aliveCount(node) === size))
  await net.advance(40_000)
  return net.nodes as never
}

/** Returns the number of nodes that become ready within a time. */
async function countReady(net: DataNetwork, nodes: readonly DataNode[], withinMs: number): Promise<number> {
  let count = 0
  for (const node of nodes)
    node.ready({ timeoutMs: Infinity }).then(
      () => count++,
      () => {},
    )
  await net.advance(withinMs, () => count === nodes.length)
  return count
}

describe('a seed that restarts', () => {
  // regression: rolling-restart-with-one-seed-loses-the-store
  it.for<[string, (index: number) => VirtualNodeOptions]>([
    ['one seed', () => ({ join: 'n0' })],
    ['a first node without seeds', (i) => ({ join: i === 0 ? [] : 'n0' })],
    ['each node listing those before it', (i) => ({ join: ['n0', 'n1'].slice(0, i) })],
    ['one seed and no UDP', () => ({ join: 'n0', transport: 'tcp' })],
  ])('keeps a store through a rolling restart with %s', async ([, optionsOf]) => {
    for (let seed = 1; seed <= bySize(1, 3); seed++) {
      const net = dataNetwork({ seed })
      const nodes = await startAll(net, 3, optionsOf)
      const [first] = await Promise.all(nodes.map((node) => node.store('flags')))
      await net.settle(first?.set('beta', 'on', { replicas: 2 }) as Promise<unknown>)
      await net.advance(seed * 3100)
      for (const node of nodes) {
        await net.settle(node.leave())
        await net.advance(1000)
        const flags = await (await net.restart(node)).store('flags')
        await net.settle(flags.ready())
        expect(flags.get('beta'), `${node.name}, seed ${seed}`).toBeDefined()
      }
    }
  })

  it.for<[string, number, (net: DataNetwork, seed: DataNode) => Promise<DataNode>]>([
    ['after ten minutes', 600_000, (net, seed) => net.restart(seed)],
    ['at another address', 20_000, (net, seed) => net.replace(seed, { name: seed.name })],
    [
      'and blocks its event loop at once',
      20_000,
      async (net, seed) => {
        const restarted = await net.restart(seed)
        await net.advance(1)
        net.block(restarted, 5000)
        return restarted
      },
    ],
  ])('is found before it is ready, if it returns %s', async ([, downMs, restart]) => {
    const net = dataNetwork()
    const [seed] = await startAll(net, 4, () => ({ join: 'n0' }))
    await net.settle(seed.leave())
    await net.advance(downMs)
    const restarted = await restart(net, seed)
    await net.settle(restarted.ready())
    expect(aliveCount(restarted)).toBe(4)
  })

  it('is found at another address that a discovery source has just begun to return', async () => {
    const net = dataNetwork()
    const disk = new MemoryDisk(() => net.now) // shared by all machines
    disk.writeFile('/seeds', '10.0.0.0')
    const [seed] = await startAll(net, 3, () => ({ join: 'file:/seeds', disk }))
    await net.settle(seed.leave())
    await net.advance(5000)
    disk.writeFile('/seeds', '10.0.0.3')
    const restarted = await net.createNode({ name: seed.name, join: 'file:/seeds', disk })
    await net.settle(restarted.ready())
    expect(aliveCount(restarted)).toBe(3)
  })

  it('is a member for the features no earlier than for members(), after it was pruned', async () => {
    const net = virtualNetwork({ plugins: [ring()] })
    net.onNode((node) => {
      const jobs = node.ring('jobs')
      net.setInterval(() => node.isClosed || jobs.members(), 1) // throws for an owner that the node does not list
    })
    const [seed, other] = (await net.createCluster(3, { join: 'node-1' })) as unknown as [DataNode, DataNode]
    await net.settle(other.ready())
    net.crash(seed)
    await net.until(() => other.member('node-1')?.status === 'failed')
    await net.settle(other.remove('node-1', { prune: true }))
    await net.advance(3000)
    await net.restart(seed)
    await net.advance(3000)
    expect(aliveCount(other)).toBe(3)
  })

  it.for([false, true])('is found if a deploy has only just made it the seed (strict mode: %s)', async (strict) => {
    const net = dataNetwork({ strict })
    const [, next] = await startAll(net, 3, () => ({ join: 'n0' }))
    await net.settle(next.leave())
    await net.advance(10_000)
    const restarted = await net.restart(next, { join: 'n1' })
    await net.settle(restarted.ready())
    expect(aliveCount(restarted)).toBe(3)
  })

  it('is found if it has become the seed in a deploy that stopped six members at once', async () => {
    const net = dataNetwork()
    const [, next, ...others] = await startAll(net, 8, () => ({ join: 'n0' }))
    await net.settle(next.leave())
    await net.settle(Promise.all(others.slice(1).map((node) => node.leave())))
    const restarted = await net.restart(next, { join: 'n1' })
    await net.settle(restarted.ready())
    expect(aliveCount(restarted)).toBe(3)
  })

  it('is found after such a deploy by the old seed, which has no seeds of its own', async () => {
    const net = dataNetwork()
    const [, next] = await startAll(net, 2, (i) => ({ join: i === 0 ? [] : 'n0' }))
    await net.settle(next.leave())
    const restarted = await net.restart(next, { join: 'n1' })
    await net.settle(restarted.ready())
    expect(aliveCount(restarted)).toBe(2)
  })

  it('stays away from its former cluster if it has no seeds, or those of another cluster', async () => {
    const net = dataNetwork()
    const [seed, moved, retired] = await startAll(net, 3, () => ({ join: 'n0' }))
    await net.createNode({ name: 'other' })
    await net.settle(Promise.all([moved.leave(), retired.leave()]))
    const restarted = [await net.restart(moved, { join: ['n1', 'other'] }), await net.restart(retired, { join: [] })]
    await net.advance(60_000)
    expect([seed, ...restarted].map(aliveCount)).toEqual([1, 2, 1])
  })

  it('is found if it has missed a key rotation', async () => {
    const net = dataNetwork()
    const [seed, other] = await startAll(net, 3, () => ({ join: 'n0', key: new Uint8Array(32), keyring: '/keyring' }))
    await net.settle(seed.leave())
    const rotate = async (): Promise<void> => {
      for await (const _ of other.keys.rotate());
    }
    await net.settle(rotate())
    await net.advance(180_000)
    const restarted = await net.restart(seed)
    await net.settle(restarted.ready())
    expect(aliveCount(restarted)).toBe(3)
  })

  it('is found if a firewall blocks UDP', async () => {
    const net = dataNetwork()
    net.drop('udp')
    const [seed] = await startAll(net, 3, () => ({ join: 'n0' }))
    await net.settle(seed.leave())
    await net.advance(1000)
    const restarted = await net.restart(seed)
    await net.settle(restarted.ready())
    expect(aliveCount(restarted)).toBe(3)
  })

  // regression: restarted-seeds-form-a-second-majority
  it.for([
    { seeds: ['n0'], size: 3 },
    { seeds: ['n0', 'n1', 'n2'], size: 5 },
  ])('forms no second majority with the other seeds $seeds, after the cluster has grown', async ({ seeds, size }) => {
    const net = virtualNetwork({ plugins: [singleton()] })
    let running = 0
    let maxRunning = 0
    const task = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
      maxRunning = Math.max(maxRunning, ++running)
      await new Promise((resolve) => signal.addEventListener('abort', resolve))
      running--
    }
    net.onNode((node) => node.singleton('billing', task, { requireQuorum: true }))
    for (let i = 0; i < size; i++) {
      await net.createNode({ name: `n${i}`, join: seeds, partition: { expected: seeds.length } })
      if (i + 1 === seeds.length) await net.advance(12_000)
    }
    await net.advance(22_000)
    const stopped = net.nodes.slice(0, seeds.length)
    for (const node of stopped) await net.settle(node.leave())
    await net.advance(20_000)
    for (const node of stopped) await net.restart(node)
    await net.advance(35_000)
    expect([running, maxRunning]).toEqual([1, 1])
  })

  it('gets the only copy from a node that leaves, even if it has started a second cluster', async () => {
    const net = dataNetwork()
    const [seed, holder] = await startAll(net, 2, () => ({ join: 'n0' }))
    await net.settle((await holder.store('flags')).set('beta', 'on'))
    await net.settle(seed.leave())
    const heal = net.partition([seed], [holder])
    const flags = await (await net.restart(seed)).store('flags')
    await net.settle(flags.ready())
    heal()
    expect(await net.settle(holder.leave())).toEqual({ unconfirmed: [] })
    expect(flags.get('beta')).toBeDefined()
  })

  it('costs the cluster about six pings per second if it never returns', async () => {
    const packetsPerMinute = async (hasRetiredSeed: boolean): Promise<number> => {
      const net = dataNetwork()
      const [, , , retired] = await startAll(net, 4, () => ({ join: ['n0', 'n1', hasRetiredSeed ? 'n3' : 'n2'] }))
      await net.settle((retired as DataNode).leave())
      await net.advance(310_000)
      const before = net.counters.datagramsSent
      await net.advance(60_000)
      return net.counters.datagramsSent - before
    }
    expect(await packetsPerMinute(true)).toBeLessThan((await packetsPerMinute(false)) + 7 * 60)
  })
})

describe('a cold start without one machine', () => {
  /** Cuts the power of all nodes, and starts all but the first ones again, whose machines stay switched off. */
  async function restartWithout(net: DataNetwork, nodes: readonly DataNode[], lost = 1): Promise<DataNode[]> {
    for (const node of nodes) net.cutPower(node)
    const restarted: DataNode[] = []
    for (const node of nodes.slice(lost)) restarted.push(await net.restart(node))
    return restarted
  }

  // regression: one-dead-seed-blocks-cold-start-virtual
  it.for([
    { size: 10, join: ['n0'], snapshot: '/snapshot' },
    { size: 10, join: ['n0', 'n1'], snapshot: '/snapshot' },
    { size: 10, join: ['n0', 'n1'], snapshot: false },
    { size: 3, join: ['n0', 'n1', 'n2'], snapshot: false },
  ] as const)('succeeds with $size nodes, the seeds $join, and snapshot $snapshot', async ({ size, ...options }) => {
    const net = dataNetwork()
    const restarted = await restartWithout(net, await startAll(net, size, () => options))
    expect(await countReady(net, restarted, 35_000)).toBe(size - 1)
    expect(restarted.map(aliveCount)).toEqual(restarted.map(() => size - 1))
  })

  const agent: Plugin = { name: 'agent', setup: ({ membership }) => (membership.restartWithMajority(), {}) }
  it.for([
    { who: 'two of three agents', plugins: [agent], size: 3, lost: 1, waitMs: 20_000 },
    { who: 'three of five agents, with one of three seeds,', plugins: [agent], size: 5, lost: 2, waitMs: 30_000 },
    {
      who: 'two of three applications, whose maps may be on the third,',
      plugins: [],
      size: 3,
      lost: 1,
      waitMs: 30_000,
    },
  ])('lets $who restart from snapshots after $waitMs ms', async ({ plugins, size, lost, waitMs }) => {
    const net = dataNetwork()
    const nodes = await startAll(net, size, () => ({ join: ['n0', 'n1', 'n2'], snapshot: '/snapshot', plugins }))
    const restarted = await restartWithout(net, nodes, lost)
    expect([await countReady(net, restarted, waitMs), await countReady(net, restarted, 3000)]).toEqual([0, size - lost])
  })

  it('takes no agent for failed that is cut off for 15 seconds while the others restart', async () => {
    const net = dataNetwork()
    const nodes = await startAll(net, 3, () => ({ join: ['n0', 'n1', 'n2'], snapshot: '/snapshot', plugins: [agent] }))
    const [running, ...others] = nodes
    const restarted = await restartWithout(net, others, 0)
    const heal = net.partition([running], restarted)
    expect(await countReady(net, restarted, 15_000)).toBe(0)
    expect(restarted.map((node) => node.member('n0')?.status)).not.toContain('failed')
    heal()
    expect(await countReady(net, restarted, 5000)).toBe(2)
    expect(restarted.map(aliveCount)).toEqual([3, 3])
  })

  it('waits only briefly for mute name servers after an outage', async () => {
    const net = dataNetwork()
    const nodes = await startAll(net, 3, () => ({ join: ['n0', 'n1', 'n2'], snapshot: '/snapshot' }))
    const mute = vi.spyOn(VirtualHost.prototype, 'resolve').mockImplementation(function (
      this: VirtualHost,
      host,
      port,
    ) {
      const peer = this.book.internText(host, port)
      return new Promise((resolve) => peer !== undefined && resolve([peer]))
    })
    onTestFinished(() => mute.mockRestore())
    expect(await countReady(net, await restartWithout(net, nodes, 0), 5500)).toBe(3)
  })

  it('joins a running minority instead, if the only seed is lost', async () => {
    for (let seed = 1; seed <= 3; seed++) {
      const net = dataNetwork({ seed })
      const nodes = await startAll(net, 12, () => ({ join: 'n0', snapshot: '/snapshot', rejoin: true }))
      await net.settle(Promise.all(nodes.slice(0, -1).map((node) => node.leave())))
      const restarted: DataNode[] = []
      for (const node of nodes.slice(1, -1)) restarted.push(await net.restart(node))
      await net.settle(Promise.race(restarted.map((node) => node.ready())))
      expect(restarted.some((node) => node.member('n11')?.status === 'alive')).toBe(true)
    }
  })

  it('does not take the minority of a long partition for the whole cluster', async () => {
    const net = dataNetwork()
    const nodes = await startAll(net, 5, () => ({ join: 'n0', snapshot: '/snapshot' }))
    net.partition(nodes.slice(0, 3), nodes.slice(3))
    await net.advance(120_000)
    expect(await countReady(net, await restartWithout(net, nodes.slice(3), 0), 120_000)).toBe(0)
  })

  it('waits 30 seconds for a seed that is paused', async () => {
    const net = dataNetwork()
    const [paused, ...others] = await startAll(net, 3, () => ({ join: ['n0', 'n1', 'n2'] }))
    net.pause(paused)
    const restarted = await restartWithout(net, others, 0)
    expect([await countReady(net, restarted, 30_000), await countReady(net, restarted, 3000)]).toEqual([0, 2])
  })

  it('needs bootstrap() if half of the machines of a quorum are lost, and the finding and the warning name it', async () => {
    const net = dataNetwork()
    const nodes = await startAll(net, 4, () => ({
      join: ['n0', 'n1', 'n2'],
      snapshot: '/snapshot',
      partition: { expected: 4 },
    }))
    const [seed, other] = (await restartWithout(net, nodes, 2)) as [DataNode, DataNode]
    const warnings: string[] = []
    other.on('warning', ({ message }) => warnings.push(message))
    expect(await countReady(net, [seed, other], 120_000)).toBe(0)
    const finding = () => seed.findings().find(({ code }) => code === 'ERR_NO_SEED')
    expect(finding()?.advice).toContain('hearsay bootstrap')
    expect(warnings.join()).toContain('node.bootstrap()')
    expect([other.bootstrap(), other.bootstrap()]).toEqual([true, false])
    expect(await countReady(net, [seed, other], 1000)).toBe(2)
    expect(finding()).toBeUndefined()
  })
})

describe('a node whose name is taken', () => {
  // regression: same-name-is-silent-and-ready
  it('is not ready and says why, if its only other seed has the same name', async () => {
    const net = dataNetwork()
    const join = ['10.0.0.0', '10.0.0.1']
    const twins = [await net.createNode({ name: 'ubuntu', join }), await net.createNode({ name: 'ubuntu', join })]
    const probes = twins.map((node) => createProbes(node))
    await net.advance(60_000)
    expect(probes.map(({ ready }) => ready().status)).toEqual([503, 503])
    for (const node of twins) expect(node.findings()).toMatchObject([{ code: 'ERR_NAME_CONFLICT' }])
    net.crash(twins[1] as DataNode)
    await net.settle(twins[0]?.ready() as Promise<void>, 20_000)
    expect(twins[0]?.findings()).toEqual([])
  })

  it('is not ready in a cluster that lists the other node, until that one has failed', async () => {
    const net = dataNetwork()
    const [seed, , holder] = await startAll(net, 3, () => ({ join: 'n0' }))
    const twin = await net.createNode({ name: holder.name, join: 'n0' })
    expect(await countReady(net, [twin], 60_000)).toBe(0)
    expect(twin.findings()).toMatchObject([{ code: 'ERR_NAME_CONFLICT' }])
    net.cutPower(holder)
    await net.settle(twin.ready(), 20_000)
    expect([seed.member(twin.name)?.address, twin.findings()]).toEqual([twin.address, []])
  })
})

it('the cache of a replacement for a lost machine is ready long before failedTimeoutMs', async () => {
  const net = virtualNetwork({ plugins: [cache()] })
  const nodes = await net.createCluster(3)
  await net.settle(Promise.all(nodes.map((node) => node.cache('prices').ready())))
  const replacement = await net.replace(nodes[2] as (typeof nodes)[number])
  await expect(net.settle(replacement.cache('prices').ready(), 20_000)).resolves.toBeUndefined()
})
