import { LRUCache } from 'lru-cache'
import { describe, expect, it } from 'vitest'
import { rejectingFirewall } from '../../../../../test/support/rejecting-firewall.ts'
import { type VirtualNetworkOptions, virtualNetwork } from '../../testing/index.ts'
import { type Cache, type CacheOptions, type CachePluginOptions, cache } from '../../plugins.ts'

async function cluster(
  size: number,
  options: CacheOptions = {},
  more: CachePluginOptions & { network?: VirtualNetworkOptions; regions?: number } = {},
) {
  const { network, regions, ...plugin } = more
  const net = virtualNetwork(network)
  const nodes = await net.createCluster(size, (i) => ({
    plugins: [cache(plugin)] as const,
    region: regions === undefined ? undefined : `r${i % regions}`,
  }))
  const caches = nodes.map((node) => node.cache('c', options))
  await net.until(() => caches.every(({ isConfirmed }) => isConfirmed))
  const fill = (key = 'k') => Promise.all(caches.map((one) => one.wrap(key, () => 'old')))
  const holders = (key = 'k') => caches.filter((one) => one.get(key) !== undefined).length
  type Node = (typeof nodes)[number]
  return { net, nodes: nodes as [Node, Node, Node, ...Node[]], caches: caches as [Cache, Cache, Cache], fill, holders }
}

const never = () => new Promise<never>(() => {})

it('keeps about 16 idle connections per member, also if it learns of all members at once', async () => {
  const size = 100
  const net = virtualNetwork()
  await net.createCluster(size, { plugins: [cache()], swim: { pushPullIntervalMs: 0 } })
  await net.advance(1000)
  const perMember = net.counters.streamBytes / size // such a connection carries one byte
  expect(perMember).toBeGreaterThan(14)
  expect(perMember).toBeLessThan(18)
})

describe('wrap', () => {
  it('shares one load among concurrent calls, and serves the entry until its TTL', async () => {
    const { net, caches } = await cluster(2, { ttlMs: 60_000 })
    let loads = 0
    const read = () => caches[0].wrap('k', () => net.sleep(100).then(() => ++loads))
    expect(await net.settle(Promise.all([read(), read()]))).toEqual([1, 1])
    await net.advance(59_000)
    expect(await net.settle(read())).toBe(1)
    await net.advance(1000)
    expect(await net.settle(read())).toBe(2)
  })

  it.each<[string, (cache: Cache) => Promise<void>]>([
    ['key', (one) => one.invalidate('user:1')],
    ['prefix', (one) => one.invalidatePrefix('user:')],
    ['tag', (one) => one.invalidateTag('team')],
    ['clear', (one) => one.clear()],
  ])(
    'does not cache a load that an invalidation overtakes, and starts a new one for later readers (%s)',
    async (_, invalidate) => {
      const { net, caches } = await cluster(2)
      const read = (ms: number, value: string) =>
        caches[0].wrap('user:1', () => net.sleep(ms).then(() => value), { tags: ['team'] })
      const slow = read(1000, 'old')
      await invalidate(caches[1])
      await net.advance(100)
      expect(await net.settle(Promise.all([slow, read(10, 'new')]))).toEqual(['old', 'new'])
      expect(caches[0].get('user:1')).toBe('new')
    },
  )

  it('gives the error of a loader that throws or hangs to its callers, and affects no other key', async () => {
    const { net, caches } = await cluster(2, { loadTimeoutMs: 500 })
    const [one] = caches
    const error = new Error('down')
    let signal: AbortSignal | undefined
    const results = Promise.allSettled([
      one.wrap('throws', () => {
        throw error
      }),
      one.wrap('hangs', (context) => ((signal = context.signal), net.sleep(700))),
      one.wrap('hangs', never),
      one.wrap('fine', () => 1),
    ])
    const timeout = { reason: { code: 'ERR_TIMEOUT' } }
    expect(await net.settle(results)).toMatchObject([{ reason: error }, timeout, timeout, { value: 1 }])
    expect(signal?.aborted).toBe(true)
    await net.advance(1000)
    expect([await one.wrap('throws', () => 2), await one.wrap('hangs', () => 3), one.get('fine')]).toEqual([2, 3, 1])
  })

  it('rejects only the caller that aborts, and all callers on close', async () => {
    const { net, nodes, caches } = await cluster(2)
    const controller = new AbortController()
    const aborted = caches[0].wrap('k', () => net.sleep(100).then(() => 1), { signal: controller.signal })
    const other = caches[0].wrap('k', never)
    controller.abort()
    await expect(aborted).rejects.toMatchObject({ code: 'ERR_ABORTED' })
    expect(await net.settle(other)).toBe(1)
    const revoked = caches[0].wrap('hangs', never).catch((error: unknown) => error)
    await caches[0].clear()
    await net.settle(nodes[0].close())
    expect(await revoked).toMatchObject({ code: 'ERR_CLOSED' })
  })
})

