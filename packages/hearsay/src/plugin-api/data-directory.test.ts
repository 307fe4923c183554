import { decodeUtf8 } from 'hearsay-common'
import { describe, expect, it } from 'vitest'
import type { Plugin } from '../node/plugin.ts'
import { MemoryDisk, virtualNetwork, type VirtualNodeOptions } from '../testing/index.ts'
import { dataDirectory } from './data-directory.ts'

const opener: Plugin<{ openData(): Promise<void> }> = {
  name: 'opener',
  setup: (context) => ({ openData: () => context.use(dataDirectory).open() }),
}
const keyOf = (byte: number): Uint8Array => new Uint8Array(16).fill(byte)
const foreign = { code: 'ERR_FOREIGN_CLUSTER', message: expect.stringContaining('"rm /data/cluster"') }

/** Returns a network whose machines share one volume, like the containers of a host. */
function createHost(seed = 1) {
  const net = virtualNetwork({ seed })
  const disk = new MemoryDisk()
  const warnings: string[] = []
  const create = async (options: VirtualNodeOptions = {}) => {
    const node = await net.createNode({ disk, dataDir: '/data', ...options, plugins: [opener] })
    return node.on('warning', ({ code }) => warnings.push(code))
  }
  const start = async (options: VirtualNodeOptions = {}) => {
    const node = await create(options)
    await net.settle(node.openData())
    return node
  }
  return { net, disk, warnings, create, start }
}

const aliveCount = (node: { members(): readonly { status: string }[] }): number =>
  node.members().filter(({ status }) => status === 'alive').length

describe('the processes of a data directory', () => {
  it('are one cluster without join', async () => {
    const { start, warnings } = createHost()
    await start()
    await start()
    expect(aliveCount(await start())).toBe(3)
    expect(warnings).toEqual([])
  })

  it.for([1, 2, 3, 4, 5])('are one cluster if they start together (seed %i)', async (seed) => {
    const { net, create, warnings } = createHost(seed)
    const nodes = await Promise.all([create(), create(), create(), create()])
    const counts = await net.settle(Promise.all(nodes.map((node) => node.ready().then(() => aliveCount(node)))))
    expect(counts.filter((count) => count === 1).length).toBeLessThanOrEqual(1)
    await net.advance(3000)
    expect(nodes.map(aliveCount)).toEqual([4, 4, 4, 4])
    expect(warnings).toEqual([])
  })

  it('are ready at once after a crash, and leave no old address behind', async () => {
    const { net, disk, start, warnings } = createHost()
    const first = await start()
    net.crash(first)
    const startedAt = net.now
    const second = await net.restart(first)
    await net.settle(second.ready())
    expect(net.now - startedAt).toBeLessThan(50)
    await net.advance(60_000)
    expect(disk.list()).toEqual(['/data/cluster', '/data/machine', '/data/processes/0.address', '/data/version'])
    expect(warnings).toEqual([])
  })

  it('wait after a restart for the members that had them as a seed', async () => {
    const { net, start } = createHost()
    const seed = await start()
    await start({ disk: new MemoryDisk(), join: seed.address })
    net.crash(seed)
    const restarted = await net.restart(seed)
    await net.settle(restarted.ready())
    expect(aliveCount(restarted)).toBe(2)
  })

  it('are not ready while they cannot join a live one, and say why', async () => {
    const { net, start, create, warnings } = createHost()
    const first = await start()
    net.pause(first)
    const others = [await create(), await create()]
    for (const node of others)
      await expect(net.settle(node.ready({ timeoutMs: 10_000 }))).rejects.toThrow(
        /uses the data directory \/data.*HEARSAY_BIND=0\.0\.0\.0/,
      )
    expect(others[0]?.findings()).toMatchObject([{ message: expect.stringContaining(first.address) }])
    expect(warnings).toContain('ERR_NO_SEED')
    net.crash(first)
    await net.settle(Promise.all(others.map((node) => node.ready())))
    expect(others.map(aliveCount)).toEqual([2, 2])
    expect(others.flatMap((node) => node.findings())).toEqual([])
  })

  it('wait for their turn to register without a warning', async () => {
    const { net, disk, create, warnings } = createHost()
    const turn = await disk.mount().tryLock('/data/processes/registration')
    const node = await create()
    await expect(net.settle(node.ready({ timeoutMs: 20_000 }))).rejects.toThrow(/waits for another one to finish/)
    await turn?.close()
    await net.settle(node.ready())
    expect([warnings, node.findings()]).toEqual([[], []])
  })

  it('are not delayed by one that cannot join', async () => {
    const { start, create } = createHost()
    await start()
    await create({ key: keyOf(1) })
    expect(aliveCount(await start())).toBe(2)
  })

  it('do not start a cluster for one that waits for its seeds', async () => {
    const { net, create } = createHost()
    const server = await create({ join: 'missing:7946' })
    await net.advance(100)
    const script = await create()
    for (const node of [script, server])
      await expect(net.settle(node.ready({ timeoutMs: 10_000 }))).rejects.toMatchObject({ code: 'ERR_TIMEOUT' })
    net.crash(server)
    await net.settle(script.ready())
  })

  it.for(['fill', 'fail'] as const)('start and join after disk.%s(), and register later', async (fault) => {
    const { net, disk, start } = createHost()
    const first = await start()
    const repair = disk[fault]()
    const second = await start()
    expect(aliveCount(second)).toBe(2)
    expect(second.findings()[0]?.message).toContain('the data directory cannot be written')
    net.crash(first)
    repair()
    await net.advance(10_000)
    expect(second.findings()).toEqual([])
    expect((await start()).member(second.name)?.status).toBe('alive')
  })
})

