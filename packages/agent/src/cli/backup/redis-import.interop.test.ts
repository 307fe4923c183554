import { redisStorage } from '@better-auth/redis-storage'
import fastifyRateLimit from '@fastify/rate-limit'
import KeyvRedis from '@keyv/redis'
import Fastify from 'fastify'
import { hearsayStorage } from 'hearsay/better-auth'
import { RateLimitStore } from 'hearsay/express-rate-limit'
import { SessionStore } from 'hearsay/express-session'
import { createStore } from 'hearsay/fastify-rate-limit'
import { KeyvStore } from 'hearsay/keyv'
import { RateLimiterHearsay } from 'hearsay/rate-limiter-flexible'
import { hearsayDriver } from 'hearsay/unstorage'
import { Keyv } from 'keyv'
import { RedisStore as RedisLimitStore } from 'rate-limit-redis'
import { RateLimiterRedis } from 'rate-limiter-flexible'
import { createStorage } from 'unstorage'
import redisDriver from 'unstorage/drivers/redis'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { CertificateAuthority } from '../../../../../test/support/certificates.ts'
import { TestProcess } from '../../../../../test/support/child-process.ts'
import { freePort } from '../../../../../test/support/free-ports.ts'
import { HEARSAY } from '../../../../../test/support/project.ts'
import { HOUR_MS, startCluster, startMigration, startRedis } from '../../../../../test/support/redis-migration.ts'
import { requirePeer } from '../../../../../test/support/skips.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'

