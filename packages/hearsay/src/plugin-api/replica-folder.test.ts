import { describe, expect, it } from 'vitest'
import { type DataNode, dataNetwork } from '../../../../test/support/data-node.ts'
import { GCounter, LwwMap, OrSet, Stock } from '../index.ts'
import { embeddedStore } from '../plugins.ts'
import { MemoryDisk, type VirtualNetworkOptions } from '../testing/index.ts'

/** Returns a network with one machine, whose processes share a data directory. */
function createHost(options: VirtualNetworkOptions = {}) {
  const net = dataNetwork({ seed: 1, ...options })
  const disk = new MemoryDisk()
  const start = async (): Promise<DataNode> => {
    const node = await net.createNode({ disk, dataDir: '/data' })
    await net.settle(node.ready())
    return node
  }
  const open = async (node: DataNode, durable?: false) => {
    const flags = await net.settle(node.store('flags', { codec: 'text', durable }))
    const hits = node.crdt('hits', GCounter, { durable })
    await net.settle(Promise.all([flags.ready(), hits.ready()]))
    return { node, flags, hits, read: () => [[...flags.entries()].map(([key]) => key), hits.value.value] }
  }
  return { net, disk, start, open }
}

describe('a data directory', () => {
  // regression: data-directory-does-not-keep-everything
  it.for([false, true])('keeps stores and CRDTs if all machines lose power (strict: %s)', async (isStrict) => {
    const { net, open } = createHost()
    const join = ['a', 'b', 'c']
    const nodes: DataNode[] = []
    for (const name of join) {
      const strict = isStrict ? net.identity(name) : undefined
      nodes.push(await net.createNode({ name, join, dataDir: '/data', strict, key: new Uint8Array(32) }))
    }
    for (const node of nodes) {
      const { flags, hits } = await open(node)
      hits.value.add(2)
      await net.settle(Promise.all([flags.set(node.name, 'on'), hits.flush()]))
    }
    for (const node of nodes) net.cutPower(node)
    const restarted = await Promise.all(nodes.map((node) => net.restart(node)))
    const opened = []
    for (const node of restarted) opened.push(await open(node))
    expect(opened.at(-1)?.read()).toEqual([join, 6])
  })

  it('keeps nothing that is opened with durable: false', async () => {
    const { net, disk, start, open } = createHost()
    const { node, flags, hits } = await open(await start(), false)
    hits.value.add(1)
    await net.settle(flags.set('key', 'on'))
    await expect(hits.flush()).rejects.toMatchObject({ code: 'ERR_UNSUPPORTED' })
    expect(disk.list().filter((path) => /stores|crdts/.test(path))).toEqual([])
    await net.settle(node.close())
    expect((await open(await start())).read()).toEqual([[], 0])
  })

  it('has a random name in the path of every copy', async () => {
    const { disk, start, open } = createHost()
    await open(await start())
    expect(disk.list().filter((path) => /stores|crdts/.test(path))).toEqual([
      expect.stringMatching(/^\/data\/crdts\/hits-\w+\/worker-[\da-f]{16}\/reserve$/),
      expect.stringMatching(/^\/data\/stores\/flags-\w+\/worker-[\da-f]{16}\/reserve$/),
    ])
  })

  it('keeps the embedded strong store', async () => {
    const { net } = createHost()
    const node = await net.createNode({ name: 'db', dataDir: '/data', plugins: [embeddedStore({ server: 'db' })] })
    await net.settle(node.strongStore.transact({ operations: [{ type: 'put', key: 'k', value: Uint8Array.of(1) }] }))
    net.cutPower(node)
    const { strongStore } = await net.restart(node)
    expect((await net.settle(strongStore.read({ prefix: 'k' }))).entries).toMatchObject([{ key: 'k' }])
  })

  it('gives its data to no other cluster', async () => {
    const { net } = createHost()
    const [ours, theirs] = [await net.createNode({ name: 'ours' }), await net.createNode({ name: 'theirs' })]
    const node = await net.createNode({ dataDir: '/data', join: ours.address })
    await net.settle(node.ready())
    await net.advance(5000)
    net.crash(node)
    const moved = await net.restart(node, { join: theirs.address })
    const codes: string[] = []
    moved.on('warning', ({ code }) => codes.push(code))
    const hits = moved.crdt('hits', GCounter)
    const foreign = { code: 'ERR_FOREIGN_CLUSTER' }
    await expect(net.settle(moved.store('flags'))).rejects.toMatchObject(foreign)
    await expect(net.settle(hits.ready())).rejects.toMatchObject(foreign)
    expect(() => hits.value.add(1)).toThrow('another cluster')
    expect(codes).toContain(foreign.code)
    expect(moved.findings()).toContainEqual(expect.objectContaining({ message: expect.stringContaining('"hits"') }))
  })
})

