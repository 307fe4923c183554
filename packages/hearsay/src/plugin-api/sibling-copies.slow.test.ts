import { describe, expect, it } from 'vitest'
import { type DataNode, dataNetwork } from '../../../../test/support/data-node.ts'
import { GCounter } from '../index.ts'
import { MemoryDisk } from '../testing/index.ts'

/** Each opens a replica that counts the calls of `add()`. */
const KINDS = {
  async store(node: DataNode) {
    const store = await node.store('visits', { codec: 'text' })
    return { ready: () => store.ready(), add: () => store.set(node.instance, ''), count: () => store.size }
  },
  crdt(node: DataNode) {
    const hits = node.crdt('visits', GCounter)
    const add = (): Promise<void> => {
      hits.value.add(1)
      return hits.flush()
    }
    return Promise.resolve({ ready: () => hits.ready(), add, count: () => hits.value.value })
  },
}

describe.for(['store', 'crdt'] as const)('ready() of a %s in a shared data directory', (kind) => {
  function createHost(seed: number) {
    const net = dataNetwork({ seed })
    const disk = new MemoryDisk()
    const open = async (node: DataNode) => {
      const replica = await KINDS[kind](node)
      await replica.ready()
      return { node, ...replica, atReady: replica.count() }
    }
    const start = async (count: number, join?: string) => {
      const nodes: DataNode[] = []
      while (nodes.length < count) nodes.push(await net.settle(net.createNode({ disk, dataDir: '/data', join })))
      for (const node of nodes) node.on('warning', ({ message }) => warnings.push(message))
      return net.settle(Promise.all(nodes.map(open)))
    }
    const warnings: string[] = []
    return { net, open, start, warnings }
  }

  it.for([1, 2, 3, 4, 5, 6])('has the writes that only one of the copies has (seed %i)', async (seed) => {
    const { net, start } = createHost(seed)
    for (const [generation, size] of [4, 1, 4].entries()) {
      const workers = await start(size)
      expect(workers.map(({ atReady }) => atReady)).toEqual(workers.map(() => Math.min(generation, 1)))
      if (generation === 0) await net.settle(workers[0]?.add() ?? Promise.resolve())
      await net.advance(1500)
      for (const { node } of workers) net.cutPower(node)
      await net.advance(1000)
    }
  })

  it.for(
    [1, 2, 3, 4].flatMap((seed) => [2, 3, 5].flatMap((size) => [false, true].map((far) => ({ seed, size, far })))),
  )('has the last write of each of three crashed workers (%o)', async ({ seed, size, far }) => {
    const { net, open, start } = createHost(seed)
    const remote = far ? await net.createNode({ name: 'remote' }) : undefined
    const old = await start(3, remote?.address)
    await net.settle(Promise.all(old.map(({ add }) => add())))
    for (const { node } of old) net.crash(node)
    await net.advance(1000)
    if (remote !== undefined) {
      await net.advance(60_000)
      for (const { node } of old) await net.settle(Promise.resolve(remote.remove(node.name)))
      await net.settle(open(remote))
    }
    const workers = await start(size, remote?.address)
    expect(workers.map(({ atReady }) => atReady)).toEqual(workers.map(() => 3))
  })

  it('does not wait for a worker that has not opened it', async () => {
    const { net, start } = createHost(1)
    const [first] = await start(2)
    await net.settle(net.createNode({ disk: net.disk(first?.node as DataNode), dataDir: '/data' }))
    await net.advance(5000)
    let isLate = false
    net.setTimeout(() => (isLate = true), 500)
    await start(1)
    expect(isLate).toBe(false)
  })

  it('goes on with a warning if a worker hangs and another one has a replica', async () => {
    const { net, start, warnings } = createHost(1)
    const [hung] = await start(3)
    await net.settle(hung?.add() ?? Promise.resolve())
    await net.advance(5000)
    net.pause(hung?.node as DataNode)
    expect(await start(1)).toMatchObject([{ atReady: 1 }])
    expect(warnings).toContainEqual(expect.stringContaining('does not respond'))
  })
})
