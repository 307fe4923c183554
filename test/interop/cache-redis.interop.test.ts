import { Redis } from 'ioredis'
import { it as base, describe, expect } from 'vitest'
import type { CacheRedis } from '../../packages/hearsay/src/features/cache/api.ts'
import { type Cache, cache, type CacheOptions } from '../../packages/hearsay/src/plugins.ts'
import { virtualNetwork } from '../../packages/hearsay/src/testing/index.ts'
import { PeerServer } from '../support/peer-server.ts'
import { requirePeer } from '../support/skips.ts'
import { useOneHost } from '../support/one-host.ts'

/**
 * Virtual nodes with a real Redis server, whose script reads the virtual clock. Virtual time stands still during a call to
 * Redis, so no timeout is accidental.
 */
async function setUp(client: Redis, options: CacheOptions = {}) {
  const net = virtualNetwork()
  const calls = new Set<Promise<unknown>>()
  const hanging = new Set<number>()
  const redisOf = (index: number): CacheRedis => ({
    eval(script, ...args) {
      if (hanging.has(index)) return new Promise(() => {})
      const call = client
        .eval(script.replace("redis.call('TIME')", `{1, ${Math.floor(net.now * 1000)}}`), ...args)
        .finally(() => calls.delete(call))
      calls.add(call)
      return call
    },
  })
  const advance = async (ms: number): Promise<void> => {
    for (const end = net.now + ms; net.now < end; await net.advance(end - net.now, () => calls.size > 0))
      while (calls.size > 0) await Promise.all(calls)
    await Promise.all(calls)
  }
  const settle = async <T>(promise: Promise<T>): Promise<T> => {
    promise.catch(() => {})
    await advance(400)
    return promise
  }
  const nodes = await net.createCluster(3, { plugins: [cache()] })
  const [a, b, c] = nodes.map((node, i) => node.cache('c', { ...options, redis: redisOf(i) })) as [Cache, Cache, Cache]
  await advance(5000)
  const read = (one: Cache, value: unknown, key = 'user:1') => settle(one.wrap(key, () => value, { tags: ['team'] }))
  return { net, nodes, a, b, c, hanging, redisOf, advance, settle, read }
}

const it = base.extend<{ client: Redis }>({
  async client({ skip }, use) {
    requirePeer('redis-server', { skip } as never)
    await using server = await PeerServer.start('redis-server')
    const client: Redis & CacheRedis = new Redis(`redis://${server.address}`)
    await use(client)
    client.disconnect()
  },
})

const INVALIDATIONS: Readonly<Record<string, (one: Cache) => Promise<void>>> = {
  key: (one) => one.invalidate('user:1'),
  prefix: (one) => one.invalidatePrefix('user:'),
  tag: (one) => one.invalidateTag('team'),
  clear: (one) => one.clear(),
}

