import { describe, expect, it } from 'vitest'
import { type DataNetwork, dataNetwork, type DataNode } from '../../../../../test/support/data-node.ts'
import { GCounter } from '../../index.ts'
import { shardedMap, singleton } from '../../plugins.ts'
import { type VirtualNodeOptions, virtualNetwork } from '../../testing/index.ts'

const keyOf = (byte: number): Uint8Array => new Uint8Array(32).fill(byte)
const namesOf = (node: Pick<DataNode, 'members'>, wanted = 'alive'): string[] =>
  node.members().flatMap(({ name, status }) => (status === wanted ? name : []))

/** Starts the nodes `PREFIX0`, `PREFIX1` and so on, with the first as their seed. */
async function startCluster(net: DataNetwork, prefix: string, size: number, options: VirtualNodeOptions = {}) {
  const nodes: DataNode[] = []
  for (let i = 0; i < size; i++) nodes.push(await net.createNode({ name: prefix + i, join: `${prefix}0`, ...options }))
  await net.settle(Promise.all(nodes.map((node) => node.ready())))
  await net.advance(2000)
  return nodes as [DataNode, DataNode, DataNode]
}

const openFlags = (net: DataNetwork, node: DataNode) => net.settle(node.store('flags', { durable: '/flags' }), 90_000)

describe('a node starts a cluster only on evidence', () => {
  // regression: seed-restart-during-a-short-pause-serves-an-empty-map
  it.for([2500, 4000])('waits for a member that is paused for %i ms', async (pauseMs) => {
    const net = virtualNetwork({ seed: 1, plugins: [shardedMap()] })
    const [a, b] = [await net.createNode({ name: 'a', join: 'a' }), await net.createNode({ name: 'b', join: 'a' })]
    const [onA, onB] = [a.shardedMap('counts'), b.shardedMap('counts')]
    await net.settle(Promise.all([onA.ready(), onB.ready()]))
    await net.settle(onA.set('visits', 100))
    await net.settle(a.leave())
    await net.advance(500)
    const restarted = (await net.restart(a)).shardedMap('counts')
    net.block(b, pauseMs)
    expect((await net.settle(restarted.increment('visits'))).value).toBe(101)
  })

  it('waits for a member that probes it, while TCP is down', async () => {
    for (let seed = 1; seed <= 4; seed++) {
      const net = dataNetwork({ seed })
      const [first] = await startCluster(net, 'n', 2)
      net.crash(first)
      const restarted = await net.restart(first)
      net.setTimeout(net.drop('tcp'), 3900)
      await net.settle(restarted.ready())
      expect(namesOf(restarted)).toEqual(['n0', 'n1'])
    }
  })

  it('waits for longer if the pause tolerance is higher', async () => {
    const net = dataNetwork()
    await net.settle((await net.createNode({ name: 'a', join: 'a', pauseToleranceMs: 20_000 })).ready())
    expect(net.now).toBeCloseTo(21_000, -1)
  })

  it('does not wait for a seed that belongs to a cluster with another label', async () => {
    const net = dataNetwork()
    await net.createNode({ name: 'b', label: 'staging' })
    const node = await net.createNode({ name: 'a', join: ['a', 'b'], label: 'production' })
    await net.settle(node.ready(), 6000)
    expect(namesOf(node)).toEqual(['a'])
  })
})

describe('a snapshot', () => {
  // regression: dead-host-vanishes-after-outage
  it('names the member that has not returned after an outage, until it does', async () => {
    const net = dataNetwork()
    const nodes = await startCluster(net, 'n', 3, { snapshot: '/snapshot' })
    for (const node of nodes) net.cutPower(node)
    const restarted = [await net.restart(nodes[0]), await net.restart(nodes[1])]
    const failures: string[] = []
    for (const node of restarted) node.on('fail', ({ name }) => failures.push(name))
    await net.advance(12_000)
    expect(restarted.map((node) => namesOf(node, 'failed'))).toEqual([['n2'], ['n2']])
    expect(failures).toEqual([]) // no `join` came before
    await net.restart(nodes[2])
    await net.advance(3000)
    expect(restarted.map((node) => namesOf(node).length)).toEqual([3, 3])
  })

  it('does not bring back a member that has left a running cluster meanwhile', async () => {
    const net = dataNetwork()
    const [seed, away, retired] = await startCluster(net, 'n', 3, { snapshot: '/snapshot' })
    net.crash(away)
    await net.settle(retired.leave())
    await net.settle(seed.remove(retired.name, { prune: true }))
    const restarted = await net.restart(away)
    await net.advance(30_000)
    expect(namesOf(restarted, 'failed')).toEqual([])
  })

  it('does not merge two clusters with one key when its node moves from one to the other', async () => {
    const net = dataNetwork()
    const [production] = await startCluster(net, 'production', 1)
    const [, moved] = await startCluster(net, 'staging', 3, { snapshot: '/snapshot', rejoin: true })
    await net.settle(moved.leave())
    await net.restart(moved, { join: 'production0' })
    await net.advance(120_000)
    expect(namesOf(production)).toEqual(['production0', 'staging1'])
  })

  it('does not lead to another cluster that has taken the address of a former member', async () => {
    const net = dataNetwork()
    const [first, second] = await startCluster(net, 'n', 2, { snapshot: '/snapshot' })
    for (const node of [first, second]) net.cutPower(node)
    await net.restart(second, { name: 'stranger', join: [], snapshot: false })
    const restarted = await net.restart(first)
    await net.advance(120_000)
    expect(namesOf(restarted)).toEqual(['n0'])
  })
})

