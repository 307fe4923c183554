import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createNode } from 'hearsay'
import { SessionStore } from 'hearsay/express-session'
import { shardedMap } from 'hearsay/plugins'
import type { Redis } from 'ioredis'
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { freePort } from '../../../../../test/support/free-ports.ts'
import {
  cartsOf,
  Follower,
  saveSession,
  startCluster,
  startProxy,
  startRedis,
} from '../../../../../test/support/redis-migration.ts'
import { requirePeer } from '../../../../../test/support/skips.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { createAgent } from '../../index.ts'

const IDS = ['asha', 'ben', 'chloé']
const USERS = {
  'only reads': ['+@read', '+info', '+ping', '+client'],
  'cannot track keys': ['+info', '+dbsize', '+scan', '+type', '+getrange', '+strlen', '+pttl'],
} as const

async function start(args: readonly string[] = []) {
  const [server, cluster] = await Promise.all([startRedis(args), startCluster()])
  for (const id of IDS) await saveSession(server.redis, id, 'old')
  const store = new SessionStore(cluster.map)
  return { ...server, ...cluster, store }
}

async function becomes(store: SessionStore, carts: readonly unknown[], ids = IDS): Promise<void> {
  await expect.poll(() => cartsOf(store, ids), { timeout: 30_000 }).toEqual(carts)
}

/** Returns a URL with a user that has only some permissions. */
async function asUser(redis: Redis, url: string, user: keyof typeof USERS): Promise<string> {
  await redis.call('acl', 'setuser', 'importer', 'on', '>secret', '~sess:*', ...USERS[user])
  return url.replace('//', '//importer:secret@')
}

async function callsOf(redis: Redis, command: string): Promise<number> {
  return Number(new RegExp(`cmdstat_${command}:calls=(\\d+)`).exec(await redis.info('commandstats'))?.[1] ?? 0)
}

function temporaryFolder(): string {
  const folder = mkdtempDisposableSync(join(tmpdir(), 'hearsay-redis-'))
  onTestFinished(() => folder.remove())
  return folder.path
}