describe('the workers of a data directory', () => {
  /** Kills three workers, each of which has written what no other one has received. */
  async function afterOutage(durable?: string) {
    const host = createHost()
    const { net, start } = host
    const nodes = [await start(), await start(), await start()] as const
    const workers = []
    for (const node of nodes) {
      const flags = await net.settle(node.store('flags', { codec: 'text', durable }))
      workers.push({ flags, hits: node.crdt('hits', GCounter) })
    }
    await net.settle(Promise.all(workers.flatMap(({ flags, hits }) => [flags.ready(), hits.ready()])))
    net.partition([nodes[0]], nodes.slice(1))
    net.partition([nodes[1]], [nodes[2]])
    for (const [i, { flags, hits }] of workers.entries()) {
      hits.value.add(10 ** i)
      await net.settle(Promise.all([flags.set(`${i}`, 'on'), hits.flush()]))
      expect([flags.size, hits.value.value]).toEqual([1, 10 ** i])
    }
    return { ...host, nodes, workers }
  }

  it('leave all their writes to the one worker that follows them, and their copies to later ones', async () => {
    const { net, disk, nodes, start, open } = await afterOutage()
    const copies = (): string[] => disk.list().filter((path) => path.endsWith('reserve'))
    const before = copies()
    for (const node of nodes) net.crash(node)
    for (let i = 0; i < 3; i++) expect((await open(await start())).read()).toEqual([['0', '1', '2'], 111])
    expect(copies()).toEqual(before)
  })

  it.for([undefined, '/flags'])('leave their writes to a worker that does not call ready() (%s)', async (durable) => {
    const { net, nodes, start } = await afterOutage(durable)
    for (const node of nodes) net.crash(node)
    const node = await start()
    const flags = await net.settle(node.store('flags', { codec: 'text', durable }))
    const hits = node.crdt('hits', GCounter)
    await net.advance(5000)
    expect([flags.size, hits.value.value]).toEqual([3, 111])
  })

  it('leave their writes to a worker that stays', async () => {
    const { net, nodes, workers } = await afterOutage()
    for (const node of nodes.slice(1)) net.crash(node)
    await net.advance(120_000)
    expect([workers[0]?.flags.size, workers[0]?.hits.value.value]).toEqual([3, 111])
  })

  it.for([undefined, '/flags'])('can reopen a store whose copy another worker has taken (%s)', async (durable) => {
    const { net, start } = createHost()
    const [a, b] = [await start(), await start()]
    const first = await net.settle(a.store('flags', { durable }))
    await net.settle(first.set('key', 'on').then(() => first.close()))
    await net.settle(b.store('flags', { durable }))
    const again = await net.settle(a.store('flags', { durable }))
    await net.settle(again.ready())
    expect(again.get('key')?.text).toBe('on')
  })
})

describe('a CRDT in a data directory', () => {
  it('keeps the updates from before its folder is read, even if the node closes at once', async () => {
    const { net, start, open } = createHost()
    for (const amount of [1, 10]) {
      const node = await start()
      node.crdt('hits', GCounter).value.add(amount)
      await net.settle(node.close())
    }
    const node = await start()
    node.crdt('hits', GCounter).value.add(100)
    const { hits } = await open(node)
    expect(hits.value.value).toBe(111)
    await net.settle(hits.flush())
    net.cutPower(node)
    expect((await open(await start())).hits.value.value).toBe(111)
  })

  it('can be reopened while it is closing', async () => {
    const { net, disk, start, open } = createHost()
    const node = await start()
    for (let i = 0; i < 3; i++) {
      const hits = node.crdt('hits', GCounter)
      hits.value.add(1)
      void hits.close()
    }
    await net.settle(node.close())
    expect((await open(await start())).hits.value.value).toBe(3)
    expect(disk.list().filter((path) => /crdts.*reserve$/.test(path))).toHaveLength(1)
  })

  it('is not sold out while its folder is being read', async () => {
    const { net, start } = createHost()
    const node = await start()
    const tickets = node.crdt('tickets', Stock)
    expect(tickets.value.take(1)).toMatchObject({ granted: false, reason: 'pending' })
    await net.settle(tickets.ready())
    expect(tickets.value.take(1)).toMatchObject({ granted: false, reason: 'sold-out' })
  })

  it('has its state after the clock was set back', async () => {
    const { net, start } = createHost()
    const node = await start()
    const flags = node.crdt('flags', LwwMap)
    flags.value.set('key', true)
    await net.settle(flags.flush())
    net.jumpClock(node, -20 * 365 * 86_400_000)
    net.crash(node)
    const again = (await net.restart(node)).on('warning', () => {}).crdt('flags', LwwMap)
    await net.settle(again.ready())
    expect(again.value.get('key')).toBe(true)
  })

  it('can change its type in a new release', async () => {
    const { net, start, open } = createHost()
    const { node, hits } = await open(await start())
    hits.value.add(1)
    await net.settle(node.close())
    await expect(net.settle((await start()).crdt('hits', OrSet).ready())).resolves.toBeUndefined()
  })

  it('refuses updates on a full disk, and saves the earlier ones once there is space', async () => {
    const { net, disk, start, open } = createHost()
    const node = (await start()).on('warning', () => {})
    const free = disk.fill()
    const hits = node.crdt('hits', GCounter)
    hits.value.add(1)
    await expect(net.settle(hits.flush())).rejects.toMatchObject({ code: 'ERR_DISK_FULL' })
    await expect(net.settle(hits.ready())).rejects.toMatchObject({ code: 'ERR_DISK_FULL' })
    expect(() => hits.value.add(1)).toThrow('full')
    free()
    await net.advance(10_000)
    await net.settle(Promise.all([hits.ready(), hits.flush()]))
    expect(node.findings()).toEqual([])
    net.cutPower(node)
    expect((await open(await start())).hits.value.value).toBe(1)
  })
})