it('does not introduce a new member to another cluster that has taken the address of a failed one', async () => {
  const net = dataNetwork()
  const [first, , failed] = await startCluster(net, 'n', 3)
  await startCluster(net, 'staging', 2)
  net.crash(failed)
  await net.advance(10_000)
  await net.restart(failed, { name: 'stranger', join: 'staging0' })
  await net.createNode({ name: 'n3', join: 'n0' })
  await net.advance(90_000)
  expect(namesOf(first).sort()).toEqual(['n0', 'n1', 'n3'])
})

describe('a durable folder', () => {
  async function writeAndStop(net: DataNetwork, nodes: readonly DataNode[]): Promise<void> {
    for (const node of nodes) await net.settle((await openFlags(net, node)).set('db', node.name.slice(0, -1)))
    await net.advance(2000)
    await net.settle(Promise.all(nodes.map((node) => node.leave())))
  }

  // regression: moved-host-overwrites-other-clusters-kv
  it.for([
    { change: 'key and seeds', stagingKey: 2 },
    { change: 'seeds', stagingKey: 1 },
  ])('is refused by another cluster after a change of $change, until it is adopted', async ({ stagingKey }) => {
    const net = dataNetwork()
    const [production] = await startCluster(net, 'production', 1, { key: keyOf(1) })
    const flags = await openFlags(net, production)
    await net.settle(flags.set('db', 'production'))
    const [, host] = await startCluster(net, 'staging', 2, { key: keyOf(stagingKey) })
    await net.settle(host.crdt('hits', GCounter, { durable: '/hits' }))
    await writeAndStop(net, [host])
    const moved = await net.restart(host, { key: keyOf(1), join: 'production0' })
    const refusal = { code: 'ERR_FOREIGN_CLUSTER', message: expect.stringContaining('rm /flags/cluster') }
    await expect(openFlags(net, moved)).rejects.toMatchObject(refusal)
    await expect(net.settle(moved.crdt('hits', GCounter, { durable: '/hits' }))).rejects.toThrow(/another cluster/)
    await net.advance(60_000)
    expect(flags.get('db')?.text).toBe('production')
    net.disk(moved).remove('/flags/cluster')
    await openFlags(net, moved)
    await net.until(() => flags.get('db')?.text === 'staging')
  })

  it.for<[string, VirtualNodeOptions]>([
    ['the same options', {}],
    ['other seeds', { join: 'n1' }],
  ])('needs no operator after a cold start with %s', async ([, options]) => {
    const net = dataNetwork()
    const nodes = await startCluster(net, 'n', 3, { key: keyOf(1) })
    await writeAndStop(net, nodes)
    const restarted = await Promise.all(nodes.map((node) => net.restart(node, options)))
    await net.settle(Promise.all(restarted.map((node) => node.ready())))
    const stores = []
    for (const node of restarted.reverse()) stores.push(await openFlags(net, node))
    expect(stores.map((flags) => flags.get('db')?.text)).toEqual(['n', 'n', 'n'])
  })

  it('needs no operator if the hosts return one by one, with different new seeds', async () => {
    const net = dataNetwork()
    const nodes = await startCluster(net, 'n', 2)
    await writeAndStop(net, nodes)
    for (const [i, node] of nodes.entries()) {
      const restarted = await net.restart(node, { join: nodes.slice(0, i + 1).map(({ address }) => address) })
      expect((await openFlags(net, restarted)).get('db')?.text).toBe('n')
    }
  })

  // regression: young-cluster-takes-a-moved-hosts-data
  it('is refused by a cluster with another key that has only just started', async () => {
    const net = dataNetwork()
    const [seed, host] = await startCluster(net, 'n', 2, { key: keyOf(1) })
    await writeAndStop(net, [seed, host])
    await net.settle((await net.replace(seed, { name: 'n0', key: keyOf(2) })).ready())
    const moved = await net.restart(host, { key: keyOf(2) })
    await expect(openFlags(net, moved)).rejects.toMatchObject({ code: 'ERR_FOREIGN_CLUSTER' })
  })

  // regression: copied-disks-with-their-own-seeds-join-production
  it.for([['copy'], ['copy', 'copy2']])('starts its own cluster on a copy with other seeds (%#)', async (join) => {
    const net = dataNetwork()
    const [seed, host] = await startCluster(net, 'n', 2, { snapshot: '/snapshot', rejoin: true })
    await writeAndStop(net, [host])
    const copy = await net.createNode({ name: 'copy', join, disk: net.disk(host), snapshot: '/snapshot', rejoin: true })
    expect((await openFlags(net, copy)).get('db')?.text).toBe('n')
    await net.advance(60_000)
    expect([namesOf(seed), namesOf(copy)]).toEqual([['n0'], ['copy']])
  })

  it('needs no operator if a single server gets a key and a second one, which starts first', async () => {
    const net = dataNetwork()
    const single = await net.createNode({ name: 'n0' })
    await writeAndStop(net, [single])
    const options = { join: ['n0', 'n1'], key: keyOf(1) }
    await net.settle((await net.createNode({ name: 'n1', ...options })).ready())
    expect((await openFlags(net, await net.restart(single, options))).get('db')?.text).toBe('n')
  })

  it.for<VirtualNodeOptions>([{ label: 'production' }, { key: keyOf(2) }])(
    'is refused if its host starts another cluster, with %o',
    async (options) => {
      const net = dataNetwork()
      const [, host] = await startCluster(net, 'staging', 2, { key: keyOf(1) })
      await writeAndStop(net, [host])
      const moved = await net.restart(host, { join: [host.name, 'production0'], ...options })
      await expect(openFlags(net, moved)).rejects.toMatchObject({ code: 'ERR_FOREIGN_CLUSTER' })
    },
  )

  it('needs no operator if a seed with a new disk has started the cluster again', async () => {
    const net = dataNetwork()
    const [seed, other] = await startCluster(net, 'n', 2)
    await writeAndStop(net, [seed, other])
    await net.settle((await net.replace(seed, { name: 'n0' })).ready())
    expect((await openFlags(net, await net.restart(other))).get('db')?.text).toBe('n')
  })

  it('needs no operator if its node has missed a key rotation, and gets the new key', async () => {
    const net = dataNetwork()
    const [seed, away] = await startCluster(net, 'n', 2, { key: keyOf(1) })
    await writeAndStop(net, [away])
    await net.settle(seed.keys.install(keyOf(2)))
    await net.settle(seed.keys.use(keyOf(2)))
    await net.settle(seed.keys.remove(keyOf(1)))
    expect((await openFlags(net, await net.restart(away, { key: keyOf(2) }))).get('db')?.text).toBe('n')
  })
})

