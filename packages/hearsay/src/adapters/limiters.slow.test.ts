import type { ThrottlerStorage } from '@nestjs/throttler'
import { describe, expect, it } from 'vitest'
import { KEYS, start } from '../../../../test/features/sharded-map/cluster.ts'
import { createStore, type FastifyStore } from './fastify-rate-limit/index.ts'
import { ThrottlerStore } from './nestjs-throttler/index.ts'
import { RateLimiterHearsay } from './rate-limiter-flexible/index.ts'

it("blocks a client of Nest's throttler for its block duration, and then starts a new window", async () => {
  const { net, members } = await start(2)
  const stores: ThrottlerStorage[] = members.map(({ map }) => new ThrottlerStore(map))
  const seen = []
  for (const [i, waitMs] of [0, 0, 0, 3500, 2000].entries()) {
    await net.advance(waitMs)
    const record = await net.settle((stores[i % 2] as ThrottlerStorage).increment('key', 60_000, 2, 5000, 'default'))
    seen.push([record.totalHits, record.isBlocked, record.timeToBlockExpire])
  }
  expect(seen).toEqual([
    [1, false, 0],
    [2, false, 0],
    [3, true, 5],
    [4, true, 2],
    [1, false, 0],
  ])
})

it.each([
  [{}, [1000, 900, 800, 700]],
  [{ continueExceeding: true }, [1000, 1000, 1000, 1000]],
  [{ exponentialBackoff: true }, [1000, 1000, 2000, 4000]],
])("prolongs the window of Fastify's limiter with %o, and counts each route by itself", async (settings, expected) => {
  const { net, members } = await start(1)
  const root = new (createStore(members[0].map))({})
  const route = (url: string): FastifyStore => root.child({ ...settings, routeInfo: { method: 'GET', url } })
  const incr = (store: FastifyStore) =>
    net.settle(
      new Promise<{ current: number; ttl: number } | undefined>((resolve) =>
        store.incr('ip', (_, result) => resolve(result), 1000, 1),
      ),
    )
  for (const ttl of expected) {
    expect((await incr(route('/a')))?.ttl).toBeCloseTo(ttl, -1)
    await net.advance(100)
  }
  expect([(await incr(route('/b')))?.current, (await incr(root))?.current]).toEqual([1, 1])
})

it('gives rate-limiter-flexible all of its operations', async () => {
  const { net, members } = await start(2)
  const [a, b] = members.map(
    ({ map }) => new RateLimiterHearsay({ storeClient: map, points: 3, duration: 10, blockDuration: 60 }),
  ) as [RateLimiterHearsay, RateLimiterHearsay]
  const steps = async (): Promise<void> => {
    expect(await a.get('k')).toBeNull()
    expect(await a.consume('k', 2)).toMatchObject({ remainingPoints: 1, msBeforeNext: 10_000, isFirstInDuration: true })
    expect([(await b.reward('k')).consumedPoints, (await b.penalty('k', 2)).consumedPoints]).toEqual([1, 3])
    await expect(a.consume('k')).rejects.toMatchObject({ consumedPoints: 4, msBeforeNext: 60_000 })
    expect((await b.get('k'))?.msBeforeNext).toBeCloseTo(60_000, -2)
    expect([await b.delete('k'), await a.delete('k')]).toEqual([true, false])
    await a.block('k', 0)
    await expect(b.consume('k')).rejects.toMatchObject({ msBeforeNext: -1 })
    await b.set('k', 1, 1)
    await net.sleep(1001)
    expect(await a.get('k')).toBeNull()
  }
  await net.settle(steps())
})

it("keeps a client of Nest's throttler blocked when its limit changes", async () => {
  const { net, members } = await start(1)
  const store = new ThrottlerStore(members[0].map)
  const blocks = []
  for (const limit of [5, 5, 5, 1, 9])
    blocks.push((await net.settle(store.increment('key', 1000, limit, 60_000, ''))).timeToBlockExpire)
  expect(blocks).toEqual([0, 0, 0, 60, 60])
})

