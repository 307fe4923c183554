import { createCache } from 'cache-manager'
import { Keyv } from 'keyv'
import { expect, it } from 'vitest'
import { KEYS, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { RateLimitStore } from '../express-rate-limit/index.ts'
import { SessionStore } from '../express-session/index.ts'
import { KeyvStore } from './index.ts'

const DRAFT = 'x'.repeat(1000)

// regression: keyv-drops-entries-that-have-no-ttl
it.each([undefined, 3_600_000])('keeps each entry with the TTL %s, or fails its write', async (ttlMs) => {
  const { net, members, all } = await start(1, { maxBytes: 100_000 })
  const keyv = new Keyv(new KeyvStore(members[0].map))
  const saved = await all((key) => keyv.set(key, DRAFT, ttlMs))
  await net.advance(5000)
  expect(await all((key) => keyv.has(key))).toEqual(saved)
  expect(new Set(saved)).toEqual(new Set([true, false]))
  expect(members[0].warnings).toContain('ERR_STORE_FULL')
})

it.each([
  [undefined, 'old'],
  [3_600_000, undefined],
])('after a failed write with the TTL %s, has the value %s', async (ttlMs, left) => {
  const { net, members } = await start(1)
  const keyv = new Keyv(new KeyvStore(members[0].map), { ttl: ttlMs as number })
  const results = [keyv.set('draft', 'old'), keyv.set('draft', DRAFT.repeat(1100))]
  expect(await net.settle(Promise.all(results))).toEqual([true, false])
  expect(await net.settle(keyv.get('draft'))).toBe(left)
})

it('lets cache-manager compute the values that a full map refuses', async () => {
  const { members, all } = await start(1, { maxBytes: 100_000 })
  const cache = createCache({ stores: [new Keyv(new KeyvStore(members[0].map))] })
  expect(await all((key) => cache.wrap(key, () => DRAFT))).toEqual(KEYS.map(() => DRAFT))
})

it('evicts only the entries of the store that has evict, if two stores share a map', async () => {
  const { net, members, all } = await start(1, { maxBytes: 100_000 })
  const [{ map }] = members
  const drafts = new Keyv(new KeyvStore(map), { namespace: 'drafts' })
  const pages = new Keyv(new KeyvStore(map, { evict: true }), { namespace: 'pages' })
  await net.settle(drafts.set('first', DRAFT))
  expect(await all((key) => pages.set(key, DRAFT))).not.toContain(false)
  await net.advance(5000)
  expect(await all((key) => pages.has(key))).toContain(false)
  expect(await net.settle(drafts.get('first'))).toBe(DRAFT)
})

it('refuses the keys of namespaces that share one store, if only the store could tell them apart', async () => {
  const { net, members } = await start(1)
  const store = new KeyvStore(members[0].map)
  const open = (namespace: string): Keyv => new Keyv(store, { namespace, useKeyPrefix: false, throwOnErrors: true })
  await net.settle(open('books').set('1', 'a book'))
  await expect(net.settle(open('authors').get('1'))).rejects.toThrow('give each Keyv its own')
})

it('lists only for the latest of the namespaces that share one store, and never the entries of another', async () => {
  const { net, members } = await start(1)
  const store = new KeyvStore(members[0].map)
  const books = new Keyv(store, { namespace: 'books' })
  const authors = new Keyv(store, { namespace: 'authors' })
  await net.settle(Promise.all([books.set('authors', 'book'), authors.set('1', 'author')]))
  const list = (keyv: Keyv) => net.settle(Array.fromAsync(keyv.iterator?.(undefined) ?? []))
  expect(await list(authors)).toEqual([['1', 'author']])
  await expect(list(books)).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
})

it("lists and clears neither a limiter's counts nor the application's own keys, also without a namespace", async () => {
  const { net, members } = await start(1)
  const [{ map }] = members
  const keyv = new Keyv(new KeyvStore(map), { namespace: '', useKeyPrefix: false })
  const limits = new RateLimitStore(map)
  const steps = async (): Promise<unknown[]> => {
    await Promise.all([keyv.set('page', 1), limits.increment('::1'), map.set('own', 2)])
    const entries = []
    for await (const entry of keyv.iterator?.(undefined) ?? []) entries.push(entry)
    await keyv.clear()
    return [entries, await keyv.has('page'), (await limits.get('::1'))?.totalHits, await map.get('own')]
  }
  expect(await net.settle(steps())).toEqual([[['page', 1]], false, 1, 2])
})

it.for([false, true])('shares a map with sessions, with evict: %s', async (evict) => {
  const { net, members } = await start(1)
  const [{ map }] = members
  const sessions = new SessionStore(map)
  const store = new KeyvStore(map, { evict })
  await net.settle(Promise.all([sessions.set('id', { user: 'asha' }), store.set('k', 'v')]).then(() => store.clear()))
  expect(await net.settle(sessions.get('id'))).toMatchObject({ user: 'asha' })
  await net.settle(store.set('k', 'v').then(() => sessions.clear()))
  expect(await net.settle(Promise.all([store.get('k'), sessions.length()]))).toEqual(['v', 0])
})
