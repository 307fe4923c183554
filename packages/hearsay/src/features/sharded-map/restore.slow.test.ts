import { describe, expect, it } from 'vitest'
import { AVAILABLE, KEYS, type Member, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { hearsayStorage } from '../../adapters/better-auth/index.ts'
import { RateLimitStore } from '../../adapters/express-rate-limit/index.ts'
import { SessionStore } from '../../adapters/express-session/index.ts'
import { KeyvStore } from '../../adapters/keyv/index.ts'
import { hearsayDriver } from '../../adapters/unstorage/index.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { type OpenShardedMap, type ShardedMapRestoreOptions, shardedMap } from './index.ts'
import { type ImportKind, MapImport } from '../../adapters/import/map-import.ts'
import { shardOf } from './protocol/shards.ts'

type Map = Member['map']
type Step = (map: Map) => unknown

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
const SESSION = { cookie: { originalMaxAge: 30 * DAY_MS }, user: 'asha' }
const setAll: Step = (map) => Promise.all(KEYS.map((key) => map.set(key, 'saved')))
const logIn: Step = (map) => {
  const sessions = new SessionStore(map)
  return Promise.all(KEYS.map((id) => sessions.set(id, SESSION)))
}

/** Returns so many other keys of a key's shard that the shard cannot remember all of their removals. */
function neighborsOf(key: string): string[] {
  const keys: string[] = []
  for (let i = 0; keys.length < 40; i++) if (shardOf(`n${i}`) === shardOf(key)) keys.push(`n${i}`)
  return keys
}

describe.each(['an older directory', 'an empty directory', 'no directory'])(
  'a restore after a start with %s',
  (how) => {
    /** Backs a map up after `fill`, and then loses what `fill` has written. */
    async function lose(fill: Step, options = {}) {
      const net = virtualNetwork({ plugins: [shardedMap()] })
      const dataDir = how === 'no directory' ? undefined : '/data'
      let node = await net.createNode({ dataDir })
      const run = (step: Step) => net.settle(Promise.resolve(step(node.shardedMap('m', options))))
      await run((map) => Promise.all(Array.from({ length: 3000 }, (_, i) => map.set(`other-${i}`, 1))))
      const disk = how === 'an older directory' ? net.disk(node).clone() : undefined
      await run(fill)
      const chunks: Uint8Array[] = []
      await run((map) => map.backup((chunk) => chunks.push(chunk)))
      net.cutPower(node)
      await net.advance(60_000)
      node = await net.createNode({ dataDir, disk })
      await run((map) => map.ready())
      const restore = (more: ShardedMapRestoreOptions = {}) =>
        run((map) => map.restore(() => chunks, { prefix: 'key-', ...more }))
      const restart = async (): Promise<void> => {
        if (dataDir === undefined) return
        net.cutPower(node)
        node = await net.restart(node, { dataDir })
        await run((map) => map.ready())
      }
      return { net, run, restore, restart }
    }

    it.for([
      ['a deletion', (map, key) => map.delete(key)],
      ['a write that has expired', (map, key) => map.set(key, 'brief', { ttlMs: 1000 })],
      ['a write and its deletion', (map, key) => Promise.all([map.set(key, 'brief'), map.delete(key)])],
    ] as [string, (map: Map, key: string) => unknown][])('does not undo %s, days later', async ([, remove]) => {
      const { net, run, restore, restart } = await lose(setAll, { maxBytes: 4_000_000 })
      await net.fastForward(2 * DAY_MS)
      await run((map) => Promise.all(KEYS.slice(1).map((key) => remove(map, key))))
      await net.fastForward(2 * DAY_MS)
      await restart()
      expect(await restore()).toMatchObject({ restored: 1, superseded: 199 })
    })

    it('undoes no deletion beyond the limit of tombstones', async () => {
      const { run, restore } = await lose(setAll, { maxBytes: 4_000_000 })
      await run((map) => Promise.all(Array.from({ length: 5000 }, (_, i) => map.delete(`absent-${i}`))))
      await run((map) => Promise.all(KEYS.slice(1).map((key) => map.delete(key))))
      expect(await restore()).toMatchObject({ restored: 1, superseded: 199 })
    })

    it('undoes no reset of a count', async () => {
      const limits = (map: Map): RateLimitStore => {
        const store = new RateLimitStore(map, { prefix: 'key-' })
        store.init({ windowMs: DAY_MS })
        return store
      }
      const { run, restore } = await lose((map) => Promise.all(['a', 'b'].map((ip) => limits(map).increment(ip))))
      await run((map) => limits(map).resetKey('a'))
      expect(await restore()).toMatchObject({ restored: 1, superseded: 1 })
    })

    it('revives no session that clear() would have ended, in either mode', async () => {
      const { run, restore, restart } = await lose(logIn)
      await run((map) => map.clear({ prefix: 'key-1' }))
      await restart()
      expect(await restore({ mode: 'overwrite', dryRun: true })).toMatchObject({ restored: 89, superseded: 111 })
      await run((map) => map.clear())
      expect(await restore()).toMatchObject({ restored: 0, superseded: 200 })
    })

    it.for([
      ['the session store', (map) => new SessionStore(map).clear(), ['id']],
      ['Keyv', (map) => new KeyvStore(map).clear(), ['::k']],
      ['a limiter', (map) => new RateLimitStore(map, { prefix: 'login' }).resetAll(), ['login|ip']],
      ['Better Auth', (map) => hearsayStorage(map).clear(), ['better-auth:token']],
      ['unstorage', (map) => hearsayDriver(map, { base: 'app' }).clear(), ['app:k']],
      ['unstorage without a base', (map) => hearsayDriver(map).clear(), ['app:k', 'better-auth:token', 'plain']],
      ['a sign-out', (map) => hearsayStorage(map).delete('token'), ['better-auth:token']],
    ] as [string, Step, string[]][])('leaves out just the keys that %s has cleared', async ([, clear, cleared]) => {
      const { net, run, restore } = await lose((map) => {
        const limits = new RateLimitStore(map, { prefix: 'login' })
        limits.init({ windowMs: DAY_MS })
        return Promise.all([
          new SessionStore(map).set('id', SESSION),
          new KeyvStore(map).set('k', 'v'),
          limits.increment('ip'),
          hearsayStorage(map).set('token', '{"session":{"token":"token"}}', 86_400),
          hearsayDriver(map, { base: 'app' }).setItem('k', 'v'),
          map.set('plain', 1),
        ])
      })
      await net.fastForward(2 * HOUR_MS)
      await run(clear)
      const keys = ['id', '::k', 'login|ip', 'better-auth:token', 'app:k', 'plain']
      await restore({ prefix: undefined, keys })
      const values = (await run((map) => map.getMany(keys))) as unknown[]
      expect(keys.filter((_, i) => values[i] === undefined).sort()).toEqual(cleared)
    })

    it('leaves out just the cleared keys if their prefix was hashed with them', async () => {
      const driver = (map: Map, end: string) => hearsayDriver(map, { base: `key-${'x'.repeat(1500)}${end}` })
      const { run, restore } = await lose((map) =>
        Promise.all(['a', 'b'].map((end) => driver(map, end).setItem('k', 'v'))),
      )
      await run((map) => driver(map, 'a').clear())
      expect(await restore()).toMatchObject({ restored: 1, superseded: 1 })
      expect(await run((map) => driver(map, 'b').getItem('k'))).toBe('v')
    })

    it('is not hindered by what the map has removed before the backup', async () => {
      const { restore } = await lose(async (map) => {
        await Promise.all([map.clear(), ...[...KEYS, ...neighborsOf('key-0')].map((key) => map.delete(key))])
        await setAll(map)
      })
      expect(await restore()).toMatchObject({ restored: 200 })
    })

    it('does not guess about a key whose deletion the map may have forgotten', async () => {
      const { run, restore } = await lose(setAll)
      await run((map) => Promise.all(neighborsOf('key-0').map((key) => map.delete(key))))
      await run((map) => map.delete('key-1'))
      await expect(restore()).rejects.toMatchObject({
        code: 'ERR_REFUSED',
        message: expect.stringMatching(/restored 198 keys, but cannot determine whether 1 more .* force/),
      })
      expect(await restore({ force: true })).toMatchObject({ restored: 1, superseded: 1 })
      expect(await run((map) => map.getMany(['key-0', 'key-1']))).toEqual(['saved', undefined])
    })

    it('does not guess after more calls of clear() than the map remembers', async () => {
      const { run, restore } = await lose(setAll)
      for (let i = 0; i < 70; i++) await run((map) => map.clear({ prefix: i === 0 ? 'key-' : `tenant-${i}/` }))
      await expect(restore()).rejects.toThrow('cannot determine whether 200 more')
    })
  },
)

describe('a restore', () => {
  it.for([
    ['a quorum', {}],
    ['no quorum', AVAILABLE],
  ] as const)('knows the removals of members that have left, with %s', async ([, options]) => {
    const source = await start(1)
    await source.net.settle(setAll(source.members[0].map) as Promise<unknown>)
    const chunks: Uint8Array[] = []
    await source.net.settle(source.members[0].map.backup((chunk) => chunks.push(chunk)))
    const { net, members, add } = await start(2, options)
    await net.advance(60_000)
    await net.settle(Promise.all([members[0].map.delete('key-0'), members[1].map.clear({ prefix: 'key-1' })]))
    await net.fastForward(3 * HOUR_MS)
    for (const { node } of members.slice()) {
      await net.settle((await add()).map.ready())
      await net.settle(node.leave())
    }
    const { map } = members.at(-1) as Member
    expect(await net.settle(map.restore(() => chunks))).toMatchObject({ restored: 88, superseded: 112 })
  })

  it.for(['clear', 'delete'])('needs force after a %s() that only the clocks put before the backup', async (method) => {
    const net = virtualNetwork({ plugins: [shardedMap()] })
    const node = await net.createNode()
    const copy = node.shardedMap('copy')
    await net.settle(copy.ready())
    await net.fastForward(2 * HOUR_MS)
    await net.settle<unknown>(method === 'clear' ? copy.clear() : Promise.all(KEYS.map((key) => copy.delete(key))))
    await net.advance(1000)
    await net.settle(logIn(node.shardedMap('m')) as Promise<unknown>)
    await net.settle(node.shardedMap('m').backup('/m'))
    await expect(net.settle(copy.restore('/m', { fromMap: 'm' }))).rejects.toThrow('cannot determine whether 200 more')
    expect(await net.settle(copy.restore('/m', { fromMap: 'm', force: true }))).toMatchObject({ restored: 200 })
  })

  it.for([0, 1, 2])('undoes no clear() after the keys of member %i are lost', async (index) => {
    const source = await start(1)
    await source.net.settle(logIn(source.members[0].map) as Promise<unknown>)
    const chunks: Uint8Array[] = []
    await source.net.settle(source.members[0].map.backup((chunk) => chunks.push(chunk)))
    const { net, members } = await start(3, { backups: 0 })
    const survivor = members[(index + 1) % 3] as Member
    await net.advance(60_000)
    await net.settle(survivor.map.clear())
    net.crash((members[index] as Member).node)
    await net.advance(60_000)
    expect(survivor.warnings).toContain('ERR_KEYS_LOST')
    expect(await net.settle(survivor.map.restore(() => chunks))).toMatchObject({ restored: 0, superseded: 200 })
  })

  it.for(['has exited', 'is cut off'])('without a quorum, knows whether a holder that %s may return', async (fault) => {
    const { net, members } = await start(3, { ...AVAILABLE, backups: 0 })
    const [{ map, node }, ...others] = members
    await net.settle(map.clear()) // the backup has seen this one
    await net.settle(setAll(map) as Promise<unknown>)
    await net.settle(map.backup('/m'))
    const nodes = others.map((other) => other.node)
    if (fault === 'is cut off') net.partition([node], nodes)
    else for (const other of nodes) net.crash(other)
    await net.advance(45_000)
    const held = await net.settle(map.size())
    const code = await net.settle(map.restore('/m')).catch((error: { code: string }) => error.code)
    expect(held).toBeLessThan(100)
    if (fault === 'is cut off') expect([code, await net.settle(map.size())]).toEqual(['ERR_REFUSED', held])
    else expect(code).toMatchObject({ restored: 200 - held })
  })
})

describe('an import', () => {
  async function importer(kind: ImportKind, follows = false) {
    const { net, members } = await start(2)
    const [{ map }] = members
    const clock = {
      now: () => Math.floor((map as OpenShardedMap<unknown>).holder.context.host.wallClock()),
      parse: Date.parse,
    }
    const from = new MapImport(kind, { follows, clock })
    const add = (key: string, ttlMs: number) =>
      from.add({ id: key, prefix: '', key, value: Buffer.from('{"cookie":{}}'), expiresAt: clock.now() + ttlMs })
    const send = async (records: ReturnType<typeof add>[], source?: string, options?: ShardedMapRestoreOptions) => {
      const chunks = await Array.fromAsync(from.encode('m', [records.flatMap((record) => record ?? [])], source))
      return net.settle(map.restore(() => chunks, options))
    }
    return { net, map, from, add, send }
  }

  it.for(['session', 'text'] as const)('does not revive a %s that expire() has ended', async (kind) => {
    const { net, map, add, send } = await importer(kind)
    await send([add('ended', DAY_MS), add('renewed', HOUR_MS)], 'redis')
    await net.settle(map.expire('ended', 1))
    await net.fastForward(3 * HOUR_MS)
    const result = await send([add('ended', DAY_MS), add('renewed', HOUR_MS), add('new', HOUR_MS)], 'redis')
    expect(result).toMatchObject({ restored: 2, superseded: 1 })
    expect(await net.settle(map.get('ended'))).toBeUndefined()
  })

  it('adds new keys to a map that has long been busy, and later leaves out those that it may have deleted', async () => {
    const { net, map, add, send } = await importer('session')
    const churn = () => net.settle(Promise.all(neighborsOf('a').map((key) => map.delete(key))))
    await net.fastForward(3 * HOUR_MS)
    await churn()
    await net.settle(map.clear())
    expect(await send([add('a', DAY_MS)], 'redis')).toMatchObject({ restored: 1 })
    await net.settle(map.expire('a', 1))
    await churn()
    await net.advance(5000)
    expect(await send([add('a', DAY_MS)], 'redis', { mode: 'overwrite' })).toMatchObject({ superseded: 1 })
    expect(await send([add('a', DAY_MS)], 'redis', { force: true })).toMatchObject({ restored: 1 })
  })

  it('follows a key that its source deletes and writes again', async () => {
    const { from, add, send } = await importer('text', true)
    await send([add('a', DAY_MS)], 'redis')
    expect(await send([from.remove('a')])).toMatchObject({ deleted: 1 })
    expect(await send([add('a', DAY_MS)])).toMatchObject({ restored: 1 })
  })
})
