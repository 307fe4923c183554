/** The maps of a node share one memory budget, and nothing is dropped that the user has not marked as droppable. */
import { describe, expect, it } from 'vitest'
import { smallHeap } from '../../../../test/features/sharded-map/scale-downs.ts'
import { type RingStats, type ShardedMap, shardedMap } from '../plugins.ts'
import { virtualNetwork } from '../testing/index.ts'
import { RateLimitStore } from './express-rate-limit/index.ts'
import { SessionStore } from './express-session/index.ts'
import { KeyvStore } from './keyv/index.ts'

const BUDGET = 2_000_000
const HOUR = 3_600_000
const range = (count: number, prefix = ''): string[] => Array.from({ length: count }, (_, i) => `${prefix}${i}`)
const sessionOf = (bytes: number) => ({ cookie: { originalMaxAge: 720 * HOUR }, tokens: 'x'.repeat(bytes) })

async function startSite(size: number, dataDir?: string) {
  const net = virtualNetwork({ latency: 0.5, plugins: [shardedMap(), smallHeap(3 * BUDGET)] })
  const join = range(size, 'n')
  const nodes = await Promise.all(join.map((name) => net.createNode({ name, join, dataDir })))
  const open = async (name: string, maxBytes?: number): Promise<ShardedMap> => {
    const maps = nodes.map((node) => node.on('warning', () => {}).shardedMap(name, { maxBytes }))
    await net.settle(Promise.all(maps.map((map) => map.ready())))
    return maps[0] as ShardedMap
  }
  /** Runs an action for each key, ten at a time. Returns the number of truthy results. */
  const each = async (keys: readonly string[], action: (key: string) => Promise<unknown>): Promise<number> => {
    let count = 0
    for (let i = 0; i < keys.length; i += 10)
      count += (await net.settle(Promise.all(keys.slice(i, i + 10).map(action)))).filter(Boolean).length
    return count
  }
  const logIn = (store: SessionStore, ids: readonly string[], bytes: number): Promise<number> =>
    each(ids, (id) => store.set(id, sessionOf(bytes)).then(() => store.get(id)))
  const ringsOf = (node: (typeof nodes)[number]) => (node.stats() as unknown as { rings: RingStats[] }).rings
  const usedShare = (): number =>
    Math.max(...nodes.map((node) => ringsOf(node).reduce((sum, { bytes }) => sum + bytes, 0))) / BUDGET
  return { net, nodes, open, each, logIn, usedShare }
}

function limiterOn(map: ShardedMap): RateLimitStore {
  const store = new RateLimitStore(map)
  store.init({ windowMs: HOUR })
  return store
}

