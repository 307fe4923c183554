import { VISITOR_METHODS } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import type { HearsayNode, NodeEvent } from '../../index.ts'
import { virtualNetwork } from '../../testing/index.ts'
import type { HealingReport, PartitionSettings } from './partition-api.ts'
import { type DataNetwork, dataNetwork, type DataNode } from '../../../../../test/support/data-node.ts'
import { useOneHost } from '../../../../../test/support/one-host.ts'

/** Creates nodes n0, n1, … and waits until all have a quorum, and their votes. */
async function formed(net: DataNetwork, size: number, settings: Partial<PartitionSettings> = {}): Promise<DataNode[]> {
  const partition: PartitionSettings = { expected: size, policy: 'read-only-minority', ...settings }
  const nodes: DataNode[] = []
  for (let i = 0; i < size; i++)
    nodes.push(await net.createNode({ name: `n${i}`, join: i === 0 ? [] : 'n0', partition }))
  await net.until(() => nodes.every((node) => node.partition?.isReady))
  return nodes
}

function writers(nodes: readonly Pick<HearsayNode, 'name' | 'partition'>[]): string[] {
  return nodes.filter(({ partition }) => partition?.mayWrite).map(({ name }) => name)
}

describe('partition detection', () => {
  it('makes the minority read-only, lists unreachable members and reports healing', async () => {
    const net = dataNetwork({ loss: 0.05 })
    const nodes = await formed(net, 5)
    const events: NodeEvent[] = []
    const types = ['partition', 'healing', 'healed'] as const
    const reading = (async () => {
      for await (const event of (nodes[0] as DataNode).events({ types })) events.push(event)
    })()
    const heal = net.partition(nodes.slice(0, 2), nodes.slice(2))
    await net.advance(20_000)
    expect(writers(nodes)).toEqual(['n2', 'n3', 'n4'])
    expect(nodes[0]?.partition?.view).toMatchObject({ quorumStatus: 'minority', members: 5 })
    expect(nodes[0]?.partition?.view.missing.toSorted()).toEqual(['n2', 'n3', 'n4'])
    heal()
    await net.until(() => events.at(-1)?.type === 'healed', 120_000)
    expect(writers(nodes)).toHaveLength(5)
    expect(events.at(-1)).toMatchObject({
      report: { isComplete: true, phases: [{ phase: 'membership', done: 5, total: 5 }] },
    })
    await net.settle((nodes[0] as DataNode).close())
    await reading
  })

  // regression: healing-without-data
  it.each([
    { size: 3, cut: 1, seed: 1 },
    { size: 4, cut: 2, seed: 2 },
  ])('reports healed only when the stores of all $size nodes are repaired, under load', async ({ size, cut, seed }) => {
    const net = dataNetwork({ seed })
    const nodes = await formed(net, size)
    const [first, last] = [nodes[0], nodes.at(-1)] as [DataNode, DataNode]
    const stores = await Promise.all(nodes.map((node) => node.store('shared')))
    await net.advance(5000)
    const heal = net.partition(nodes.slice(0, cut), nodes.slice(cut))
    await net.advance(20_000)
    const late = await Promise.all([first, last].map((node) => node.store('opened-while-partitioned')))
    const writes = Array.from({ length: 500 }, (_, i) => ({ key: `old/${i}`, value: 'v' }))
    await net.settle(Promise.all([stores.at(-1)?.batch(writes), stores[0]?.set('old/a', 'v'), late[1]?.set('k', 'v')]))
    await net.advance(5000)
    const reports: unknown[] = []
    for (const node of nodes)
      node.on('healed', ({ phases, isComplete }) => {
        const keys = [...stores.map((store) => [...store.entries('old/')].length), ...late.map((store) => store.size)]
        reports.push({ phases: phases.map(({ phase, done }) => `${phase} ${done}`), isComplete, keys })
      })
    heal()
    for (let i = 0; i < 600 && reports.length < size; i++) {
      void stores[i % size]?.set(`new/${i % 7}`, `${i}`)
      await net.advance(100)
    }
    const phases = ['membership', 'data', 'verification'].map((phase) => `${phase} ${size}`)
    expect(reports).toEqual(nodes.map(() => ({ phases, isComplete: true, keys: [...nodes.map(() => 501), 1, 1] })))
  })

  it('reports healing as incomplete if the replicas cannot converge', async () => {
    const net = dataNetwork()
    const [a, b] = (await formed(net, 2, { healingTimeoutMs: 30_000 })) as [DataNode, DataNode]
    const [store] = await Promise.all([a.store('s'), b.store('s', { maxKeys: 1 })])
    await net.advance(5000)
    const heal = net.partition([a], [b])
    await net.settle(store.batch(['more', 'keys', 'than', 'b', 'accepts'].map((key) => ({ key, value: '' }))))
    await net.advance(20_000)
    const reports: HealingReport[] = []
    a.on('healed', (report) => reports.push(report))
    heal()
    await net.until(() => reports.length > 0, 60_000)
    expect([reports[0]?.isComplete, reports[0]?.phases.at(-1)]).toMatchObject([false, { phase: 'data', done: 1 }])
  })

  it('reports a one-way link failure', async () => {
    const net = dataNetwork()
    const nodes = await formed(net, 4)
    const cuts: unknown[] = []
    nodes[3]?.on('linkBroken', (link) => cuts.push(link))
    net.partitionOneWay(nodes.slice(0, 1), nodes.slice(1, 2))
    await net.until(() => cuts.length > 0)
    expect(cuts).toEqual([{ from: 'n0', to: 'n1', isOneWay: true, isBroken: true }])
  })

  it('reports broken links with their directions, and keeps every majority', async () => {
    const net = dataNetwork({ loss: 0.05 })
    const nodes = await formed(net, 5)
    const [a, b, c, d, e] = nodes as [DataNode, DataNode, DataNode, DataNode, DataNode]
    const changes: boolean[] = []
    const views: unknown[] = []
    e.on('linkBroken', ({ isBroken }) => changes.push(isBroken))
    for (const node of nodes) node.on('partition', (view) => views.push(view))
    net.partitionOneWay([a], [b])
    net.partition([c], [d])
    await net.advance(60_000)
    for (const { partition } of nodes) {
      const links = Object.groupBy(partition?.view.brokenLinks ?? [], ({ isOneWay }) => (isOneWay ? 'one' : 'both'))
      expect(links.one).toEqual([{ from: 'n0', to: 'n1', isOneWay: true }])
      expect(links.both?.map(({ from, to }) => [from, to].sort())).toEqual([['n2', 'n3']])
    }
    net.heal()
    await net.advance(30_000)
    expect(nodes.flatMap(({ partition }) => partition?.view.brokenLinks)).toEqual([])
    expect([changes.at(-1), views]).toEqual([false, []])
  })

  it('does not count a departed member as unreachable, and restores writes after forgetMissing()', async () => {
    const net = dataNetwork()
    const nodes = await formed(net, 5)
    await net.settle((nodes[4] as DataNode).leave())
    await net.advance(20_000)
    const [a, b, ...others] = nodes.slice(0, 4) as [DataNode, DataNode, ...DataNode[]]
    expect(a.partition?.view).toEqual({ quorumStatus: 'majority', members: 4, missing: [], brokenLinks: [] })
    for (const node of [b, ...others]) net.cutPower(node)
    await net.advance(30_000)
    expect(writers([a])).toEqual([])
    a.partition?.forgetMissing()
    await net.advance(10_000)
    expect(a.partition?.view).toEqual({ quorumStatus: 'majority', members: 1, missing: [], brokenLinks: [] })
  })

  it("needs a visitor's takeover announced to each node in strict mode", async () => {
    const net = virtualNetwork({ strict: true })
    const partition = { expected: 5, policy: 'read-only-minority' } as const
    const nodes = await net.createCluster(5, (i) => ({ name: `n${i}`, partition }))
    const [a, b, ...lost] = nodes as [HearsayNode, HearsayNode, ...HearsayNode[]]
    await net.until(() => nodes.every((node) => node.partition?.isReady))
    for (const node of lost) net.cutPower(node)
    await net.advance(30_000)
    const visitor = await net.createNode({ name: 'hearsay-visitor-1', join: 'n0' })
    await net.advance(2000)
    await net.settle(visitor.request('n0', VISITOR_METHODS.recover, 'take-over'))
    await net.advance(5000)
    expect(writers([a, b])).toEqual(['n0'])
    expect(b.findings()).toMatchObject([{ message: expect.stringContaining('more than half of the 5 expected') }])
    await net.settle(visitor.request('n1', VISITOR_METHODS.recover, 'accept-size'))
    expect(writers([a, b])).toEqual(['n0', 'n1'])
  })

  it('passes member names to a custom policy and ignores members without the option', async () => {
    const net = dataNetwork()
    const views: unknown[] = []
    const policy = (view: unknown): boolean => views.push(view) > 0
    const [a] = await formed(net, 2, { policy })
    const plain = await net.createNode({ name: 'plain', join: 'n0' })
    await net.advance(20_000)
    expect([a?.partition?.mayWrite, views.at(-1)]).toEqual([true, a?.partition?.view])
    expect(a?.partition?.view).toMatchObject({ members: 2, missing: [] })
    expect(plain.partition).toBeUndefined()
    await expect(net.createNode({ partition: { expected: 0 } })).rejects.toThrow('partition.expected')
  })

  // regression: quorum-never-returns-after-two-crashes
  it.each([
    { fault: 'crash', replacements: 2, hosts: 'one host', writers: 3 },
    { fault: 'crash', replacements: 2, hosts: 'other hosts', writers: 3 },
    { fault: 'crash', replacements: 0, hosts: 'other hosts', writers: 1 },
    { fault: 'cutPower', replacements: 2, hosts: 'one host', writers: 0 },
  ] as const)('has $writers writers after two times $fault and $replacements new nodes on $hosts', async (expected) => {
    if (expected.hosts === 'one host') useOneHost()
    const net = dataNetwork()
    const [survivor, ...lost] = (await formed(net, 3)) as [DataNode, ...DataNode[]]
    const partition = { expected: 3, policy: 'read-only-minority' } as const
    const findings = (): unknown[] => survivor.findings().filter(({ code }) => code === 'ERR_NO_QUORUM')
    for (const node of lost) net[expected.fault](node)
    await net.advance(5000)
    for (let i = 0; i < expected.replacements; i++) await net.createNode({ join: 'n0', partition })
    await net.advance(40_000)
    expect(writers(net.nodes)).toHaveLength(expected.writers)
    if (expected.writers === 0) {
      expect(findings()).toMatchObject([{ advice: expect.stringContaining('hearsay take-over') }])
      survivor.partition?.forgetMissing()
      await net.until(() => writers(net.nodes).length === net.nodes.length, 10_000, 100)
    }
    expect(findings()).toEqual([])
  })

  it('does not replace members that have crashed behind a partition', async () => {
    const net = dataNetwork()
    const [survivor, ...lost] = (await formed(net, 3)) as [DataNode, ...DataNode[]]
    net.partition([survivor], lost)
    for (const node of lost) net.crash(node)
    await net.advance(40_000)
    expect(writers(net.nodes)).toEqual([])
  })

  it('forms no second majority from new nodes that cannot reach the cluster', async () => {
    const net = dataNetwork()
    const old = await formed(net, 3)
    const partition = { expected: 3, policy: 'read-only-minority' } as const
    for (const name of ['x', 'y', 'z'])
      net.partition([await net.createNode({ name, join: ['n0', 'x'], partition })], old)
    await net.advance(30_000)
    expect(writers(net.nodes)).toEqual(['n0', 'n1', 'n2'])
    net.heal()
    await net.until(() => writers(net.nodes).length === 6, 60_000, 100)
  })

  it('reports that it is waiting for the expected number of nodes', async () => {
    const net = dataNetwork()
    const partition = { expected: 3 }
    const [a] = await net.createCluster(2, { partition })
    await net.advance(10_000)
    expect(a?.findings()).toMatchObject([{ code: 'ERR_NO_QUORUM', message: expect.stringContaining('2 of the 3') }])
    await net.createNode({ join: a?.address, partition })
    await net.until(() => a?.findings().length === 0, 10_000, 100)
  })

  it('sends nothing to a voter that has failed', async () => {
    const net = dataNetwork()
    const [a, b, c] = (await formed(net, 3)) as [DataNode, DataNode, DataNode]
    const warnings: string[] = []
    for (const node of [a, b]) node.on('warning', ({ code }) => warnings.push(code))
    net.cutPower(c)
    await net.advance(180_000)
    expect([warnings, a.findings(), b.findings()]).toEqual([[], [], []])
  })

  it('keeps the majority of a pair while one node is paused for longer than a lease', async () => {
    const net = dataNetwork()
    const [a, b] = (await formed(net, 2)) as [DataNode, DataNode]
    const views: unknown[] = []
    a.on('partition', (view) => views.push(view))
    net.block(b, 10_000)
    await net.advance(9500)
    expect([a.quorum?.valueOf(), writers([a])]).toMatchObject([{ term: 0 }, ['n0']])
    await net.advance(10_000)
    expect(views).toEqual([])
  })

  it('accepts no writes when two nodes without disks are split, and on one side when four are', async () => {
    for (const size of [2, 4]) {
      const net = dataNetwork()
      const nodes = await formed(net, size)
      net.partition(nodes.slice(0, size / 2), nodes.slice(size / 2))
      await net.advance(60_000)
      expect(writers(nodes)).toHaveLength(size === 2 ? 0 : 2)
    }
  })

  it('keeps its majority without the region of its oldest nodes', async () => {
    const net = dataNetwork()
    const partition = { expected: 7, policy: 'read-only-minority' } as const
    const regions = ['eu', 'eu', 'eu', 'us', 'us', 'ap', 'ap']
    const nodes = await net.createCluster(7, (i) => ({ name: `n${i}`, region: regions[i], partition }))
    await net.advance(20_000)
    net.partition(nodes.slice(0, 3), nodes.slice(3))
    await net.advance(20_000)
    expect(writers(nodes)).toEqual(['n3', 'n4', 'n5', 'n6'])
  })

  it('keeps its majority through successive power cuts, and the restarted nodes cannot form another', async () => {
    const net = dataNetwork()
    const nodes = await formed(net, 5)
    const lost = nodes.slice(0, 3)
    for (const node of lost) {
      net.cutPower(node)
      await net.advance(25_000)
    }
    net.partition(lost, nodes.slice(3))
    for (const node of lost) await net.restart(node)
    await net.advance(120_000)
    expect(writers(net.nodes)).toEqual(['n3', 'n4'])
  })

  it('keeps its majority when most members leave at once', async () => {
    const net = dataNetwork()
    const nodes = await formed(net, 7)
    const staying = nodes.splice(5)
    const views: unknown[] = []
    for (const node of staying) node.on('partition', (view) => views.push(view))
    await net.settle(Promise.all(nodes.map((node) => node.leave())))
    await net.advance(40_000)
    expect([views, writers(staying), staying[0]?.partition?.view.members]).toEqual([[], ['n5', 'n6'], 2])
  })

  it('may not write in the tick in which a long pause ends', async () => {
    const net = dataNetwork()
    const [a, b] = (await formed(net, 3)) as [DataNode, DataNode]
    for (const node of [a, b]) net.block(node, 20_000)
    expect([a.partition?.mayWrite, b.partition?.view.quorumStatus]).toEqual([false, 'minority'])
  })
})