describe('hearsay map import --follow', { timeout: 90_000 }, () => {
  beforeEach((context) => void requirePeer('redis-server', context))

  describe.for(['only reads', 'cannot track keys'] as const)('with a user that %s', (user) => {
    it('reads no key of an idle Redis, and copies even the logout of every user', async () => {
      const { redis, url, follow, store } = await start()
      const follower = await follow(await asUser(redis, url, user), 'connect-redis')
      const [reads, polls] = [await callsOf(redis, 'getrange'), await callsOf(redis, 'info')]
      await waitUntil('it has polled', async () => (await callsOf(redis, 'info')) >= polls + 6, { everyMs: 1000 })
      expect(await callsOf(redis, 'getrange')).toBe(reads)
      await saveSession(redis, 'ben', 'new')
      await becomes(store, ['old', 'new', 'old'])
      expect((await callsOf(redis, 'getrange')) - reads).toBe(user === 'only reads' ? 1 : 3)
      expect(follower.output.includes('CLIENT TRACKING')).toBe(user === 'cannot track keys')
      await redis.del(IDS.map((id) => `sess:${id}`))
      await becomes(store, [undefined, undefined, undefined])
      expect(await follower.interrupt()).toBe(0)
      expect(follower.output).toContain('imported\t4\ndeleted\t3\nskipped\t0\n')
    })

    it.for([['flushall'], ['swapdb', '0', '1']])(
      'logs nobody out after %s, even with --force',
      async ([name = '', ...args]) => {
        const { redis, url, follow, store } = await start()
        const follower = await follow(await asUser(redis, url, user), 'connect-redis', '--force')
        await redis.call(name, ...args)
        await follower.prints('as if it had been emptied')
        await follower.closed
        expect([follower.child.exitCode, ...(await cartsOf(store, IDS))]).toEqual([6, 'old', 'old', 'old'])
      },
    )
  })

  it('waits for a Redis that restarts and loads its data, and then catches up', async () => {
    const dir = ['--dir', temporaryFolder()]
    const { redis, server, follow, store } = await start(dir)
    const proxy = await startProxy(server)
    const follower = await follow(proxy.url, 'connect-redis')
    proxy.switchTo(undefined)
    await follower.prints('not following, and trying again: cannot read Redis')
    await Promise.all([redis.del('sess:asha'), saveSession(redis, 'ben', 'new')])
    await redis.mset(Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [i, crypto.randomUUID()])))
    await redis.save()
    await server.kill()
    const slowly = ['--key-load-delay', '20000', '--loading-process-events-interval-bytes', '1024']
    const next = await startRedis([...dir, ...slowly])
    proxy.switchTo(next.server)
    await follower.prints('loading')
    expect(await cartsOf(store, IDS)).toEqual(['old', 'old', 'old'])
    await follower.prints('following Redis again: imported 1 key, deleted 1')
    expect(await cartsOf(store, IDS)).toEqual([undefined, 'new', 'old'])
    await next.redis.del('sess:ben')
    await becomes(store, [undefined, undefined, 'old'])
    expect(await follower.interrupt()).toBe(0)
  })

  it('logs nobody out when Redis comes back empty', async () => {
    const { server, follow, store } = await start()
    const proxy = await startProxy(server)
    const follower = await follow(proxy.url, 'connect-redis')
    proxy.switchTo((await startRedis()).server)
    await follower.closed
    expect([follower.child.exitCode, ...(await cartsOf(store, IDS))]).toEqual([6, 'old', 'old', 'old'])
  })

  it('fails if it is interrupted while Redis is away', async () => {
    const { server, url, follow, store } = await start()
    const follower = await follow(url, 'connect-redis')
    await server.kill()
    await follower.prints('trying again')
    expect([await follower.interrupt(), ...(await cartsOf(store, IDS))]).toEqual([1, 'old', 'old', 'old'])
    expect(follower.output).toContain('the last changes were not copied')
  })

  it('waits for an agent that restarts', async () => {
    const { redis, url, follow, store, agent, seed } = await start()
    const follower = await follow(url, 'connect-redis')
    const http = agent.httpAddress as string
    await agent.leave()
    await redis.del('sess:asha')
    await follower.prints('trying again')
    const again = await createAgent({ name: 'again', bind: '127.0.0.1:0', http, join: seed })
    onTestFinished(() => again.close())
    await becomes(store, [undefined, 'old', 'old'])
    expect(await follower.interrupt()).toBe(0)
  })

  it('joins a cluster again that has restarted without its data, and fills it', async () => {
    const { redis, url } = await startRedis()
    for (const id of IDS) await saveSession(redis, id, 'old')
    const bind = `127.0.0.1:${await freePort()}`
    await using first = await createNode({ bind, plugins: [shardedMap()] })
    await first.shardedMap('m').ready()
    const follower = await Follower.start([
      'map',
      'import',
      'm',
      '--from',
      url,
      '--as',
      'connect-redis',
      '--join',
      bind,
    ])
    await first.leave()
    await follower.prints('trying again')
    await using second = await createNode({ bind, plugins: [shardedMap()] })
    await becomes(new SessionStore(second.shardedMap('m')), ['old', 'old', 'old'])
    expect(await follower.interrupt()).toBe(0)
  })

  it('follows every primary of a Redis Cluster, also after a failover', async () => {
    const folder = temporaryFolder()
    const startNode = async (name: string) => {
      const busPort = await freePort()
      const file = ['--cluster-config-file', join(folder, name), '--dir', folder, '--repl-diskless-sync-delay', '0']
      return {
        ...(await startRedis(['--cluster-enabled', 'yes', ...file, '--cluster-port', String(busPort)])),
        busPort,
      }
    }
    const [first, second, spare] = [await startNode('first'), await startNode('second'), await startNode('spare')]
    await first.redis.call('cluster', 'addslotsrange', 0, 8191)
    await second.redis.call('cluster', 'addslotsrange', 8192, 16_383)
    for (const { server, busPort } of [second, spare])
      await first.redis.call('cluster', 'meet', ...server.address.split(':'), busPort)
    for (const { redis } of [first, second, spare])
      await waitUntil('the cluster is up', async () => /state:ok.*known_nodes:3/s.test(await redis.cluster('INFO')))
    await spare.redis.cluster('REPLICATE', await first.redis.cluster('MYID'))
    await Promise.all([first.redis.mset('b', '1', '{b}2', '1'), second.redis.hset('a', 'n', '2')]) // slots 3300 and 15495
    const { follow, map } = await startCluster()
    const follower = await follow(first.url, 'text')
    const values = () => expect.poll(() => map.getMany(['b', '{b}2', 'a']), { timeout: 30_000 })
    await values().toEqual(['1', '1', { n: '2' }])
    await Promise.all([first.redis.set('b', '3'), second.redis.del('a')])
    await values().toEqual(['3', '1', undefined])

    await waitUntil('the replica has the keys', async () => (await first.redis.wait(1, 100)) === 1)
    await first.server.kill()
    await follower.prints('trying again')
    await spare.redis.cluster('FAILOVER', 'TAKEOVER')
    await waitUntil('the replica takes writes', async () => (await spare.redis.del('b').catch(() => 0)) === 1)
    await values().toEqual([undefined, '1', undefined])
    expect(await follower.interrupt()).toBe(0)
  })
})