// regression: replacing-one-dead-server-locks-the-survivor-out
it.for(['a b', 'a'])('a server with the seeds "%s" keeps its data if a new server starts before it', async (seeds) => {
  const net = dataNetwork()
  const old = await net.createNode({ name: 'a', join: seeds.split(' ') })
  await net.settle((await openFlags(net, old)).set('db', 'a'))
  await net.settle(old.leave())
  await net.settle((await net.createNode({ name: 'c', join: ['a', 'c'] })).ready())
  expect((await openFlags(net, await net.restart(old, { join: ['a', 'c'] }))).get('db')?.text).toBe('a')
})

// regression: clean-shutdown-exits-1-after-a-short-pause
it('a singleton does not blame a short pause for the leave that follows it', async () => {
  const net = virtualNetwork({ plugins: [singleton()] })
  const [leaver] = (await net.createCluster(2)) as [(typeof net.nodes)[number]]
  const warnings: string[] = []
  leaver.on('warning', ({ code }) => warnings.push(code))
  const feed = leaver.singleton('feed', ({ signal }) => new Promise((end) => signal.addEventListener('abort', end)))
  await net.until(() => feed.isRunning)
  net.block(leaver, 1500)
  await net.advance(2000)
  await net.settle(leaver.leave())
  expect(warnings).not.toContain('ERR_SINGLETON_FAILED')
})