describe('a cache with Redis as its second level', () => {
  it('shares values unchanged, also with a member that starts later, and only within the cache', async ({ client }) => {
    const { net, nodes, a, b, redisOf, advance, settle, read } = await setUp(client)
    const value = { at: new Date(5), bytes: new Uint8Array(100_000).fill(200) }
    await read(a, value)
    expect(await read(b, 'loaded')).toEqual(value)
    await settle((nodes[0] as (typeof nodes)[0]).cache('other', { redis: redisOf(0) }).clear())
    const late = (await net.createNode({ join: 'node-1', plugins: [cache()] })).cache('c', { redis: redisOf(3) })
    await advance(5000)
    expect(await read(late, 'loaded')).toEqual(value)
  })

  it.for(Object.keys(INVALIDATIONS))(
    'is not filled by a slow load after an invalidation (%s)',
    async (scope, { client }) => {
      const { net, a, b, c, advance, settle, read } = await setUp(client)
      const slow = a.wrap('user:1', () => net.sleep(1000).then(() => 'old'), { tags: ['team'] })
      await advance(100)
      await settle(INVALIDATIONS[scope]?.(b) as Promise<void>)
      await advance(1000)
      expect([await slow, await read(c, 'new'), await read(a, 'loaded')]).toEqual(['old', 'new', 'new'])
      await settle(INVALIDATIONS[scope]?.(b) as Promise<void>)
      expect(await read(a, 'newer')).toBe('newer')
    },
  )

  it('is not filled with a value that is built from an entry whose invalidation is under way', async ({ client }) => {
    const { net, nodes, a, b, c, advance, settle, read } = await setUp(client)
    const page = (one: Cache, name: string) =>
      settle(one.wrap('page', () => one.wrap('user:1', () => name, { tags: ['team'] }), { tags: ['team'] }))
    await read(b, 'old')
    const release = net.holdMessages(nodes[0] as (typeof nodes)[0])
    await settle(a.invalidateTag('team'))
    expect(await page(b, 'new')).toBe('old')
    release()
    await advance(10_000)
    expect([await page(c, 'new'), await page(b, 'loaded')]).toEqual(['new', 'new'])
  })

  it('shares a value that is built from another cache, until that one is invalidated', async ({ client }) => {
    const { nodes, a, b, c, advance, settle } = await setUp(client)
    const [onA, onB, onC] = nodes.map((node) => node.cache('users')) as [Cache, Cache, Cache]
    const page = (pages: Cache, users: Cache, name: string) =>
      settle(pages.wrap('page', () => users.wrap('user:1', () => name)))
    await advance(1000)
    expect([await page(a, onA, 'old'), await page(b, onB, 'loaded')]).toEqual(['old', 'old'])
    await settle(onA.invalidate('user:1'))
    expect([await page(c, onC, 'new'), await page(b, onB, 'loaded')]).toEqual(['new', 'new'])
  })

  it('works while Redis hangs, and does not read back what was invalidated meanwhile', async ({ client }) => {
    const { nodes, a, b, c, hanging, advance, settle, read } = await setUp(client)
    await read(a, 'old')
    await read(a, 'kept', 'other')
    hanging.add(0).add(1).add(2)
    await settle(a.invalidate('user:1'))
    expect(await read(a, 'new')).toBe('new')
    hanging.delete(1)
    expect(await read(b, 'new')).toBe('new')
    hanging.clear()
    await advance(3000)
    expect([await read(c, 'new'), await read(c, 'loaded', 'other')]).toEqual(['new', 'kept'])
    expect(nodes[0]?.stats().cache.caches[0]?.redisErrors).toBeGreaterThan(0)
  })

  it('reports the invalidations that Redis has missed when a cache closes or its node leaves', async ({ client }) => {
    const { net, nodes, a, b, hanging, settle } = await setUp(client)
    const warnings: string[] = []
    nodes[1]?.on('warning', ({ code }) => warnings.push(code))
    hanging.add(0).add(1).add(2)
    await settle(a.invalidate('user:1'))
    await settle(b.invalidate('user:2'))
    await settle(b.close())
    expect(warnings).toContain('ERR_UNCONFIRMED')
    const left = await net.settle(Promise.resolve(nodes[0]?.leave()))
    expect(left?.unconfirmed).toMatchObject([{ kind: 'cache', message: expect.stringContaining('Redis has missed') }])
  })

  it('gets the invalidations of a cache that has closed while Redis was down', async ({ client }) => {
    const { nodes, hanging, redisOf, advance, settle, read } = await setUp(client)
    const open = (i: 0 | 1) => (nodes[i] as (typeof nodes)[0]).cache('job', { redis: redisOf(i) })
    const job = open(0)
    await read(job, 'old')
    hanging.add(0)
    await settle(job.invalidate('user:1'))
    await settle(job.close())
    hanging.clear()
    await advance(3000)
    expect(await read(open(1), 'new')).toBe('new')
  })

  it('gets the invalidations of members that were all replaced while Redis was down', async ({ client }) => {
    const { net, nodes, a, hanging, redisOf, advance, settle, read } = await setUp(client)
    await read(a, 'old')
    hanging.add(0).add(1).add(2).add(3)
    await settle(a.invalidate('user:1'))
    const next = (await net.createNode({ join: 'node-1', plugins: [cache()] })).cache('c', { redis: redisOf(3) })
    await advance(5000)
    for (const node of nodes) await net.settle(node.leave())
    hanging.clear()
    await advance(3000)
    expect(await read(next, 'new')).toBe('new')
  })

  it('is cleared after a member has crashed with an invalidation unsent', async ({ client }) => {
    useOneHost()
    const { net, nodes, a, b, hanging, advance, read } = await setUp(client)
    await read(a, 'old')
    hanging.add(0)
    void a.invalidate('user:1')
    net.crash(nodes[0] as (typeof nodes)[0])
    await advance(20_000)
    expect([b.isConfirmed, await read(b, 'new')]).toEqual([true, 'new'])
  })

  it('outdates its entries when their marks are evicted or trimmed', async ({ client }) => {
    const { a, b, c, settle, read } = await setUp(client)
    await read(a, 'old')
    await settle(a.invalidateTag('team'))
    await client.del('hearsay:{c}:marks')
    expect(await read(b, 'new')).toBe('new')
    await settle(a.invalidateTag(['team', ...Array.from({ length: 101_000 }, (_, i) => `${i}`)]))
    expect(await client.zscore('hearsay:{c}:marks', 'tteam')).toBeNull()
    expect([await read(c, 'newer'), await read(b, 'loaded')]).toEqual(['newer', 'newer'])
  })

  it('rejects a value that cannot be shared, and reloads one that cannot be decoded', async ({ client }) => {
    const { a, b, read } = await setUp(client)
    await expect(read(a, () => {})).rejects.toMatchObject({ code: 'ERR_NOT_PLAIN' })
    await expect(read(a, new Uint8Array(9 * 2 ** 20))).rejects.toMatchObject({ code: 'ERR_TOO_LARGE' })
    await read(a, 'fine')
    await client.hset('hearsay:{c}:key:user:1', 'value2', '////')
    expect(await read(b, 'reloaded')).toBe('reloaded')
  })
})