describe('rate-limiter-flexible with timeoutMs, beside a slow server', () => {
  async function open(duration = 10) {
    const cluster = await start(3)
    const limiters = cluster.members.map(
      ({ map }) =>
        new RateLimiterHearsay({ storeClient: map, points: 3, duration, blockDuration: 600, timeoutMs: 150 }),
    )
    return { ...cluster, a: limiters[1] as RateLimiterHearsay, b: limiters[2] as RateLimiterHearsay }
  }
  const passes = (limiter: RateLimiterHearsay, key: string): Promise<boolean> =>
    limiter.consume(key).then(Boolean, () => false)

  it('keeps enforcing a ban, and never shortens it', async () => {
    const { net, members, all, a, b } = await open()
    await all((key) => a.block(key, 0))
    net.block(members[0].node, 1000)
    for (let i = 0; i < 5; i++) expect(await all((key) => passes(b, key))).not.toContain(true)
    await net.advance(2000)
    expect(new Set(await all(async (key) => (await a.get(key))?.msBeforeNext))).toEqual(new Set([-1]))
  })

  it('starts a block if only the sum of the late points is over the limit', async () => {
    const { net, members, all, a, b } = await open()
    net.block(members[0].node, 1000)
    for (const limiter of [a, b, a, b]) await all((key) => passes(limiter, key))
    await net.advance(20_000)
    expect(await all((key) => passes(a, key))).not.toContain(true)
  })

  it('keeps a block that has started during the wait, although its window has ended', async () => {
    const { net, members, all, a, b } = await open(1)
    await all((key) => passes(a, key).then(() => passes(b, key)))
    await net.advance(100)
    net.block(members[0].node, 2500)
    for (let i = 0; i < 2; i++) await all((key) => passes(a, key))
    await net.advance(15_000)
    expect(await all((key) => passes(b, key))).not.toContain(true)
  })

  it('lets no earlier points undo a deletion, neither late ones nor those that a process remembers', async () => {
    const { net, members, all, a, b } = await open()
    net.block(members[0].node, 500)
    for (let i = 0; i < 5; i++) await all((key) => passes(a, key))
    await all((key) => b.delete(key))
    await net.advance(3000)
    expect(new Set(await all((key) => b.get(key)))).toEqual(new Set([null]))
    net.block(members[0].node, 500)
    expect(await all((key) => passes(a, key))).not.toContain(false)
  })

  it('bans no client for a count that was reset, if a process reaches neither holder for a moment', async () => {
    const { net, members, all, a, b } = await open(900)
    for (let i = 0; i < 3; i++) await all((key) => passes(a, key))
    await all((key) => b.delete(key))
    await net.advance(30_000)
    for (const i of [0, 2] as const) net.block(members[i].node, 400)
    await all((key) => passes(a, key))
    await net.advance(5000)
    expect(await all((key) => passes(b, key))).not.toContain(false)
  })

  it('confirms a ban only when it survives the crash of its process', async () => {
    const { net, members, all, a, b } = await open()
    net.block(members[0].node, 800) // a ban waits for a second
    await all((key) => passes(a, key).then(() => a.block(key, 3600)))
    net.crash(members[1].node)
    await net.advance(8000)
    expect(await all((key) => passes(b, key))).not.toContain(true)
  })
})

it('stores a ban of rate-limiter-flexible in a map that a client has filled, or refuses it', async () => {
  const { net, members, all, codeOf } = await start(2, { maxBytes: 20_000 })
  const limiter = new RateLimiterHearsay({ storeClient: members[0].map, points: 3, duration: 600 })
  await all((key) => limiter.consume(key))
  await net.settle(limiter.block('banned', 0))
  for (let i = 0; i < 15; i++) await all((key) => limiter.consume(`${i} ${key}`))
  expect((await net.settle(limiter.get('banned')))?.msBeforeNext).toBe(-1)
  expect(await codeOf(Promise.all(KEYS.map((key) => limiter.block(`other ${key}`, 0))))).toBe('ERR_STORE_FULL')
})