describe('invalidation', () => {
  it('affects exactly its keys and its cache, in an LRUCache', async () => {
    const { net, nodes, caches } = await cluster(2)
    const store = new LRUCache<string, object>({ max: 4 })
    const local = nodes[0].cache('c:x', { store })
    const remote = nodes[1].cache('c:x')
    for (const key of ['evicted', 'a:1', 'a:2', 'b:1', 'b:2'])
      for (const one of [local, caches[0]]) await one.wrap(key, () => key, { tags: [key.slice(2)] })
    const after = async (invalidated: Promise<void>) => {
      await invalidated
      await net.advance(100)
      return [...store.keys()].filter((key) => local.get(key) !== undefined).sort()
    }
    expect(await after(remote.invalidate(['a', 'a:1']))).toEqual(['a:2', 'b:1', 'b:2'])
    expect(await after(remote.invalidateTag('1'))).toEqual(['a:2', 'b:2'])
    expect(await after(remote.invalidatePrefix('a:'))).toEqual(['b:2'])
    expect(await after(remote.clear())).toEqual([])
    expect(['a:1', 'b:1', 'b:2'].map((key) => caches[0].get(key))).toEqual(['a:1', 'b:1', 'b:2'])
  })

  it('is batched, and delivers a burst without a gap', async () => {
    const { net, nodes, caches, fill, holders } = await cluster(3, {}, { network: { loss: 0.02 } })
    await Promise.all([fill('kept'), fill('tagged'), fill('key:49999')])
    await caches[1].wrap('t', () => 1, { tags: ['tag:0'] })
    for (let i = 0; i < 50_000; i++) void caches[0].invalidate(`key:${i}`)
    await caches[0].invalidateTag(Array.from({ length: 5000 }, (_, i) => `tag:${i}`))
    await net.advance(15_000)
    expect([holders('kept'), holders('key:49999'), caches[1].get('t')]).toEqual([3, 0, undefined])
    expect(nodes[0].stats().cache.sent).toBeLessThan(500)
  })

  it('sends one copy to each other region', async () => {
    const { net, nodes, caches, fill, holders } = await cluster(
      30,
      {},
      { regions: 3, network: { regionLatencyMs: 120 } },
    )
    await fill()
    await caches[0].invalidate('k')
    await net.advance(3000)
    const total = (field: 'sent' | 'sentToOtherRegions') =>
      nodes.reduce((sum, node) => sum + node.stats().cache[field], 0)
    expect([holders(), total('sent'), total('sentToOtherRegions')]).toEqual([0, 29, 2])
  })

  it.each(['one link', 'UDP'])('arrives and stays confirmed while %s is blocked', async (what) => {
    for (const [from, to] of [
      [0, 1],
      [1, 2],
      [2, 0],
    ] as const) {
      const { net, nodes, caches, fill, holders } = await cluster(3)
      if (what === 'UDP') net.drop('udp')
      else net.partitionOneWay([nodes[from]], [nodes[to]])
      await net.advance(30_000)
      await Promise.all([fill(), fill('kept')])
      await caches[from].invalidate('k')
      await net.until(() => holders() === 0, 2000)
      await net.advance(30_000)
      expect(holders('kept')).toBe(3)
    }
  })

  it('drops everything if the store throws', async () => {
    const { nodes } = await cluster(2)
    const store = Object.assign(new Map(), { delete: () => JSON.parse('') as boolean })
    const one = nodes[0].cache('broken', { store })
    await one.wrap('k', () => 1)
    await one.invalidate('k')
    expect(one.get('k')).toBeUndefined()
  })
})

