import { describe, expect, it } from 'vitest'
import { rawMessages } from '../../../../test/support/raw-messages.ts'
import { type DataNetwork, dataNetwork, type DataNode } from '../../../../test/support/data-node.ts'

const FILE = 'x'.repeat(2 ** 20)

/** Shares a file on one node, and returns the size of the copy that another node fetches. */
async function transfer(net: DataNetwork, from: DataNode, to: DataNode): Promise<number | undefined> {
  net.disk(from).writeFile('/file', FILE)
  const { id } = await net.settle(from.share('/file'))
  await net.settle(to.fetch(id, '/copy'))
  return net.disk(to).readFile('/copy')?.length
}

describe('a member is identified by its instance, not by an address', () => {
  it('replicates stores and files between nodes whose packets come from another address', async () => {
    const net = dataNetwork()
    const nodes = await net.createCluster(3, (i) => ({ sourceAddress: `192.168.0.${i + 1}:${40_000 + i}` }))
    const stores = await net.settle(Promise.all(nodes.map((node) => node.store('s'))))
    await net.settle(Promise.all(stores.map((store, i) => store.set(`key-${i}`, 'v'))))
    await net.until(() => stores.every((store) => [...store.entries('')].length === 3), 30_000)
    expect(await transfer(net, nodes[0] as DataNode, nodes[1] as DataNode)).toBe(FILE.length)
    expect(nodes.map((node) => node.stats().dropped)).toEqual([{}, {}, {}])
  })

  it('keeps serving a new name on an old address after the old name has failed', async () => {
    const net = dataNetwork()
    const nodes = await net.createCluster(4, (i) => ({ name: ['a', 'b', 'c', 'old'][i] as string }))
    const [a, old] = [nodes[0], nodes[3]] as [DataNode, DataNode]
    const [storeOfA] = await net.settle(Promise.all([a.store('s'), ...nodes.slice(1).map((node) => node.store('s'))]))
    await net.advance(2000)
    const fresh = await net.replace(old, { name: 'new', keepAddress: true })
    const store = await net.settle(fresh.store('s'))
    await net.until(() => nodes.slice(0, 3).every((node) => node.member('old')?.status === 'failed'))
    await net.advance(1000)
    await net.settle(Promise.all([storeOfA.set('from-a', 'v'), store.set('from-new', 'v')]))
    await net.until(() => store.get('from-a') !== undefined && storeOfA.get('from-new') !== undefined, 20_000)
    expect(await transfer(net, a, fresh)).toBe(FILE.length)
  })

  it('does not deliver to a successor what was sent to its predecessor', async () => {
    const net = dataNetwork()
    const options = { plugins: [rawMessages()], broadcasts: false } as const
    const a = await net.createNode({ ...options, name: 'a' })
    const b = await net.createNode({ ...options, name: 'b', join: 'a' })
    await net.until(() => a.members().length === 2)
    await net.advance(100_000) // until the connection is idle and closed
    const successor = await net.restart(b, { join: [] })
    a.raw.send('b', {}, 'datagram')
    a.raw.send('b', {}, 'connection')
    await net.advance(100)
    expect(successor.raw.received).toEqual([])
    expect(successor.stats().dropped).toEqual({ ERR_WRONG_RECEIVER: 1 })
    expect(a.raw.events[0]).toMatchObject({ message: { id: 0 }, reason: 'another instance is running at this address' })
  })

  it('sends nothing to a failed member, and holds its messages until it has refuted the failure', async () => {
    const net = dataNetwork()
    const options = { plugins: [rawMessages()], broadcasts: false } as const
    const a = await net.createNode({ ...options, name: 'a' })
    const b = await net.createNode({ ...options, name: 'b', join: 'a' })
    await net.until(() => a.members().length === 2 && b.members().length === 2)
    await net.advance(100_000)
    net.pause(b)
    await net.until(() => a.member('b')?.status === 'failed')
    a.raw.send('b', {})
    await net.advance(100)
    expect(a.stats().unsent).toEqual({ ERR_NOT_A_MEMBER: 1 })
    const statuses: unknown[] = []
    a.raw.onMessage = () => statuses.push(a.member('b')?.status)
    net.resume(b)
    b.raw.send('a', {})
    await net.advance(5000)
    expect([statuses, b.raw.received]).toEqual([['alive'], []])
  })

  it('accepts the messages of a newcomer that gossip has not announced yet', async () => {
    const net = dataNetwork()
    const options = { plugins: [rawMessages()], broadcasts: false } as const
    const a = await net.createNode({ ...options, name: 'a' })
    const b = await net.createNode({ ...options, name: 'b', join: 'a' })
    await net.until(() => a.members().length === 2 && b.members().length === 2)
    net.drop('udp')
    const c = await net.createNode({ ...options, name: 'c', join: 'a' })
    await net.until(() => c.members().length === 3)
    expect(b.member('c')).toBeUndefined()
    c.raw.send('b', {})
    await net.until(() => b.raw.received.length === 1, 50)
    expect(b.member('c')?.status).toBe('alive')
  })
})
