import { describe, expect, it } from 'vitest'
import type { HearsayNode } from '../../index.ts'
import { shardedMap, witness } from '../../plugins.ts'
import { type VirtualNetwork, virtualNetwork } from '../../testing/index.ts'

type MapNode = HearsayNode<[ReturnType<typeof shardedMap>]>

const policy = 'read-only-minority'

function mayWrite({ partition }: Pick<HearsayNode, 'partition'>): boolean {
  return partition?.mayWrite === true
}

/** Starts a server with a disk and a map. */
async function startServer(net: VirtualNetwork, name: string, join: string[]): Promise<MapNode> {
  const node = await net.createNode({ name, join, dataDir: '/data', plugins: [shardedMap()] })
  await net.settle(node.shardedMap('m').ready())
  return node
}

function voters({ quorum }: MapNode): string[] {
  return quorum.status().voters.map(({ name }) => name)
}

describe('the partition option beside maps', () => {
  it('is added in a rolling deploy without stopping the maps, and has a majority once all nodes have it', async () => {
    const net = virtualNetwork()
    const nodes: MapNode[] = []
    for (const name of ['a', 'b', 'c']) nodes.push(await startServer(net, name, nodes.length === 0 ? [] : ['a']))
    for (const [i, old] of nodes.entries()) {
      await net.settle(old.leave())
      const node = await net.restart(old, { join: ['a', 'b', 'c'], partition: { expected: 4, policy } })
      nodes[i] = node
      await net.settle(node.shardedMap('m').ready(), 5000)
      await net.settle(node.shardedMap('m').set(node.name, i), 1000)
    }
    await net.advance(20_000)
    expect(await net.settle((nodes[2] as MapNode).shardedMap('m').get('a'), 1000)).toBe(0)
    expect(nodes.filter(mayWrite)).toEqual([])
    await net.createNode({ join: 'a', partition: { expected: 4, policy } })
    await net.until(() => net.nodes.every(mayWrite), 3000, 100)
  })

  it('founds no cluster before the expected nodes run, so that of a map prevails', async () => {
    const net = virtualNetwork()
    const early = await net.createNode({ name: 'early', dataDir: '/data', partition: { expected: 2, policy } })
    await net.advance(10_000)
    const server = await startServer(net, 'server', [])
    await net.settle(server.shardedMap('m').set('key', 1))
    await net.settle(server.join(early.address))
    await net.advance(10_000)
    expect([await net.settle(server.shardedMap('m').get('key'), 1000), server.findings()]).toEqual([1, []])
  })

  it('never makes an older node without a map the voter on which a single server depends', async () => {
    const net = virtualNetwork()
    const plain = await net.createNode({ name: 'plain', dataDir: '/data', partition: { expected: 1, policy } })
    await net.until(() => mayWrite(plain))
    const server = await startServer(net, 'server', ['plain'])
    await net.advance(5000)
    expect([voters(server), mayWrite(plain)]).toEqual([['server'], true])
    net.cutPower(plain)
    await net.advance(20_000)
    await net.settle(server.shardedMap('m').set('key', 1), 1000)
  })

  it('keeps its majority when the only server with a map leaves', async () => {
    const net = virtualNetwork()
    const server = await startServer(net, 'server', [])
    const plain = await net.createNode({ join: 'server', partition: { expected: 1, policy } })
    await net.advance(5000)
    await net.settle(server.leave())
    await net.advance(30_000)
    expect(mayWrite(plain)).toBe(true)
  })

  it('gives the servers with maps a vote, although more than five nodes were there before', async () => {
    const net = virtualNetwork()
    const plain = await net.createCluster(6, { partition: { expected: 6, policy } })
    await net.until(() => plain.every(mayWrite))
    const server = await startServer(net, 'server', ['node-1'])
    await net.advance(5000)
    expect(voters(server)).toContain('server')
  })

  it('keeps its lease when the last map closes', async () => {
    const net = virtualNetwork({ plugins: [shardedMap()] })
    const nodes = await net.createCluster(3, { partition: { expected: 3, policy } })
    const maps = nodes.map((node) => node.shardedMap('m'))
    await net.settle(Promise.all(maps.map((map) => map.ready())))
    await net.settle(Promise.all(maps.map((map) => map.close())))
    await net.advance(30_000)
    expect([nodes.every(mayWrite), voters(nodes[0] as MapNode).length]).toEqual([true, 3])
  })
})

describe('two nodes with the partition option and a witness', () => {
  it.each([0, 1])('keep a majority without node %i', async (lost) => {
    const net = virtualNetwork()
    const nodes = await net.createCluster(2, { partition: { expected: 2, policy } })
    await net.createNode({ join: 'node-1', dataDir: '/data', plugins: [witness()] })
    await net.advance(20_000)
    for (const node of nodes.splice(lost, 1)) net.cutPower(node)
    await net.advance(30_000)
    expect(nodes.map(mayWrite)).toEqual([true])
  })
})