describe('the staleness bound', () => {
  it.each([0, 1])('holds on both sides of a partition, which still cache (writer: node %i)', async (writer) => {
    const { net, nodes, caches, fill, holders } = await cluster(3)
    await fill()
    net.partition([nodes[0]], nodes.slice(1))
    await caches[writer]?.invalidate('k')
    await net.advance(10_000)
    expect(holders()).toBe(0)
    await net.advance(60_000)
    await fill()
    expect(holders()).toBe(3)
    await caches[writer]?.invalidate('k')
    net.heal()
    await net.until(() => caches.every(({ isConfirmed }) => isConfirmed), 120_000)
    expect(holders()).toBe(0)
  })

  it('holds behind a firewall that rejects connections', async () => {
    const net = virtualNetwork()
    let isolated = ''
    const firewall = rejectingFirewall((from, to) => from === isolated || to === isolated)
    const nodes = await net.createCluster(3, () => ({ plugins: [cache(), firewall] as const }))
    const [writer, ...readers] = nodes.map((node) => node.cache('c')) as [Cache, Cache, Cache]
    await net.until(() => [writer, ...readers].every(({ isConfirmed }) => isConfirmed))
    isolated = nodes[0]?.address as string
    net.drop('udp', nodes.slice(0, 1), nodes.slice(1))
    net.drop('udp', nodes.slice(1), nodes.slice(0, 1))
    await net.advance(60_000)
    expect(nodes[1]?.member(nodes[0]?.name as string)?.status).toBe('failed')
    for (const reader of readers) await reader.wrap('k', () => 'old')
    await writer.invalidate('k')
    await net.advance(10_000)
    expect(readers.map((reader) => reader.get('k'))).toEqual([undefined, undefined])
  })

  it('holds for the first read after a pause, before any timer has run', async () => {
    const { net, nodes, caches, fill } = await cluster(3)
    await fill()
    net.pause(nodes[0])
    await caches[1].invalidate('k')
    await net.advance(10_000)
    net.resume(nodes[0])
    expect(caches[0].get('k')).toBeUndefined()
  })

  it('treats a jump of the wall clock as a suspended machine', async () => {
    const { net, nodes, fill, holders } = await cluster(2)
    await fill()
    net.jumpClock(nodes[0], 60_000)
    expect(holders()).toBe(1)
  })

  it('keeps entries through a pause that ends before the member is declared failed', async () => {
    const { net, nodes, fill, holders } = await cluster(3, { maxStaleMs: 4000 })
    await fill()
    net.pause(nodes[0])
    await net.advance(3500)
    net.resume(nodes[0])
    await net.advance(10_000)
    expect(holders()).toBe(3)
  })

  // regression: one-crash-reloads-every-cache-for-five-minutes
  it.each(['crash', 'timeout', 'removal', 'restart'])(
    'stops waiting for a failed member after a %s, with a gap',
    async (end) => {
      const { net, nodes, caches, fill } = await cluster(3, {}, { failedTimeoutMs: 60_000 })
      await fill()
      const reasons = new Set<string>()
      caches[1].on('gap', ({ reason }) => reasons.add(reason))
      await caches[0].invalidate('k') // never sent
      if (end === 'crash') net.crash(nodes[0])
      else {
        net.cutPower(nodes[0])
        await net.advance(30_000)
        expect(caches[1].isConfirmed).toBe(false)
        expect(nodes[1].findings()).toMatchObject([{ code: 'ERR_CACHE_UNCONFIRMED' }])
      }
      if (end === 'removal') await net.settle(Promise.resolve(nodes[1].remove(nodes[0].name)))
      if (end === 'restart') await net.restart(nodes[0])
      await net.advance(end === 'timeout' || end === 'restart' ? 45_000 : 20_000)
      for (const one of caches.slice(1)) expect([one.isConfirmed, one.get('k')]).toEqual([true, undefined])
      expect([...reasons]).toEqual(['unconfirmed'])
    },
  )

  it('stops waiting at once for a member that crashes and restarts', async () => {
    const { net, nodes, caches } = await cluster(3)
    net.crash(nodes[0])
    await net.restart(nodes[0])
    await net.advance(20_000)
    expect(caches.slice(1).map(({ isConfirmed }) => isConfirmed)).toEqual([true, true])
  })

  it.each(['stays', 'leaves'])('waits for a partitioned member after a namesake joins and %s', async (namesake) => {
    const { net, nodes, caches } = await cluster(3, {}, { failedTimeoutMs: 90_000 })
    net.partition([nodes[0]], nodes.slice(1))
    await net.advance(40_000)
    const next = await net.createNode({ name: nodes[0].name, join: nodes[1].name, plugins: [cache()] })
    net.partition([nodes[0]], [next])
    await net.until(() => nodes[1].member(next.name)?.status === 'alive')
    if (namesake === 'leaves') await net.settle(next.leave())
    await net.advance(5000)
    await caches[1].wrap('k', () => 'old')
    await caches[0].invalidate('k')
    await net.advance(10_001)
    expect(caches[1].get('k')).toBeUndefined()
    await net.until(() => caches[1].isConfirmed, 60_000)
  })

  it.each(['leaves', 'crashes'])('keeps the bound if the only member that knows of a cut-off node %s', async (end) => {
    const { net, nodes, caches } = await cluster(3, {}, { failedTimeoutMs: 90_000 })
    const majority = nodes.slice(0, 2)
    net.partition(majority, [nodes[2]])
    await net.advance(15_000)
    const hidden = await net.createNode({ join: nodes[2].name, plugins: [cache()] })
    net.partition(majority, [hidden])
    const writer = hidden.cache(caches[0].name)
    await net.advance(5000)
    net.heal()
    net.partition(nodes, [hidden])
    net.partition(majority, [nodes[2]])
    await net.advance(15_000)
    net.heal()
    net.partition(nodes, [hidden])
    await net.until(() => majority.every((node) => node.member(nodes[2].name)?.status === 'alive'))
    await net.advance(3000)
    if (end === 'leaves') await net.settle(nodes[2].leave())
    else net.crash(nodes[2])
    await net.advance(15_000)
    await caches[0].wrap('k', () => 'old')
    await writer.invalidate('k')
    await net.advance(10_001)
    expect([nodes[0].member(hidden.name), caches[0].get('k')]).toEqual([undefined, undefined])
    await net.until(() => caches[0].isConfirmed, 90_000)
  })

  it('does not wait for a member that leaves after a partition has healed', async () => {
    const { net, nodes, caches } = await cluster(3)
    net.partition(nodes.slice(0, 2), [nodes[2]])
    await net.advance(15_000)
    net.heal()
    await net.advance(15_000)
    await net.settle(nodes[2].leave())
    await net.advance(15_000)
    expect(caches[0].isConfirmed).toBe(true)
  })

  it('keeps a minority waiting, and clears the majority when a member returns after the timeout', async () => {
    const { net, nodes, caches } = await cluster(3, {}, { failedTimeoutMs: 20_000 })
    net.partition([nodes[0]], nodes.slice(1))
    await net.advance(60_000)
    expect(caches.map(({ isConfirmed }) => isConfirmed)).toEqual([false, true, true])
    await caches[1].wrap('k', () => 'old')
    await caches[0].invalidate('k')
    net.heal()
    await net.until(() => caches[1].get('k') === undefined, 120_000)
  })

  it('does not join another cluster that has taken the address of a failed member', async () => {
    const { net, nodes } = await cluster(3)
    net.cutPower(nodes[0])
    await net.advance(30_000)
    await net.replace(nodes[0], { name: 'foreign', join: [], keepAddress: true })
    await net.advance(30_000)
    expect(nodes[1].member('foreign')).toBeUndefined()
  })

  it('clears both clusters when they merge', async () => {
    const { net, nodes, caches, fill, holders } = await cluster(2)
    const others = await net.createCluster(2, { plugins: [cache()] })
    const remote = others.map((node) => node.cache('c'))
    await net.advance(10_000)
    await fill()
    await remote[0]?.wrap('theirs', () => 'old')
    await Promise.all([remote[0]?.invalidate('k'), caches[0].invalidate('theirs')])
    await net.advance(1000)
    await net.settle(nodes[0].join(others[0]?.address as string))
    await net.advance(10_000)
    expect([holders(), remote[0]?.get('theirs')]).toEqual([0, undefined])
  })
})

