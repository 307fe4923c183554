import { setTimeout as sleep } from 'node:timers/promises'
import { redisStorage } from '@better-auth/redis-storage'
import { hearsayStorage } from 'hearsay/better-auth'
import { SessionStore } from 'hearsay/express-session'
import { beforeEach, describe, expect, it } from 'vitest'
import { cartsOf, HOUR_MS, saveSession, startCluster, startRedis } from '../../../../../test/support/redis-migration.ts'
import { requirePeer } from '../../../../../test/support/skips.ts'

const IDS = ['asha', 'ben', 'chloé']

/** Imports three sessions. */
async function imported() {
  const [server, cluster] = await Promise.all([startRedis(), startCluster()])
  for (const id of IDS) await saveSession(server.redis, id, 'old')
  expect((await cluster.run(server.url, 'connect-redis')).code).toBe(0)
  const store = new SessionStore(cluster.map)
  return { ...server, ...cluster, store, carts: (ids = IDS) => cartsOf(store, ids) }
}

describe('a second run of hearsay map import', { timeout: 60_000 }, () => {
  beforeEach((context) => void requirePeer('redis-server', context))

  // regression: second-import-undoes-logouts
  it('copies the logouts, changes and renewals since the first', async () => {
    const { redis, url, run, carts } = await imported()
    await saveSession(redis, 'dara', 'old', 3000)
    const expiresAt = Date.now() + 3000
    await run(url, 'connect-redis')
    expect(await carts(['dara'])).toEqual(['old'])
    await Promise.all([redis.del('sess:asha'), saveSession(redis, 'ben', 'new')])
    expect(await redis.pexpire('sess:dara', HOUR_MS)).toBe(1)
    await sleep(expiresAt + 100 - Date.now())
    expect(await run(url, 'connect-redis')).toEqual({
      code: 0,
      stdout: 'imported\t2\ndeleted\t1\nskipped\t1\nrefused\t0\n',
      stderr: '',
    })
    expect(await carts([...IDS, 'dara'])).toEqual([undefined, 'new', 'old', 'old'])
  })

  it('ends a session that a new server has changed, unless it has only expired in Redis', async () => {
    const { redis, url, run, store, carts } = await imported()
    await redis.pexpire('sess:ben', 3000)
    await run(url, 'connect-redis')
    for (const id of ['asha', 'ben']) await store.set(id, { cookie: { originalMaxAge: HOUR_MS }, cart: 'mine' })
    await redis.del('sess:asha')
    await sleep((await redis.pttl('sess:ben')) + 50)
    expect((await run(url, 'connect-redis')).code).toBe(0)
    expect(await carts()).toEqual([undefined, 'mine', 'old'])
  })

  it("keeps Better Auth's list of sessions if a new server has added to it", async () => {
    const [{ redis, url }, { run, map }] = await Promise.all([startRedis(), startCluster()])
    const [old, next] = [redisStorage({ client: redis as never }), hearsayStorage(map)]
    await old.set('other', '1', 3600)
    await old.set('active-sessions-asha', '[{"token":"a"}]', 3600)
    await run(url, 'better-auth')
    await next.set('active-sessions-asha', '[{"token":"a"},{"token":"b"}]', 3600)
    await old.delete('active-sessions-asha')
    expect((await run(url, 'better-auth')).code).toBe(0)
    expect(await next.get('active-sessions-asha')).toContain('"b"')
  })

  it('says how to import the sessions again that clear() has ended after a rehearsal', async () => {
    const { url, run, map, carts } = await imported()
    await map.clear()
    expect((await run(url, 'connect-redis')).stderr).toMatch(/^skipped 3 keys that clear.*--overwrite and --force/)
    await run(url, 'connect-redis', '--overwrite', '--force')
    expect(await carts()).toEqual(['old', 'old', 'old'])
  })

  it('deletes the earlier value of a key that it can no longer import', async () => {
    const [{ redis, url }, { run, map }] = await Promise.all([startRedis(), startCluster()])
    await redis.set('plan', '1')
    await run(url, 'json')
    await redis.set('plan', 'no JSON')
    expect([(await run(url, 'json')).code, await map.get('plan')]).toEqual([4, undefined])
  })

  it('leaves the entries of imports with other prefixes alone', async () => {
    const [{ redis, url }, { run, map }] = await Promise.all([startRedis(), startCluster()])
    await redis.mset('a:1', 'a', 'a:2', 'a', 'a:3', 'a', 'b:1', 'b', 'b:4', 'b')
    await run(url, 'text', '--from-prefix', 'a:')
    await run(url, 'text', '--from-prefix', 'a:', '--to-prefix', 'copy/')
    const clash = await run(url, 'text', '--from-prefix', 'b:')
    expect(clash).toMatchObject({
      code: 4,
      stderr: expect.stringContaining('b:1: its key in the map was imported from another'),
    })
    await redis.del('a:2', 'a:3', 'b:4')
    expect((await run(url, 'text', '--from-prefix', 'a:', '--match', 'a:[12]')).code).toBe(0)
    expect(await map.getMany(['1', '2', '3', '4', 'copy/2'])).toEqual(['a', undefined, 'a', 'b', 'a'])
  })

  it.for(['is empty', 'has only new keys'])('refuses a Redis that %s, unless it is forced', async (state) => {
    const { redis, url, run, carts } = await imported()
    await redis.flushall()
    if (state === 'has only new keys') await saveSession(redis, 'dara', 'new')
    expect(await run(url, 'connect-redis')).toMatchObject({
      code: 6,
      stderr: expect.stringMatching(/3 of the 3.*--force/),
    })
    expect(await carts([...IDS, 'dara'])).toEqual(['old', 'old', 'old', undefined])
    expect((await run(url, 'connect-redis', '--force', '--dry-run')).stdout).toContain('deleted\tasha')
    expect(await carts()).toEqual(['old', 'old', 'old'])
    expect((await run(url, 'connect-redis', '--force')).code).toBe(0)
    expect(await carts()).toEqual([undefined, undefined, undefined])
  })

  it('refuses another database or server, which --keep-others imports beside the first', async () => {
    const { url, run, redis, carts } = await imported()
    const second = await startRedis()
    await Promise.all([saveSession(second.redis, 'dara', 'second'), saveSession(second.redis, 'emil', 'second')])
    for (const other of [`${url}/1`, second.url])
      expect(await run(other, 'connect-redis')).toMatchObject({
        code: 6,
        stderr: expect.stringContaining('--keep-others'),
      })
    expect((await run(second.url, 'connect-redis', '--keep-others')).code).toBe(0)
    await Promise.all([redis.del('sess:asha'), second.redis.del('sess:emil')])
    expect((await run(url, 'connect-redis', '--keep-others')).code).toBe(0)
    expect(await carts([...IDS, 'dara', 'emil'])).toEqual([undefined, 'old', 'old', 'second', 'second'])
  })

  it('takes the same Redis under another address once it is forced', async () => {
    const { url, run, redis, store, carts } = await imported()
    const renamed = url.replace('127.0.0.1', 'localhost')
    await store.set('chloé', { cookie: { originalMaxAge: HOUR_MS }, cart: 'mine' })
    await redis.del('sess:asha')
    expect(await run(renamed, 'connect-redis')).toMatchObject({
      code: 6,
      stderr: expect.stringContaining('the 1 key that'),
    })
    expect((await run(renamed, 'connect-redis', '--force')).code).toBe(0)
    expect(await carts()).toEqual([undefined, 'old', 'mine'])
    await redis.del('sess:chloé')
    expect((await run(renamed, 'connect-redis')).code).toBe(0)
    expect(await carts()).toEqual([undefined, 'old', undefined])
  })
})