describe.each([1, 2])('the maps of %i members', (size) => {
  const USERS = range(400, 'user-')

  // regression: opening-empty-maps-logs-users-out
  it('log nobody out when twenty more maps are opened', async () => {
    const { open, each, logIn, usedShare } = await startSite(size)
    const store = new SessionStore(await open('sessions'))
    await logIn(store, USERS, 3000)
    expect(usedShare()).toBeGreaterThan(0.7)
    for (const name of range(20, 'other-')) await each(['last'], async (key) => (await open(name)).set(key, 1))
    await logIn(store, range(100, 'late-'), 1000)
    expect(await each(USERS, (id) => store.get(id))).toBe(USERS.length)
  })

  it.each(['one map', 'three maps'])(
    'log nobody out for floods on a limiter, a cache and guests, in %s',
    async (where) => {
      const { open, each, logIn, usedShare } = await startSite(size)
      const sessions = await open('sessions')
      const store = new SessionStore(sessions)
      const limiter = limiterOn(where === 'one map' ? sessions : await open('limits'))
      const cache = new KeyvStore(await open('cache'), { evict: true })
      await logIn(store, USERS, 3000)
      await each(range(9), () => limiter.increment('attacker'))
      await each(range(3000), (key) => limiter.increment(key))
      await each(range(600), (key) => cache.set(key, 'x'.repeat(5000), HOUR).then(() => cache.get(key)))
      await each(range(600, 'guest-'), (id) => store.set(id, sessionOf(5000)))
      expect(await each(USERS, (id) => store.get(id))).toBe(USERS.length)
      expect(await each(['attacker'], async (key) => (await limiter.get(key))?.totalHits === 9)).toBe(1)
      expect(usedShare()).toBeLessThan(1.5)
    },
  )

  it('take memory back from caches that are no longer written', async () => {
    const { open, each, usedShare } = await startSite(size)
    for (const name of range(5, 'cache-')) {
      const cache = new KeyvStore(await open(name), { evict: true })
      await each(range(300), (key) => cache.set(key, 'x'.repeat(8000), HOUR))
      expect(await each(range(300).slice(-20), (key) => cache.get(key))).toBe(20)
      expect(usedShare()).toSatisfy((share: number) => share > 0.8 && share < 1.1)
    }
    const own = await open('own')
    expect(await each(range(200), (key) => own.set(key, 'x'.repeat(8000)))).toBe(200)
    expect(usedShare()).toBeLessThan(1.15)
  })

  it('refuse keys that cannot be evicted once those fill the budget, but let each map have a few', async () => {
    const { open, each, logIn, usedShare } = await startSite(size)
    const stored: number[] = []
    for (const name of range(4, 'own-')) {
      const map = await open(name)
      const refused = (error: unknown) => expect(error).toMatchObject({ code: 'ERR_STORE_FULL' })
      stored.push(await each(range(300), (key) => map.set(key, 'x'.repeat(8000)).catch(refused)))
    }
    expect([stored[0], Math.min(...stored)]).toSatisfy(([first, fewest]) => first > 200 && fewest >= 10)
    expect(usedShare()).toBeLessThan(1.35)
    expect(await logIn(new SessionStore(await open('sessions')), USERS.slice(0, 50), 1000)).toBe(50)
  })
})

it('never lets a limiter evict the numbers of the application, also after a restart', async () => {
  const { net, nodes, open, each } = await startSite(1, '/data')
  const map = await open('m', 500_000)
  const stock = range(200, 'stock-')
  await each(stock, (key) => map.increment(key, 1, { ttlMs: HOUR }))
  const flood = async (limiter: RateLimitStore, prefix: string): Promise<number> => {
    await each(range(2000, prefix), (key) => limiter.increment(key))
    await net.advance(200) // counts make room once they are stored
    return each(range(2000, 'first-'), (key) => limiter.get(key))
  }
  const before = await flood(limiterOn(map), 'first-')
  expect([await each(stock, (key) => map.get(key)), before < 1000]).toEqual([200, true])
  await net.advance(1000)
  net.cutPower(nodes[0] as (typeof nodes)[number])
  const restarted = (await net.restart(nodes[0] as (typeof nodes)[number])).shardedMap('m', { maxBytes: 500_000 })
  expect(await flood(limiterOn(restarted), 'second-')).toBeLessThan(before / 2) // stored counts are still counts
  expect(await each(stock, (key) => restarted.get(key))).toBe(200)
})

// regression: guests-outlast-signed-in-users-in-a-full-map
it.each([4000, 15_000])('evicts guests before signed-in users with %i bytes who left later', async (bytes) => {
  const { net, open, each, logIn } = await startSite(1)
  const store = new SessionStore(await open('sessions'))
  for (let hour = 0; hour < 30; hour++) {
    await logIn(store, range(160, `guest-${hour}-`), 30)
    if (hour === 22) await logIn(store, range(20, 'user-'), bytes)
    await net.fastForward(HOUR)
  }
  expect(await each(range(160, 'guest-0-'), (id) => store.get(id))).toBe(0)
  expect(await each(range(20, 'user-'), (id) => store.get(id))).toBe(20)
})