describe('a data directory', () => {
  // regression: another-application-takes-the-saved-sessions
  it.for([
    [{ label: 'shop' }, { label: 'office' }],
    [{}, { label: 'office' }],
    [{ key: keyOf(1) }, { key: keyOf(2) }],
    [{ key: keyOf(1) }, {}],
  ] as const)('is refused to another application (%#)', async ([shop, office]) => {
    const { start, create } = createHost()
    const node = await start(shop)
    await expect(create(office)).rejects.toMatchObject(foreign)
    await node.close()
    await expect(create(office)).rejects.toMatchObject(foreign)
    await start(shop)
  })

  it('is refused to the slower of two applications that start together', async () => {
    const { net, create, warnings } = createHost()
    const [shop, office] = await Promise.all([create({ label: 'shop' }), create({ label: 'office' })])
    await net.settle(shop.openData())
    await shop.close()
    await expect(net.settle(office.openData())).rejects.toMatchObject(foreign)
    expect(warnings).toContain('ERR_FOREIGN_CLUSTER')
  })

  it('follows a key rotation, and can be given to another cluster', async () => {
    const { disk, start } = createHost()
    for (const key of [keyOf(1), [keyOf(2), keyOf(1)], keyOf(2)]) await (await start({ key })).close()
    disk.remove('/data/cluster')
    await start({ key: keyOf(3) })
  })

  it('is kept by a single server that joins an older cluster, and then refused to other seeds', async () => {
    const { net, start } = createHost()
    const key = keyOf(1)
    const [own, other] = [await net.createNode({ key }), await net.createNode({ key })]
    await net.advance(10_000)
    for (const worker of [await start(), await start()]) await worker.close()
    await (await start({ key, join: own.address })).close()
    await net.advance(10_000)
    await expect(start({ key, join: other.address })).rejects.toMatchObject(foreign)
  })

  it('is refused if a newer version has written it', async () => {
    const { disk, start, create } = createHost()
    await (await start()).close()
    expect(decodeUtf8(disk.readFile('/data/version') as Uint8Array)).toBe('1\n')
    disk.writeFile('/data/version', '4\n')
    await expect(create()).rejects.toMatchObject({
      code: 'ERR_UNSUPPORTED',
      message: expect.stringMatching(/upgrade hearsay, or use another directory$/),
    })
  })

  it('tells a script that lacks the key to use that key, and offers no way to delete the data', async () => {
    const { start, create } = createHost()
    await start({ key: keyOf(1) })
    const message = await create().then(String, (error: Error) => error.message)
    expect(message).toMatch(/another key: give this process the same key/)
    expect(message).not.toContain('rm -r')
  })

  it('is optional', async () => {
    const { disk, start } = createHost()
    await start({ dataDir: undefined })
    expect(disk.list()).toEqual([])
  })
})