describe('joining and leaving', () => {
  it('delivers the invalidations of a node that joins and leaves at once, and keeps the other entries', async () => {
    const { net, nodes, fill, holders } = await cluster(5)
    await Promise.all([fill(), fill('kept')])
    const visitor = await net.createNode({ join: nodes[0].name, plugins: [cache()] })
    await visitor.cache('c').invalidate('k')
    await net.settle(visitor.ready())
    expect(await net.settle(visitor.leave())).toEqual({ unconfirmed: [] })
    expect(holders()).toBe(0)
    await net.advance(30_000)
    expect(holders('kept')).toBe(5)
  })

  it('waits for the join of a node that invalidates and leaves before it', async () => {
    const { net, nodes, fill, holders } = await cluster(3, {}, { network: { latency: 20 } })
    await fill()
    const job = await net.createNode({ join: nodes[0].name, plugins: [cache()] })
    await job.cache('c').invalidate('k')
    expect(await net.settle(job.leave())).toEqual({ unconfirmed: [] })
    expect(holders()).toBe(0)
  })

  it('keeps entries through a rolling restart', async () => {
    const { net, nodes, caches, fill } = await cluster(6)
    await fill()
    for (const node of nodes.slice(1)) {
      await net.createNode({ join: nodes[0].name, plugins: [cache()] })
      await net.settle(node.leave())
    }
    await net.advance(30_000)
    expect(caches[0].get('k')).toBe('old')
  })

  it('drops what a new node loaded before all members knew it', async () => {
    const { net, nodes, caches } = await cluster(3)
    const late = (await net.createNode({ join: nodes[0].name, plugins: [cache()] })).cache('c')
    await late.wrap('k', () => 'old')
    await caches[1].invalidate('k')
    await net.advance(10_000)
    expect([late.isConfirmed, late.get('k')]).toEqual([true, undefined])
  })

  it('reports the invalidations that a leave could not deliver', async () => {
    const { net, nodes, caches } = await cluster(3)
    net.partition([nodes[0]], nodes.slice(1))
    await caches[0].invalidate('k')
    const { unconfirmed } = await net.settle(nodes[0].leave({ timeoutMs: 1000 }))
    expect(unconfirmed).toMatchObject([{ kind: 'cache', name: 'c', reason: 'timeout' }])
    const alone = await net.createNode({ join: '10.9.9.9:7946', plugins: [cache()] })
    await alone.cache('c').invalidate('k')
    expect((await net.settle(alone.leave())).unconfirmed).toMatchObject([{ kind: 'cache', reason: 'no-peer' }])
  })
})

