import { describe, expect, it } from 'vitest'
import { virtualNetwork, type VirtualNetwork } from '../testing/index.ts'
import type { NodeEvent } from './api.ts'
import type { HearsayNode } from './hearsay-node.ts'
import type { PartitionSettings } from './partition-api.ts'

/** Nodes n0, n1… that have agreed on who they are. */
async function formed(
  net: VirtualNetwork,
  size: number,
  settings: Partial<PartitionSettings> = {},
): Promise<HearsayNode[]> {
  const partition: PartitionSettings = { expected: size, policy: 'read-only-minority', ...settings }
  const nodes: HearsayNode[] = []
  for (let i = 0; i < size; i++)
    nodes.push(await net.createNode({ name: `n${i}`, join: i === 0 ? [] : 'n0', partition }))
  expect(await net.until(() => nodes.every((node) => node.partition?.view.standing === 'majority'))).toBeDefined()
  return nodes
}

function writers(nodes: readonly HearsayNode[]): string[] {
  return nodes.filter(({ partition }) => partition?.mayWrite).map(({ name }) => name)
}

describe('a node that watches for partitions', () => {
  it('is read-only in the minority, names who is missing, and tells how the cluster heals', async () => {
    const net = virtualNetwork({ loss: 0.05 })
    const nodes = await formed(net, 5)
    const told: NodeEvent[] = []
    const types = ['partition', 'healing', 'healed'] as const
    const reading = (async () => {
      for await (const event of (nodes[0] as HearsayNode).events({ types })) told.push(event)
    })()
    const heal = net.partition(nodes.slice(0, 2), nodes.slice(2))
    await net.advance(20_000)
    expect(writers(nodes)).toEqual(['n2', 'n3', 'n4'])
    expect(nodes[0]?.partition?.view).toMatchObject({ standing: 'minority', members: 5 })
    expect(nodes[0]?.partition?.view.missing.toSorted()).toEqual(['n2', 'n3', 'n4'])
    heal()
    expect(await net.until(() => told.at(-1)?.type === 'healed', 120_000)).toBeDefined()
    expect(writers(nodes)).toHaveLength(5)
    expect(told.at(-1)).toMatchObject({
      report: { isComplete: true, phases: [{ phase: 'membership', done: 5, total: 5 }] },
    })
    await net.settle((nodes[0] as HearsayNode).close())
    await reading
  })

  it('names a link that is cut one way only', async () => {
    const net = virtualNetwork()
    const nodes = await formed(net, 4)
    const cuts: unknown[] = []
    nodes[3]?.on('linkCut', (link, isCut) => cuts.push({ ...link, isCut }))
    net.cut(nodes.slice(0, 1), nodes.slice(1, 2))
    expect(await net.until(() => cuts.length > 0)).toBeDefined()
    expect(cuts).toEqual([{ from: 'n0', to: 'n1', isOneWay: true, isCut: true }])
  })

  it('misses nobody who leaves, and goes on with those who are left when an operator says so', async () => {
    const net = virtualNetwork()
    const nodes = await formed(net, 5)
    await net.settle((nodes[4] as HearsayNode).leave())
    await net.advance(20_000)
    const [a, b, ...others] = nodes.slice(0, 4) as [HearsayNode, HearsayNode, ...HearsayNode[]]
    expect(a.partition?.view).toEqual({ standing: 'majority', members: 4, missing: [], cuts: [] })
    for (const node of others) await node.close()
    await net.advance(30_000)
    expect(writers([a, b])).toEqual([])
    a.partition?.giveUpMissing()
    await net.advance(10_000)
    expect(writers([a, b])).toEqual(['n0', 'n1'])
  })

  it('lets the application decide, by names, and asks only those who watch too', async () => {
    const net = virtualNetwork()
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
})
