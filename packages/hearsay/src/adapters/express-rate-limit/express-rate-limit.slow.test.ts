import { createRequire } from 'node:module'
import type { Store } from 'express-rate-limit'
import { expect, it } from 'vitest'
import { shardedMap } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { RateLimitStore } from './index.ts'

it('counts across members for one window, and never below zero', async () => {
  const net = virtualNetwork({ seed: 1, plugins: [shardedMap()] })
  const stores = (await net.createCluster(2)).map((node) => new RateLimitStore(node.shardedMap('limits')))
  const [a, b] = stores satisfies Store[] as [RateLimitStore, RateLimitStore]
  for (const store of stores) store.init({ windowMs: 10_000 })
  const hit = async (store: RateLimitStore): Promise<number> => (await store.increment('ip')).totalHits
  const steps = async (): Promise<void> => {
    expect([await hit(a), await hit(b), await hit(a)]).toEqual([1, 2, 3])
    await b.decrement('ip')
    expect((await a.get('ip'))?.totalHits).toBe(2)
    await net.sleep(10_000)
    await b.decrement('ip')
    expect([await a.get('ip'), await hit(b)]).toEqual([undefined, 1])
    await Promise.all([a.decrement('ip'), b.decrement('ip')])
    expect(await hit(a)).toBe(1)
    await b.resetKey('ip')
    expect(await hit(a)).toBe(1)
    await b.resetAll()
    expect(await a.get('ip')).toBeUndefined()
  }
  await net.settle(steps())
})

// regression: rebuilt-limiter-fails-every-request
it.each(['a map', 'a promise'])(
  'shares the counts of limiters with the same prefix and window, given %s',
  async (given) => {
    const net = virtualNetwork({ plugins: [shardedMap()] })
    const map = (await net.createNode()).shardedMap('limits')
    for (const count of [1, 2, 3]) {
      const store = new RateLimitStore(given === 'a map' ? map : Promise.resolve(map))
      store.init({ windowMs: 60_000 })
      expect((await net.settle(store.increment('ip'))).totalHits).toBe(count)
    }
  },
)

it('warns if a store that had a promise shares its prefix with another window, and keeps the longer one', async () => {
  const net = virtualNetwork({ plugins: [shardedMap()] })
  const node = await net.createNode()
  const warnings: string[] = []
  node.on('warning', ({ message }) => warnings.push(message))
  const [, short] = [900_000, 1000].map((windowMs) => {
    const store = new RateLimitStore(Promise.resolve(node.shardedMap('limits')))
    store.init({ windowMs })
    return store
  }) as [RateLimitStore, RateLimitStore]
  await net.settle(short.get('ip').then(() => short.increment('ip')))
  await net.advance(5000)
  expect((await net.settle(short.increment('ip'))).totalHits).toBe(2)
  expect(warnings).toEqual([expect.stringContaining('its own store and prefix')])
})

it('counts keys that are too long for a map, such as tokens', async () => {
  const net = virtualNetwork({ plugins: [shardedMap()] })
  const store = new RateLimitStore((await net.createNode()).shardedMap('limits'))
  const key = 'x'.repeat(2000)
  for (const one of [key, key, `${key}y`]) await net.settle(store.increment(one))
  expect((await net.settle(store.get(key)))?.totalHits).toBe(2)
  await net.settle(store.resetKey(key))
  expect(await net.settle(store.get(key))).toBeUndefined()
})

it('refuses a prefix that a limiter of the other build has with another window', async () => {
  const map = (await virtualNetwork({ plugins: [shardedMap()] }).createNode()).shardedMap('limits')
  const other = createRequire(import.meta.url)('hearsay/express-rate-limit') as {
    RateLimitStore: typeof RateLimitStore
  }
  new other.RateLimitStore(map).init({ windowMs: 1000 })
  expect(() => new RateLimitStore(map).init({ windowMs: 2000 })).toThrow(/its own store and prefix/)
})

it('refuses a second limiter with another window, and keeps the longer one', async () => {
  const net = virtualNetwork({ plugins: [shardedMap()] })
  const store = new RateLimitStore((await net.createNode()).shardedMap('limits'))
  store.init({ windowMs: 900_000 })
  store.init({ windowMs: 900_000 })
  expect(() => store.init({ windowMs: 1000 })).toThrow(/its own store and prefix/)
  await net.settle(store.increment('ip'))
  await net.advance(5000)
  expect((await net.settle(store.increment('ip'))).totalHits).toBe(2)
})

it('counts keys with half of a surrogate pair, in a window from an environment variable', async () => {
  const net = virtualNetwork({ plugins: [shardedMap()] })
  const store = new RateLimitStore((await net.createNode()).shardedMap('limits'))
  store.init({ windowMs: '60000' })
  for (const key of ['a\ud800', 'a\ud800', 'a\ud801']) await net.settle(store.increment(key))
  expect((await net.settle(store.get('a\ud800')))?.totalHits).toBe(2)
})