describe("coalesce: 'cluster'", () => {
  async function coalescing() {
    const setup = await cluster(5, { coalesce: 'cluster', coalesceTimeoutMs: 2000 })
    await setup.net.advance(2000)
    return setup
  }

  it('loads a key once for all members, and at most twice after an invalidation', async () => {
    const { net, caches } = await coalescing()
    let loads = 0
    const load = () => ((loads += 1), net.sleep(200).then(() => new Date(7)))
    const values = await net.settle(Promise.all(caches.map((one) => one.wrap('k', load))))
    expect([values, loads]).toEqual([caches.map(() => new Date(7)), 1])
    for (const one of caches) one.on('invalidate', () => void one.wrap('k', load))
    await caches[0].invalidate('k')
    await net.advance(1000)
    expect(loads).toBeLessThanOrEqual(3)
    expect(caches.map((one) => one.get('k'))).toEqual(values)
  })

  it('does not give a member a value from before an invalidation that only it has', async () => {
    const { net, caches } = await coalescing()
    const slow = caches[0].wrap('k', () => net.sleep(500).then(() => 'old'))
    await net.advance(200)
    void caches[1].invalidate('k')
    expect(await net.settle(Promise.all([slow, caches[1].wrap('k', () => 'new')]))).toEqual(['old', 'new'])
  })

  it.each(['throws', 'hangs', 'waits for the other member', 'returns a function'])(
    'loads locally if the first loader %s',
    async (what) => {
      const { net, caches } = await coalescing()
      const second = net.sleep(100).then(() => caches[1].wrap('k', () => 'second'))
      const first = caches[0].wrap('k', async () => {
        await net.sleep(200)
        if (what === 'throws') throw Object.assign(new Error('down'), { code: 'ERR_DOWN' })
        return what === 'hangs' ? never() : what === 'returns a function' ? never : second
      })
      const outcome = first.catch(({ code }: { code: string }) => code)
      expect(await net.settle(second, 2500)).toBe('second')
      expect(await net.settle(outcome)).toBe(
        { throws: 'ERR_DOWN', hangs: 'ERR_TIMEOUT', 'returns a function': 'ERR_NOT_PLAIN' }[what] ?? 'second',
      )
    },
  )

  it('loads locally if the owners are unreachable', async () => {
    const { net, nodes, caches } = await coalescing()
    net.partition([nodes[0]], nodes.slice(1))
    const keys = ['a', 'b', 'c', 'd', 'e']
    expect(await net.settle(Promise.all(keys.map((key) => caches[0].wrap(key, () => key))), 2100)).toEqual(keys)
  })

  it.each(['joins', 'leaves'])('does not stall when a member %s during the loads', async (what) => {
    const { net, nodes, caches } = await coalescing()
    const keys = Array.from({ length: 40 }, (_, i) => `${i}`)
    const reads = caches.slice(1).flatMap((one) => keys.map((key) => one.wrap(key, () => net.sleep(500))))
    await net.advance(50)
    if (what === 'leaves') void nodes[0].leave()
    else (await net.createNode({ join: nodes[0].name, plugins: [cache()] })).cache('c', { coalesce: 'cluster' })
    await net.settle(Promise.all(reads), 1500)
  })
})