describe('hearsay map import', { timeout: 60_000 }, () => {
  beforeEach((context) => void requirePeer('redis-server', context))

  it('keeps the users of connect-redis logged in, and a second run undoes no logout or change', async () => {
    const { run, url, redis, map, next, logIn, users } = await startMigration()
    const cookies = [await logIn('asha'), await logIn('ben'), await logIn('chloé')] as const
    const before = await redis.info('persistence').then((text) => /rdb_changes_since_last_save:\d+/.exec(text)?.[0])
    expect((await run(url, 'connect-redis', '--dry-run')).stderr).toMatch(/^dry run, nothing was written: 3 imported/)
    expect(await map.size()).toBe(0)
    expect(await run(url, 'connect-redis')).toEqual({
      code: 0,
      stdout: 'imported\t3\ndeleted\t0\nskipped\t0\nrefused\t0\n',
      stderr: '',
    })
    expect(await users(...cookies)).toEqual(['asha', 'ben', 'chloé'])
    expect(await new SessionStore(map).length()).toBe(3)
    expect(await redis.info('persistence')).toContain(before)

    await next('/logout', cookies[0])
    await next('/login/benjamin', cookies[1])
    const late = await logIn('dara')
    for (const flags of [[], ['--overwrite']]) expect((await run(url, 'connect-redis', ...flags)).code).toBe(0)
    expect(await users(...cookies, late)).toEqual(['nobody', 'benjamin', 'chloé', 'dara'])
  })

  it('follows the logins, changes and logouts of the old servers, until it is interrupted', async () => {
    const { command, url, old, next, logIn, users } = await startMigration()
    const [leaves, changes, moved] = [await logIn('asha'), await logIn('ben'), await logIn('chloé')]
    const follower = new TestProcess(process.execPath, [HEARSAY, ...command(url, 'connect-redis', '--follow')])
    onTestFinished(() => follower.kill())
    await waitUntil('the first pass has ended', () => follower.output.includes('following Redis'), {
      seen: () => follower.output,
    })
    await next('/login/on-the-new-side', moved)
    await Promise.all([old('/logout', leaves), old('/login/benjamin', changes), old('/login/on-the-old-side', moved)])
    const late = await logIn('dara')
    process.kill(follower.pid, 'SIGINT')
    await waitUntil('it has reported', () => follower.output.includes('refused\t0'), { seen: () => follower.output })
    expect(await users(leaves, changes, moved, late)).toEqual(['nobody', 'benjamin', 'on-the-new-side', 'dara'])
  })

  it('ends --follow with its own exit code without an agent too', async () => {
    const { seed, url, logIn, users } = await startMigration()
    await logIn('asha')
    const args = ['map', 'import', 'm', '--from', url, '--as', 'connect-redis', '--follow', '--join', seed]
    const follower = new TestProcess(process.execPath, [HEARSAY, ...args])
    onTestFinished(() => follower.kill())
    await waitUntil('the first pass has ended', () => follower.output.includes('following Redis'), {
      seen: () => follower.output,
    })
    const late = await logIn('ben')
    process.kill(follower.pid, 'SIGINT')
    await follower.exited
    expect([follower.child.exitCode, ...(await users(late))]).toEqual([0, 'ben'])
  })

  it.for(['keyv', 'keyv-cache'])('gives %s its values and TTLs', async (format) => {
    const { url } = await startRedis()
    const { run, map } = await startCluster()
    const old = new Keyv(new KeyvRedis(url), { namespace: 'users' })
    const long = 'k'.repeat(2000)
    await Promise.all([old.set('asha', { plan: 'team' }, HOUR_MS), old.set(long, Buffer.from('tea'))])
    await old.disconnect()
    expect((await run(url, format, '--from-prefix', 'users::')).stdout).toMatch(/^imported\t2\n/)
    const next = new Keyv(new KeyvStore(map, { evict: format === 'keyv-cache' }), { namespace: 'users' })
    expect(await next.get(['asha', long])).toEqual([{ plan: 'team' }, Buffer.from('tea')])
    expect((await map.getEntry('users::users:asha'))?.ttlMs).toBeCloseTo(HOUR_MS, -5.5)
  })

  it('gives Better Auth its sessions, codes and counts, and undoes no sign-out', async () => {
    const { url, redis } = await startRedis()
    const { run, map } = await startCluster()
    const [old, next] = [redisStorage({ client: redis as never }), hearsayStorage(map)]
    const values = {
      token: JSON.stringify({ session: { token: 'token' } }),
      'revoked-sessions-before-asha': '1700000000000',
      'verification:a|b': '{"value":"123456"}',
      [`verification:${'v'.repeat(2000)}`]: '{}',
    }
    const counts = ['::1|/sign-in/email', `::1|/${'p'.repeat(2000)}`]
    for (const [key, value] of Object.entries(values)) await old.set(key, value, 3600)
    for (const key of [...counts, ...counts]) await old.increment(key, 3600)
    expect(await run(url, 'better-auth')).toMatchObject({ code: 0, stderr: '' })
    expect(await Promise.all(Object.keys(values).map(next.get))).toEqual(Object.values(values))
    expect(await Promise.all(counts.map((key) => next.increment(key, 3600)))).toEqual([3, 3])
    expect((await map.getEntry('better-auth:token'))?.ttlMs).toBeCloseTo(HOUR_MS, -5.5)

    await next.delete('token')
    expect((await run(url, 'better-auth', '--overwrite')).code).toBe(0)
    expect(await next.get('token')).toBeNull()
  })

  it.for([
    ['', [], ''],
    ['app', ['--from-prefix', 'app:'], 'app'],
    ['app', ['--from-prefix', 'app'], 'app'],
    ['app', ['--from-prefix', 'app:', '--to-prefix', 'new/data'], 'new/data'],
  ] as const)('gives unstorage its items, from the base "%s" with %j', async ([from, flags, to]) => {
    const { url } = await startRedis()
    const { run, map } = await startCluster()
    const old = createStorage({ driver: redisDriver({ url, base: from }) })
    const long = `pages:${'k'.repeat(2000)}`
    await Promise.all([old.setItem('users:asha', { plan: 'team' }), old.setItem(long, 'text')])
    await old.setItemRaw('logo', Buffer.of(255))
    await old.dispose()
    expect(await run(url, 'unstorage', ...flags)).toMatchObject({ code: 0, stderr: '' })
    const next = createStorage({ driver: hearsayDriver(map, { base: to }) })
    expect((await next.getKeys()).sort()).toEqual(['logo', long, 'users:asha'])
    expect([await next.getItem('users:asha'), await next.getItem(long), await next.getItemRaw('logo')]).toEqual([
      { plan: 'team' },
      'text',
      Buffer.of(255),
    ])
  })

  it('takes a prefix of Keyv or rate-limiter-flexible without its colons', async () => {
    const { url, redis } = await startRedis()
    const { run, map } = await startCluster()
    for (const namespace of ['users', 'users2']) {
      const old = new Keyv(new KeyvRedis(url), { namespace })
      await old.set('asha', namespace)
      await old.disconnect()
    }
    const settings = { keyPrefix: 'login', points: 5, duration: 3600 }
    await new RateLimiterRedis({ ...settings, storeClient: redis }).consume('asha', 3)
    expect((await run(url, 'keyv', '--from-prefix', 'users')).stdout).toMatch(/^imported\t1\n/)
    expect((await run(url, 'rate-limiter-flexible', '--from-prefix', 'login')).code).toBe(0)
    expect(await new Keyv(new KeyvStore(map), { namespace: 'users' }).get('asha')).toBe('users')
    const next = new RateLimiterHearsay({ ...settings, storeClient: map })
    expect(await next.consume('asha')).toMatchObject({ consumedPoints: 4 })
  })

  it('refuses a key of connect-redis whose id would keep a part of the prefix', async () => {
    const { run, url, map, logIn } = await startMigration()
    await logIn('asha')
    const result = await run(url, 'connect-redis', '--from-prefix', 'sess')
    expect(result).toMatchObject({ code: 4, stderr: expect.stringContaining('pass --from-prefix "sess:"') })
    expect(await map.size()).toBe(0)
  })

  it('brings back no deleted key and no used code in a second run', async () => {
    const { url, redis } = await startRedis()
    const { run, map } = await startCluster()
    const code = ['verification:mail', '{"identifier":"mail"}', 3600] as const
    await Promise.all([redis.mset('plan:a', '1', 'plan:b', '2'), redisStorage({ client: redis as never }).set(...code)])
    const plans = (...flags: string[]) => run(url, 'json', '--from-prefix', 'plan:', ...flags)
    await Promise.all([plans(), run(url, 'better-auth')])
    await Promise.all([map.delete('a'), hearsayStorage(map).delete(code[0]), redis.set('plan:c', '3')])
    expect((await plans()).stderr).toContain('skipped 1 key')
    await run(url, 'better-auth', '--overwrite')
    expect((await Array.fromAsync(map.keys())).sort()).toEqual(['b', 'c'])
    await plans('--overwrite', '--match', 'plan:a')
    expect(await map.get('a')).toBe(1)
  })

  it('follows the sign-out of a session of Better Auth that a new server has renewed', async () => {
    const { url, redis } = await startRedis()
    const { command, map } = await startCluster()
    const [old, next] = [redisStorage({ client: redis as never }), hearsayStorage(map)]
    const signedIn = (updatedAt: number): string => JSON.stringify({ session: { token: 'token', updatedAt } })
    await old.set('token', signedIn(1), 3600)
    const follower = new TestProcess(process.execPath, [HEARSAY, ...command(url, 'better-auth', '--follow')])
    onTestFinished(() => follower.kill())
    await waitUntil('the first pass has ended', () => follower.output.includes('following Redis'))
    await next.set('token', signedIn(2), 3600)
    await old.delete('token')
    process.kill(follower.pid, 'SIGINT')
    await follower.exited
    expect(await next.get('token')).toBeNull()
  })

  it('does not guess where a route of Fastify ends and a custom key starts', async () => {
    const { url, redis } = await startRedis()
    const { run, map } = await startCluster()
    await redis.set('fastify-rate-limit-POST/login-user-7', '3', 'EX', 3600)
    expect(await run(url, 'fastify-rate-limit')).toMatchObject({ code: 4, stderr: expect.stringMatching(/ambiguous/) })
    await run(url, 'fastify-rate-limit', '--from-prefix', 'fastify-rate-limit-POST/login-')
    expect(await Array.fromAsync(map.keys())).toEqual(['fastify POST /login|user-7'])
  })

  it('lets rate limiters continue their counts and bans', async () => {
    const { url, redis } = await startRedis()
    const { run, map } = await startCluster()
    const store = new RedisLimitStore({ sendCommand: (name, ...args) => redis.call(name, ...args) as never })
    await store.init({ windowMs: HOUR_MS } as never)
    for (const _ of [1, 2]) await store.increment('::1')
    const settings = { keyPrefix: 'login', points: 5, duration: 3600 }
    const flexible = new RateLimiterRedis({ ...settings, storeClient: redis })
    await Promise.all([flexible.consume('asha', 3), flexible.block('ben', 600)])
    const remaining = async (options: object): Promise<unknown[]> => {
      await using app = Fastify()
      await app.register(fastifyRateLimit, { ...options, max: 10, timeWindow: HOUR_MS })
      app.get('/', () => '').get('/log-in', { config: { rateLimit: { max: 5, timeWindow: HOUR_MS } } }, () => '')
      return (await Promise.all(['/', '/log-in'].map((path) => app.inject(path)))).map(
        ({ headers }) => headers['x-ratelimit-remaining'],
      )
    }
    expect(await remaining({ redis })).toEqual(['9', '4'])

    expect((await run(url, 'rate-limit-redis', '--to-prefix', 'api')).code).toBe(0)
    expect((await run(url, 'rate-limiter-flexible', '--from-prefix', 'login:')).code).toBe(0)
    expect((await run(url, 'fastify-rate-limit')).code).toBe(0)
    expect(await new RateLimitStore(map, { prefix: 'api' }).increment('::1')).toMatchObject({ totalHits: 3 })
    const next = new RateLimiterHearsay({ ...settings, storeClient: map })
    expect(await next.consume('asha')).toMatchObject({ consumedPoints: 4 })
    await expect(next.consume('ben')).rejects.toMatchObject({ msBeforeNext: expect.closeTo(600_000, -5.5) })
    expect(await remaining({ store: createStore(map) })).toEqual(['8', '3'])
  })

  it('maps prefixes, and names each key that it cannot import', async () => {
    const { url, redis } = await startRedis()
    const { run, map } = await startCluster()
    await redis.select(2)
    await redis.mset(Object.fromEntries(Array.from({ length: 2500 }, (_, i) => [`p[1]:${i}`, `{"n":${i}}`])))
    await redis.mset({
      p1: '0',
      'p[1]:text': 'secret',
      'p[1]:id': '[9007199254740993]',
      'p[1]:big': `"${'x'.repeat(2 ** 20)}"`,
    })
    await Promise.all([
      redis.zadd('p[1]:ranks', 1, 'a'),
      redis.xadd('p[1]:\u001b[2J', '*', 'a', 1),
      redis.set('p[1]:bytes', Buffer.of(255)),
    ])
    await map.set('plan/0', 'newer')
    expect(await run(url, 'json')).toMatchObject({ code: 3, stderr: expect.stringContaining('no key of Redis') })
    const { code, stdout, stderr } = await run(`${url}/2`, 'json', '--from-prefix', 'p[1]:', '--to-prefix', 'plan/')
    expect([code, stdout]).toEqual([4, 'imported\t2499\ndeleted\t0\nskipped\t1\nrefused\t6\n'])
    const reasons = [
      'ranks: it is a zset',
      '2J: it is a stream',
      'text: its value is not JSON',
      'id: its JSON has a number',
      'big: its value is too large',
      'bytes: its value is not UTF-8',
    ]
    expect(reasons.filter((reason) => !stderr.includes(reason))).toEqual([])
    expect(stderr).not.toContain('secret')
    expect(await map.getMany(['plan/0', 'plan/2499'])).toEqual(['newer', { n: 2499 }])
    expect(
      (await run(`${url}/2`, 'json', '--from-prefix', 'p[1]:', '--to-prefix', 'plan/', '--match', '*:0', '--overwrite'))
        .code,
    ).toBe(0)
    expect((await run(`${url}/2`, 'bytes', '--match', '*bytes')).code).toBe(0)
    expect(await map.getMany(['plan/0', 'p[1]:bytes'])).toEqual([{ n: 0 }, Uint8Array.of(255)])
    expect(await run(`${url}/99`, 'json')).toMatchObject({ code: 1, stderr: expect.stringContaining('out of range') })
  })

  it('uses TLS and a password, which it never prints', async (context) => {
    using authority = await CertificateAuthority.create(requirePeer('openssl', context))
    const { cert, key, ca } = await authority.issue('redis')
    const port = await freePort()
    const tls = ['--tls-port', String(port), '--tls-cert-file', cert, '--tls-key-file', key, '--tls-ca-cert-file', ca]
    const { redis, server } = await startRedis([...tls, '--requirepass', 'hunter/2'], 'hunter/2')
    const { run, map } = await startCluster()
    await redis.set('k', '')
    const files = ['--redis-ca', ca, '--redis-cert', cert, '--redis-key', key]
    const url = `rediss://:hunter%2F2@127.0.0.1:${port}`
    const failures = [
      [await run(url, 'text'), 'certificate'],
      [await run(url.replace('2F2', '2F3'), 'text', ...files), 'WRONGPASS'],
      [await run(`redis://${server.address}`, 'text'), 'NOAUTH'],
      [await run(url.replace('%2F', '/'), 'text', ...files), 'percent-encoded'],
      [await run(url.replace('rediss', 'redis'), 'text', ...files), 'rediss://'],
    ] as const
    for (const [{ code, stdout, stderr }, cause] of failures) {
      expect([code > 0, stderr]).toEqual([true, expect.stringContaining(cause)])
      expect(stdout + stderr).not.toContain('hunter')
    }
    expect(await run(url, 'text', ...files)).toMatchObject({ code: 0, stderr: '' })
    expect(await map.get('k')).toBe('')
  })
})
