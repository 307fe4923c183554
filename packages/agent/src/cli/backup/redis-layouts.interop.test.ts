import { redisStorage } from '@better-auth/redis-storage'
import fastifyRateLimit from '@fastify/rate-limit'
import KeyvRedis, { createKeyv } from '@keyv/redis'
import { createCache } from 'cache-manager'
import Fastify from 'fastify'
import { hearsayStorage } from 'hearsay/better-auth'
import { RateLimitStore } from 'hearsay/express-rate-limit'
import { SessionStore } from 'hearsay/express-session'
import { createStore } from 'hearsay/fastify-rate-limit'
import { KeyvStore } from 'hearsay/keyv'
import { RateLimiterHearsay } from 'hearsay/rate-limiter-flexible'
import { hearsayDriver } from 'hearsay/unstorage'
import { Keyv } from 'keyv'
import { RateLimiterRedis } from 'rate-limiter-flexible'
import { createStorage } from 'unstorage'
import redisDriver from 'unstorage/drivers/redis'
import { beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { installHosts, loadHost } from '../../../../../test/parity/hosts.ts'
import { cartsOf, HOUR_MS, saveSession, startCluster, startRedis } from '../../../../../test/support/redis-migration.ts'
import { requirePeer } from '../../../../../test/support/skips.ts'

type Options = { namespace?: string }
type Open = (store: unknown, options: Options) => Promise<Keyv>

const keyv4: Open = async (store, options) => new (await loadHost<typeof Keyv>('keyv-4'))({ store, ...options })
const keyv5: Open = async (store, options) => new Keyv({ store, ...options })
const keyv6: Open = async (store, options) =>
  new (await loadHost<{ Keyv: typeof Keyv }>('keyv')).Keyv({ store, ...options })
const unprefixed: Open = async (store, options) => new Keyv({ store, ...options, useKeyPrefix: false })
const redis2 = async (url: string, options = {}) => new (await loadHost<typeof KeyvRedis>('keyv-4-redis'))(url, options)
const redis6 = () => loadHost<{ default: typeof KeyvRedis; createKeyv: typeof createKeyv }>('@keyv/redis')

/** How the old servers create their Keyv, how the new ones do, and the `--keyv-setup` that the import must ask for. */
const SETUPS: Readonly<Record<string, [(url: string, options: Options) => Promise<Keyv>, Open, string?]>> = {
  'Keyv 4': [async (url, options) => keyv4(await redis2(url), options), keyv4],
  'Keyv 4 without sets': [async (url, options) => keyv4(await redis2(url, { useRedisSets: false }), options), keyv4],
  'Keyv 5': [(url, options) => keyv5(new KeyvRedis(url), options), keyv5],
  'createKeyv() of Keyv 5': [async (url, options) => createKeyv(url, options), keyv5, 'createKeyv-5'],
  'Keyv 5 without its key prefix': [
    (url, options) => unprefixed(new KeyvRedis(url), options),
    unprefixed,
    'no-key-prefix',
  ],
  'Keyv 6': [async (url, options) => keyv6(new (await redis6()).default(url), options), keyv6, 'keyv-6'],
  'createKeyv() of Keyv 6': [async (url, options) => (await redis6()).createKeyv(url, options), keyv6, 'keyv-6'],
}

async function start() {
  const [server, cluster] = await Promise.all([startRedis(), startCluster()])
  return { ...server, ...cluster }
}

describe('the keys that hearsay map import writes', { timeout: 60_000 }, () => {
  beforeAll(installHosts, 600_000)
  beforeEach((context) => void requirePeer('redis-server', context))

  // regression: imported-keyv-entries-are-not-found
  describe.for(Object.entries(SETUPS))('are found by %s', ([, [openOld, openNew, setup]]) => {
    it.for([
      [undefined, undefined],
      ['users', 'users'],
      ['users', 'people'],
    ])('from the namespace %s to %s', async ([from, to]) => {
      const { url, run, map } = await start()
      const keys = ['asha', `${to}:ben`, 'k'.repeat(2000)]
      const old = await openOld(url, from === undefined ? {} : { namespace: from })
      for (const key of keys) await old.set(key, { key }, HOUR_MS)
      await old.disconnect()
      const flags = [
        ...(from === undefined ? [] : ['--from-prefix', from]),
        ...(to === from ? [] : ['--to-prefix', `${to}`]),
      ]
      if (setup !== undefined) {
        const { code, stderr } = await run(url, 'keyv', ...flags)
        expect([code > 0, stderr, await map.size()]).toEqual([true, expect.stringContaining('--keyv-setup'), 0])
        flags.push('--keyv-setup', setup)
      }
      expect(await run(url, 'keyv', ...flags)).toMatchObject({ code: 0, stderr: '' })
      const next = await openNew(new KeyvStore(map), to === undefined ? {} : { namespace: to })
      expect(await Promise.all(keys.map((key) => next.get(key)))).toEqual(keys.map((key) => ({ key })))
      expect(await map.size()).toBe(keys.length)
    })
  })

  it('are found by cache-manager', async () => {
    const { url, run, map } = await start()
    const old = createCache({ stores: [createKeyv(url)] })
    await old.set('page', '<p>', HOUR_MS)
    await old.disconnect()
    expect((await run(url, 'keyv-cache', '--keyv-setup', 'createKeyv-5')).code).toBe(0)
    expect(await createCache({ stores: [new Keyv(new KeyvStore(map, { evict: true }))] }).get('page')).toBe('<p>')
  })

  it('are found by the session store, whose ids must not keep a part of the prefix', async () => {
    const { url, redis, run, map } = await start()
    const id = 'x'.repeat(32)
    await saveSession(redis, `shop:${id}`, 'tea')
    expect(await run(url, 'connect-redis')).toMatchObject({ code: 4, stderr: expect.stringContaining('"sess:shop:"') })
    await run(url, 'connect-redis', '--from-prefix', 'sess:shop:')
    await run(url, 'connect-redis', '--force')
    expect(await cartsOf(new SessionStore(map), [id, `shop:${id}`])).toEqual(['tea', 'tea'])
  })

  it('are found by Better Auth, if its storage in Redis had no prefix', async () => {
    const { url, redis, run, map } = await start()
    await redisStorage({ client: redis as never, keyPrefix: '' }).set('token', '{"session":{"token":"token"}}', 3600)
    const unclear = await run(url, 'better-auth', '--from-prefix', '')
    expect(unclear).toMatchObject({ code: 2, stderr: expect.stringContaining('--to-prefix better-auth:') })
    await run(url, 'better-auth', '--from-prefix', '', '--to-prefix', 'better-auth:')
    expect(await hearsayStorage(map).get('token')).not.toBeNull()
  })

  it.for(['app_', 'app/data'])('are found by unstorage under the base %s', async (base) => {
    const { url, run, map } = await start()
    const old = createStorage({ driver: redisDriver({ url, base }) })
    await old.setItem('asha', 'team')
    await old.dispose()
    await run(url, 'unstorage', '--from-prefix', base)
    expect(await createStorage({ driver: hearsayDriver(map, { base }) }).getItem('asha')).toBe('team')
  })

  it.for(['', 'login_'])('are found by rate-limiter-flexible with the prefix "%s"', async (keyPrefix) => {
    const { url, redis, run, map } = await start()
    const settings = { keyPrefix, points: 5, duration: 3600 }
    await new RateLimiterRedis({ ...settings, storeClient: redis }).consume('asha', 3)
    await run(url, 'rate-limiter-flexible', '--from-prefix', keyPrefix)
    const next = new RateLimiterHearsay({ ...settings, storeClient: map })
    expect(await next.consume('asha')).toMatchObject({ consumedPoints: 4 })
  })

  it('are found by express-rate-limit, whose clients must not keep the colon of the prefix', async () => {
    const { url, redis, run, map } = await start()
    for (const client of ['10.0.0.7', '::1']) await redis.set(`login:${client}`, 3, 'EX', 3600)
    expect(await run(url, 'rate-limit-redis', '--from-prefix', 'login')).toMatchObject({
      code: 4,
      stdout: expect.stringMatching(/^imported\t0/),
    })
    await run(url, 'rate-limit-redis', '--from-prefix', 'login:')
    expect(await new RateLimitStore(map).increment('::1')).toMatchObject({ totalHits: 4 })
  })

  it('are found by a limit of Fastify that has no route', async () => {
    const { url, redis, run, map } = await start()
    const remaining = async (options: object): Promise<unknown> => {
      await using app = Fastify()
      await app.register(fastifyRateLimit, { ...options, global: false })
      app.get('/', { preHandler: app.rateLimit({ max: 5, timeWindow: HOUR_MS }) }, () => '')
      return (await app.inject('/')).headers['x-ratelimit-remaining']
    }
    expect(await remaining({ redis })).toBe('4')
    expect(await run(url, 'fastify-rate-limit')).toMatchObject({ code: 4, stderr: expect.stringContaining('no route') })
    const prefixes = ['--from-prefix', 'fastify-rate-limit-undefinedundefined-', '--to-prefix', `fastify 5 ${HOUR_MS}`]
    await run(url, 'fastify-rate-limit', ...prefixes)
    expect(await remaining({ store: createStore(map) })).toBe('3')
  })

  it('hold objects, arrays and sets for hashes, lists and sets', async () => {
    const { url, redis, run, map } = await start()
    await redis.call('hset', 'hash', 'b', '2', '__proto__', '1')
    await Promise.all([redis.rpush('list', '2', '1', '2'), redis.sadd('set', '2', '1'), redis.pexpire('list', HOUR_MS)])
    const cases = { text: String, json: Number, number: Number, bytes: (n: number) => Uint8Array.of(48 + n) }
    for (const [format, item] of Object.entries(cases)) {
      expect(await run(url, format, '--to-prefix', `${format}/`)).toMatchObject({ code: 0, stderr: '' })
      const [hash, list, set] = await map.getMany(['hash', 'list', 'set'].map((key) => `${format}/${key}`))
      expect(Object.entries(hash as object)).toEqual([
        ['__proto__', item(1)],
        ['b', item(2)],
      ])
      expect([list, set]).toEqual([[2, 1, 2].map((n) => item(n)), new Set([item(1), item(2)])])
    }
    expect((await map.getEntry('text/list'))?.ttlMs).toBeCloseTo(HOUR_MS, -5.5)
  })

  it.for(['number', 'json'])('hold counters on which increment() works, with --as %s', async (format) => {
    const { url, redis, run, map } = await start()
    await Promise.all([redis.incrby('views', 41), redis.incrbyfloat('balance', -1.5), redis.expire('views', 3600)])
    await run(url, format)
    expect([await map.increment('views'), await map.increment('balance')]).toMatchObject([
      { value: 42 },
      { value: -0.5 },
    ])
    await redis.incr('views')
    await run(url, format)
    expect(await map.increment('views')).toMatchObject({ value: 43 })
  })

  it('leave out the collections that a map cannot hold, of which the large ones are not read', async () => {
    const { url, redis, run, map } = await start()
    await redis.rpush('long', 'x'.repeat(8 * 2 ** 20))
    await redis.eval("for i = 1, 600000 do redis.call('rpush', KEYS[1], i) end", 1, 'many')
    await redis.hset('wide', 'a', 'x'.repeat(600_000), 'b', 'y'.repeat(600_000))
    await Promise.all([redis.hset('binary', Buffer.of(255), '1'), redis.zadd('ranks', 1, 'asha')])
    const { code, stderr } = await run(url, 'text')
    const reasons = ['long', 'many', 'wide'].map((key) => `${key}: its value is too large`)
    expect(
      [...reasons, 'binary: a field is not', 'ranks: it is a zset'].filter((text) => !stderr.includes(text)),
    ).toEqual([])
    expect([code, await map.size()]).toEqual([4, 0])
    expect(await redis.info('commandstats')).not.toContain('lrange')
  })
})