describe('a node that starts during a partition', () => {
  async function deploy(stop: string, generations = 1, failedTimeoutMs = 300_000) {
    const setup = await cluster(3, {}, { failedTimeoutMs })
    const { net, nodes } = setup
    const majority = nodes.slice(0, 2)
    net.partition(majority, [nodes[2]])
    await net.advance(stop === 'leaves while it suspects the others' ? 3500 : 30_000)
    let node = nodes[2]
    let reader = setup.caches[2]
    for (let i = 0; i < generations; i++) {
      const next = await net.createNode({ join: [nodes[0].name, node.name], plugins: [cache({ failedTimeoutMs })] })
      net.partition(majority, [next])
      reader = next.cache('c')
      await net.advance(1500)
      if (stop === 'crashes') net.crash(node)
      else await net.settle(node.leave())
      node = next
    }
    await net.advance(20_000)
    return { ...setup, node, reader }
  }

  it.each([
    ['leaves', 1],
    ['leaves', 3],
    ['crashes', 1],
    ['leaves while it suspects the others', 1],
  ])('keeps the bound after the member that it replaces %s (%i times)', async (stop, generations) => {
    const { net, caches, node, reader } = await deploy(stop, generations)
    await reader.wrap('k', () => 'old')
    await caches[0].invalidate('k')
    await net.advance(10_000)
    expect([reader.get('k'), reader.isConfirmed]).toEqual([undefined, false])
    expect(node.findings().map(({ code }) => code)).toContain('ERR_CACHE_UNCONFIRMED')
    net.heal()
    await net.until(() => reader.isConfirmed, 300_000, 1000)
  })

  it.each(['stopped', 'restarted'])('keeps the bound after the majority finds its seed %s', async (seed) => {
    const { net, nodes, caches, node, reader } = await deploy('crashes', 1, 90_000)
    net.heal()
    net.partition(nodes, [node])
    if (seed === 'restarted') await net.restart(nodes[2])
    await net.advance(15_000)
    await caches[0].wrap('k', () => 'old')
    await reader.invalidate('k')
    await net.advance(10_001)
    expect(caches[0].get('k')).toBeUndefined()
    await net.until(() => caches[0].isConfirmed, 60_000)
  })

  it('makes a majority that has stopped waiting drop its entries when the partition heals', async () => {
    const { net, caches, node, reader } = await deploy('leaves', 1, 40_000)
    await net.until(() => caches[0].isConfirmed)
    await caches[0].wrap('k', () => 'old')
    net.heal()
    await net.settle(node.join('node-1'))
    await net.until(() => reader.isConfirmed && caches[0].get('k') === undefined, 10_000)
  })

  it('keeps the bound if only members without the plugin are on its side', async () => {
    const { net, nodes, caches } = await cluster(2)
    const agent = await net.createNode({ join: nodes[0].name })
    await net.advance(30_000)
    net.partition(nodes, [agent])
    await net.advance(30_000)
    const next = await net.createNode({ join: agent.name, plugins: [cache()] })
    net.partition(nodes, [next])
    const reader = next.cache('c')
    await net.advance(5000)
    await reader.wrap('k', () => 'old')
    await caches[0].invalidate('k')
    await net.advance(10_000)
    expect(reader.get('k')).toBeUndefined()
    expect(next.findings().map(({ code }) => code)).toContain('ERR_CACHE_UNCONFIRMED')
    net.heal()
    await net.until(() => reader.isConfirmed, 90_000)
  })

  it.each([1, 2, 3, 4])('does not suspect a partition while it is with a confirmed member (seed %i)', async (seed) => {
    const { net, nodes } = await cluster(3, {}, { network: { seed } })
    const [staying, leaving, silent] = nodes
    net.cutPower(silent)
    await net.advance(15_000)
    const next = await net.createNode({ join: staying.name, plugins: [cache()] })
    next.cache('c')
    await net.advance(1500)
    await net.settle(leaving.leave())
    await net.advance(5000)
    const reports = (node: typeof next) => node.findings().filter(({ code }) => code === 'ERR_CACHE_UNCONFIRMED')
    expect(reports(staying)).toMatchObject([{ message: expect.stringContaining(silent.name) }])
    expect(reports(next)).toEqual([])
    await net.settle(staying.leave())
    expect(reports(next)).toMatchObject([{ message: expect.stringContaining(staying.name) }])
  })

  it('is confirmed if it is the first member with the plugin', async () => {
    const net = virtualNetwork()
    await net.createCluster(3)
    const first = (await net.createNode({ join: 'node-1', plugins: [cache()] })).cache('c')
    await net.until(() => first.isConfirmed, 3000)
  })

  it('is confirmed at once if the only member that it replaces knew of no other', async () => {
    const { net, nodes } = await cluster(1)
    const next = await net.createNode({ join: nodes[0].name, plugins: [cache()] })
    await net.settle(next.ready().then(() => nodes[0].leave()))
    await net.advance(15_000)
    expect(next.cache('c').isConfirmed).toBe(true)
  })
})

