import { Keyv } from 'keyv'
import { createStorage, type Storage } from 'unstorage'
import { expect, it } from 'vitest'
import { KEYS, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { RateLimitStore } from '../express-rate-limit/index.ts'
import { SessionStore } from '../express-session/index.ts'
import { KeyvStore } from '../keyv/index.ts'
import { hearsayDriver } from './index.ts'

/** The methods of an adapter of Auth.js that the test calls. */
interface AuthAdapter {
  createUser(user: object): Promise<{ id: string }>
  createSession(session: object): Promise<unknown>
  updateSession(session: object): Promise<unknown>
  deleteSession(token: string): Promise<void>
  getSessionAndUser(token: string): Promise<{ session: { expires: Date } } | null>
}

/** Imported without its types, which would add the DOM's globals to the whole project. */
const AUTH_ADAPTER = '@auth/unstorage-adapter'
const { UnstorageAdapter } = (await import(AUTH_ADAPTER)) as {
  UnstorageAdapter: (storage: Storage, options: object) => AuthAdapter
}

const DRAFT = 'x'.repeat(1000)

const open = (...args: Parameters<typeof hearsayDriver>): Storage => createStorage({ driver: hearsayDriver(...args) })

it.each([undefined, 3600])('keeps each item with the TTL %s, or fails its write', async (ttl) => {
  const { net, members, all } = await start(1, { maxBytes: 100_000 })
  const storage = open(members[0].map)
  const saved = await all((key) =>
    storage.setItem(key, DRAFT, { ttl }).then(
      () => true,
      () => false,
    ),
  )
  await net.advance(5000)
  expect(await all((key) => storage.hasItem(key))).toEqual(saved)
  expect(new Set(saved)).toEqual(new Set([true, false]))
})

it('evicts only the items of the driver that has evict', async () => {
  const { net, members, all } = await start(1, { maxBytes: 100_000 })
  const data = open(members[0].map, { base: 'data' })
  const cache = open(members[0].map, { base: 'cache', evict: true })
  await net.settle(data.setItem('first', DRAFT))
  await all((key) => cache.setItem(key, DRAFT))
  await net.advance(5000)
  expect((await net.settle(cache.getKeys())).length).toBeLessThan(KEYS.length)
  expect(await net.settle(data.getItem('first'))).toBe(DRAFT)
})

it('lists and clears none of the other stores’ entries, also without a base', async () => {
  const { net, members } = await start(1)
  const [{ map }] = members
  const storage = open(map)
  const sessions = new SessionStore(map)
  const keyv = new Keyv(new KeyvStore(map))
  const limits = new RateLimitStore(map)
  await net.settle(
    Promise.all([storage.setItem('own', 1), sessions.set('id', {}), keyv.set('k', 1), limits.increment('10.0.0.7')]),
  )
  expect(await net.settle(storage.getKeys())).toEqual(['own'])
  await net.settle(storage.clear())
  expect(await net.settle(map.size())).toBe(3)
})

it('reads the items of the Redis driver, and keeps its own after dispose()', async () => {
  const { net, members } = await start(1)
  const [{ map }] = members
  const storage = open(map, { base: 'app' })
  await net.settle(Promise.all([map.set('app:user', '{"plan":"team"}'), map.set('app:logo', 'base64:AP8=')]))
  await storage.dispose()
  expect(await net.settle(Promise.all([storage.getItem('user'), storage.getItemRaw('logo')]))).toEqual([
    { plan: 'team' },
    Buffer.from([0, 255]),
  ])
})

it('expires an item after a fraction of a second, and refuses a TTL that is no duration', async () => {
  const { net, members } = await start(1)
  const storage = open(members[0].map)
  await net.settle(storage.setItem('key', 1, { ttl: 0.5 }))
  for (const ttl of [-1, '1h']) await expect(storage.setItem('key', 2, { ttl })).rejects.toThrow('"ttl" must be')
  expect(await net.settle(storage.getItem('key'))).toBe(1)
  await net.advance(600)
  expect(await net.settle(storage.getItem('key'))).toBeNull()
})

it.each([false, true])('keeps a user of Auth.js signed out during a renewal (useItemRaw: %s)', async (useItemRaw) => {
  const { net, members } = await start(2)
  const storage = open(members[0].map)
  const other = UnstorageAdapter(open(members[1].map), { useItemRaw })
  const late = (method: 'setItem' | 'setItemRaw') => async (key: string, value: string) => {
    await other.deleteSession('token')
    await (method === 'setItem' ? storage.setItem(key, value) : storage.setItemRaw(key, value))
  }
  const slow = { ...storage, setItem: late('setItem'), setItemRaw: late('setItemRaw') } as Storage
  const steps = async (): Promise<unknown[]> => {
    const user = await other.createUser({ id: '', email: 'asha@example.com', emailVerified: null })
    await other.createSession({ sessionToken: 'token', userId: user.id, expires: new Date(1000) })
    await other.updateSession({ sessionToken: 'token', expires: new Date(2000) })
    const before = await UnstorageAdapter(storage, { useItemRaw }).getSessionAndUser('token')
    await UnstorageAdapter(slow, { useItemRaw }).updateSession({ sessionToken: 'token', expires: new Date(3000) })
    return [before?.session.expires, await other.getSessionAndUser('token')]
  }
  expect(await net.settle(steps())).toEqual([new Date(2000), null])
})
