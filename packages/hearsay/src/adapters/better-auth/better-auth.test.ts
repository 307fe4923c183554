import { expect, it } from 'vitest'
import { KEYS, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { type AuthStorage, hearsayStorage } from './index.ts'

const sessionOf = (token: string): string => JSON.stringify({ session: { token }, user: { bio: 'x'.repeat(1000) } })

async function open(size: number, options = {}) {
  const cluster = await start(size, options)
  return { ...cluster, stores: cluster.members.map(({ map }) => hearsayStorage(map)) as [AuthStorage, AuthStorage] }
}

it('gives a verification code to only one of the members that ask at once', async () => {
  const { stores, all } = await open(3)
  await all((key) => stores[0].set(`verification:${key}`, key, 60))
  const results = await all((key) => Promise.all(stores.map((store) => store.getAndDelete(`verification:${key}`))))
  expect(results.map((values) => values.filter((value) => value !== null))).toEqual(KEYS.map((key) => [key]))
})

it('counts exactly while the owner of a count is busy', async () => {
  const { net, members, stores } = await open(3)
  for (const { node } of members) {
    net.block(node, 400)
    const counts = [...stores, ...stores].map((store) => store.increment(`${node.name}|/sign-in/email`, 10))
    expect((await net.settle(Promise.all(counts))).sort((a, b) => a - b)).toEqual([1, 2, 3, 4, 5, 6])
  }
})

it.each(['delete', 'getAndDelete', 'clear'] as const)('does not write a session again after %s()', async (method) => {
  const { net, stores } = await open(2)
  const [a, b] = stores
  await net.settle(a.set('token', sessionOf('token'), 60))
  await net.settle<unknown>(b[method]('token'))
  await net.settle(a.set('token', sessionOf('token'), 60))
  expect(await net.settle(Promise.all([a.get('token'), b.get('token')]))).toEqual([null, null])
})

it('writes any other value again after its deletion', async () => {
  const { net, stores } = await open(1)
  for (const value of ['text', '{"token":"key"}', sessionOf('other')]) {
    await net.settle(Promise.all([stores[0].delete('key'), stores[0].set('key', value)]))
    expect(await net.settle(stores[0].get('key'))).toBe(value)
  }
})

it('signs nobody out when sessions or counts fill the map, and still signs out', async () => {
  const { net, stores, all } = await open(1, { maxBytes: 100_000 })
  const [store] = stores
  const saved = await all((key) =>
    store.set(key, sessionOf(key), 3600).then(
      () => true,
      (error: { code: string }) => error.code,
    ),
  )
  expect(new Set(saved)).toEqual(new Set([true, 'ERR_STORE_FULL']))
  for (let i = 0; i < 5; i++) await all((key) => store.increment(`${key}|/${i}`, 60))
  await net.advance(5000)
  expect(await all(async (key) => (await store.get(key)) !== null || 'ERR_STORE_FULL')).toEqual(saved)
  await all((key) => store.delete(key))
  expect(new Set(await all((key) => store.get(key)))).toEqual(new Set([null]))
})

it('finds a session that was imported from Redis, and clears only its own prefix', async () => {
  const { net, members, stores } = await open(1)
  const [{ map }] = members
  await net.settle(Promise.all([map.set('better-auth:token', sessionOf('token')), map.set('own', 1)]))
  expect(await net.settle(stores[0].get('token'))).toBe(sessionOf('token'))
  await net.settle(stores[0].increment(`::1|/${'p'.repeat(2000)}`, 60))
  await net.settle(stores[0].clear())
  expect(await net.settle(Array.fromAsync(map.keys()))).toEqual(['own'])
})

it('applies timeoutMs to a count', async () => {
  const { net, members, all } = await open(2)
  const store = hearsayStorage(members[0].map, { timeoutMs: 100 })
  net.block(members[1].node, 1000)
  const results = await all((key) => store.increment(`${key}|/`, 10).catch((error: { code: string }) => error.code))
  expect(new Set(results)).toEqual(new Set([1, 'ERR_TIMEOUT']))
})

it('refuses a bad option or window', async () => {
  const { members, stores } = await open(1)
  expect(() => hearsayStorage(members[0].map, { prefix: 'a' } as never)).toThrow('prefix')
  await expect(stores[0].increment('key', Number.NaN)).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
})