describe('a load that reads other entries', () => {
  async function nested(options: CacheOptions = {}, innerOptions: CacheOptions = {}) {
    const setup = await cluster(3, options)
    const { net, nodes, caches } = setup
    const users = nodes.map((node) => node.cache('users', innerOptions)) as typeof caches
    const source = { name: 'old', renders: 0, renderMs: 0 }
    const user = (i: 0 | 1 | 2) => users[i].wrap('user:1', () => source.name, { tags: ['team'] })
    const card = (i: 0 | 1 | 2) => caches[i].wrap('card', () => net.sleep(1).then(() => user(i)))
    const page = (i: 0 | 1 | 2) =>
      caches[i].wrap('page', async () => {
        source.renders++
        const value = await card(i)
        return net.sleep(source.renderMs).then(() => value)
      })
    await net.advance(5000)
    return { ...setup, users, source, user, page }
  }

  it.each<[string, (cache: Cache) => Promise<void>]>([
    ['key', (one) => one.invalidate('user:1')],
    ['prefix', (one) => one.invalidatePrefix('user:')],
    ['tag', (one) => one.invalidateTag('team')],
    ['clear', (one) => one.clear()],
  ])('is invalidated with them, at any depth and across caches (%s)', async (_, invalidate) => {
    const { net, users, source, page } = await nested()
    await net.settle(page(1))
    await users[0].invalidateTag(Array.from({ length: 3000 }, (_item, i) => `other:${i}`))
    await net.advance(30_000)
    expect([await net.settle(page(1)), source.renders]).toEqual(['old', 1])
    source.name = 'new'
    await invalidate(users[0])
    await net.advance(100)
    expect(await net.settle(page(1))).toBe('new')
  })

  it.each<[string, (cache: Cache) => Promise<void>]>([
    ['key', (one) => one.invalidate('user:1')],
    ['prefix', (one) => one.invalidatePrefix('user:')],
    ['clear', (one) => one.clear()],
  ])('is invalidated with a key that get() did not find (%s)', async (_, invalidate) => {
    const { net, caches, users, source } = await nested()
    const page = () => caches[1].wrap('page', () => users[1].get('user:1') ?? source.name)
    await page()
    source.name = 'new'
    await net.advance(30_000)
    expect(await page()).toBe('old')
    await invalidate(users[0])
    await net.advance(100)
    expect(await page()).toBe('new')
  })

  it.each(['setTimeout', 'setInterval'] as const)('records a read in a callback of net.%s()', async (timer) => {
    const { net, caches, users, source, user } = await nested()
    const load = () =>
      new Promise((resolve) => {
        const cancel = net[timer](() => (cancel(), resolve(user(1))), 5)
      })
    await net.settle(caches[1].wrap('page', load))
    source.name = 'new'
    await users[1].invalidate('user:1')
    expect(await net.settle(caches[1].wrap('page', load))).toBe('new')
  })

  it('does not extend their staleness bound in a partition', async () => {
    const { net, nodes, users, source, user, page } = await nested()
    await user(1)
    net.partition([nodes[0]], nodes.slice(1))
    source.name = 'new'
    await users[0].invalidate('user:1')
    await net.advance(6000)
    expect(await net.settle(page(1))).toBe('old')
    await net.advance(4000)
    expect(await net.settle(page(1))).toBe('new')
  })

  it('expires with them', async () => {
    const { net, source, page } = await nested({}, { ttlMs: 1000 })
    await net.settle(page(1))
    source.name = 'new'
    await net.advance(1000)
    expect(await net.settle(page(1))).toBe('new')
  })

  it('is not shared with a caller that comes after their invalidation', async () => {
    const { net, users, source, page } = await nested()
    source.renderMs = 500
    const slow = page(1)
    await net.advance(100)
    source.name = 'new'
    await users[1].invalidate('user:1')
    expect(await net.settle(Promise.all([slow, page(1)]))).toEqual(['old', 'new'])
  })

  it('depends on what get() returns, but not on what other callers read meanwhile, or on an eviction', async () => {
    const { net, caches, users, user } = await nested({}, { store: new LRUCache({ max: 1 }) })
    const unrelated = caches[1].wrap('unrelated', () => net.sleep(100).then(() => 'kept'))
    await user(1)
    await caches[1].wrap('copy', () => users[1].get('user:1'))
    await users[1].wrap('evicts', () => 0)
    await net.settle(unrelated)
    expect(caches[1].get('copy')).toBe('old')
    await users[1].invalidate('user:1')
    expect([caches[1].get('copy'), caches[1].get('unrelated')]).toEqual([undefined, 'kept'])
  })

  it('is shared across the cluster, and invalidated on the members that never read them', async () => {
    const { net, users, source, page } = await nested({ coalesce: 'cluster' })
    const pages = () => net.settle(Promise.all([page(0), page(1), page(2)]))
    source.renderMs = 200
    await pages()
    await net.advance(30_000)
    expect([await pages(), source.renders]).toEqual([['old', 'old', 'old'], 1])
    source.name = 'new'
    await users[0].invalidateTag('team')
    await net.advance(100)
    expect(await pages()).toEqual(['new', 'new', 'new'])
  })

  it('is not taken from a member that has yet to receive their invalidation', async () => {
    const { net, users, source, user, page } = await nested({ coalesce: 'cluster' })
    await user(1)
    source.renderMs = 1
    const slow = page(1)
    await net.advance(1)
    net.drop('udp')
    source.name = 'new'
    await users[0].invalidate('user:1')
    expect(await net.settle(Promise.all([slow, page(0)]))).toEqual(['old', 'new'])
  })
})
