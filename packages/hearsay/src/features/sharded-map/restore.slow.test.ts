import { describe, expect, it } from 'vitest'
import { AVAILABLE, KEYS, type Member, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { hearsayStorage } from '../../adapters/better-auth/index.ts'
import { RateLimitStore } from '../../adapters/express-rate-limit/index.ts'
import { SessionStore } from '../../adapters/express-session/index.ts'
import { KeyvStore } from '../../adapters/keyv/index.ts'
import { hearsayDriver } from '../../adapters/unstorage/index.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { type ShardedMapRestoreOptions, shardedMap } from './index.ts'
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

/** Returns another key of a key's shard. */
function neighborOf(key: string): string {
  for (let i = 0; ; i++) if (shardOf(`n${i}`) === shardOf(key)) return `n${i}`
}

/** Resolves with the result of a restore, or with the message with which it has refused. */
function outcomeOf(restore: Promise<unknown>): Promise<unknown> {
  return restore.catch((error: Error & { code: string }) => (error.code === 'ERR_REFUSED' ? error.message : error))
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
      await run((map) => map.set('other', 1))
      const disk = how === 'an older directory' ? net.disk(node).clone() : undefined
      await run(fill)
      const chunks: Uint8Array[] = []
      await run((map) => map.backup((chunk) => chunks.push(chunk)))
      net.cutPower(node)
      await net.advance(60_000)
      node = await net.createNode({ dataDir, disk })
      await run((map) => map.ready())
      const restore = (more: ShardedMapRestoreOptions = {}) =>
        outcomeOf(run((map) => map.restore(() => chunks, { prefix: 'key-', ...more })))
      const restart = async (): Promise<void> => {
        if (dataDir === undefined) return
        net.cutPower(node)
        node = await net.restart(node, { dataDir })
        await run((map) => map.ready())
      }
      const found = async (keys = KEYS): Promise<string[]> => {
        const values = (await run((map) => map.getMany(keys))) as unknown[]
        return keys.filter((_, i) => values[i] !== undefined)
      }
      return { net, run, restore, restart, found }
    }

    it.for([
      ['a deletion', (map, key) => map.delete(key)],
      ['a write that has expired', (map, key) => map.set(key, 'brief', { ttlMs: 1000 })],
      ['a write and its deletion', (map, key) => Promise.all([map.set(key, 'brief'), map.delete(key)])],
    ] as [string, (map: Map, key: string) => unknown][])('does not undo %s, days later', async ([, remove]) => {
      const { net, run, restore, restart, found } = await lose(setAll, { maxBytes: 4_000_000 })
      await net.fastForward(2 * DAY_MS)
      await run((map) => Promise.all(KEYS.slice(1).map((key) => remove(map, key))))
      await net.fastForward(2 * DAY_MS)
      await restart()
      await net.advance(61_000) // a sweep
      expect(await restore()).toMatch(/restored 1 key, and left out .*keys that may have been lost or deleted/)
      expect(await found()).toEqual(['key-0'])
    })

    it('undoes no reset of a count', async () => {
      const limits = (map: Map): RateLimitStore => {
        const store = new RateLimitStore(map, { prefix: 'key-' })
        store.init({ windowMs: DAY_MS })
        return store
      }
      const { run, restore, found } = await lose((map) =>
        Promise.all(['a', 'b'].map((ip) => limits(map).increment(ip))),
      )
      await run((map) => limits(map).resetKey('a'))
      await restore()
      expect(await found(['key-|a', 'key-|b'])).toEqual(['key-|b'])
    })

    it('revives no session that clear() would have ended, in either mode', async () => {
      const { run, restore, restart, found } = await lose(logIn)
      await run((map) => map.clear({ prefix: 'key-1' }))
      await restart()
      for (const mode of ['merge', 'overwrite'] as const) expect(await restore({ mode })).toMatch('restored 0 keys')
      expect(await found()).toEqual([])
    })

    it('needs no force for the logouts since, and undoes none of them with any flags', async () => {
      const { run, restore, found } = await lose(logIn)
      await run((map) => Promise.all(KEYS.slice(1).map((id) => new SessionStore(map).destroy(id))))
      expect(await restore()).toMatchObject({ restored: 1, superseded: 199, leftOut: { loggedOut: 199 } })
      await restore({ mode: 'overwrite', force: true })
      expect(await found()).toEqual(['key-0'])
    })

    it('replaces no newer value, and needs no force for the counts that have ended', async () => {
      const { net, run, restore } = await lose(setAll)
      const count: Step = (map) => {
        const limits = new RateLimitStore(map)
        limits.init({ windowMs: 1000 })
        return limits.increment(neighborOf('key-0'))
      }
      await run(count)
      await run((map) => map.set('key-1', 'newer'))
      await net.advance(5000)
      const explanation = expect.stringMatching(/^1 key that had changed/)
      expect(await restore({ force: false })).toMatchObject({ restored: 199, leftOut: { changed: 1 }, explanation })
      expect(await run((map) => map.getMany(['key-0', 'key-1']))).toEqual(['saved', 'newer'])
    })

    it.for([
      ['the session store', (map) => new SessionStore(map).clear(), ['id']],
      ['Keyv', (map) => new KeyvStore(map).clear(), ['::k']],
      ['a limiter', (map) => new RateLimitStore(map, { prefix: 'login' }).resetAll(), ['login|ip']],
      ['Better Auth', (map) => hearsayStorage(map).clear(), ['better-auth:token']],
      ['unstorage', (map) => hearsayDriver(map, { base: 'app' }).clear(), ['app:k']],
      ['unstorage without a base', (map) => hearsayDriver(map).clear(), ['app:k', 'better-auth:token', 'plain']],
      ['a sign-out', (map) => hearsayStorage(map).delete('token'), ['better-auth:token']],
    ] as [string, Step, string[]][])('leaves out the keys that %s has cleared', async ([, clear, cleared]) => {
      const { net, run, restore, found } = await lose((map) => {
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
      expect(await restore({ prefix: undefined, keys })).toMatch('left out')
      expect(await found(cleared)).toEqual([])
    })

    it('is not hindered by what the map has removed before the backup', async () => {
      const { restore } = await lose(async (map) => {
        await Promise.all([map.clear(), ...KEYS.map((key) => map.delete(key))])
        await setAll(map)
      })
      expect(await restore()).toMatchObject({ restored: 200 })
    })

    it('fills a shard that has removed another key only with force', async () => {
      const { run, restore, found } = await lose(setAll)
      await run((map) => map.delete(neighborOf('key-0')))
      expect(await restore()).toMatch(/restored 199 keys, and left out 1 key that may have been lost .*force/)
      expect(await restore({ force: true })).toMatchObject({ restored: 1, superseded: 0 })
      expect(await found()).toEqual(KEYS)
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
    await net.settle(Promise.all([members[0].map.delete('key-0'), members[1].map.delete('key-1')]))
    await net.fastForward(3 * HOUR_MS)
    for (const { node } of members.slice()) {
      await net.settle((await add()).map.ready())
      await net.settle(node.leave())
    }
    const { map } = members.at(-1) as Member
    await expect(net.settle(map.restore(() => chunks))).rejects.toThrow('restored 198 keys, and left out 2 keys')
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
    await expect(net.settle(copy.restore('/m', { fromMap: 'm' }))).rejects.toThrow('left out 200 keys')
    expect(await net.settle(copy.restore('/m', { fromMap: 'm', force: true }))).toMatchObject({ restored: 200 })
  })

  // regression: cleared-sessions-cannot-be-restored
  it.for<[string, Step]>([
    ['the map', (map) => map.clear()],
    ['the store', (map) => new SessionStore(map).clear()],
  ])('brings back the sessions that %s has cleared only with both flags, and no logout', async ([, clear]) => {
    const { net, members } = await start(2)
    const [{ map }] = members
    const sessions = new SessionStore(map)
    const restore = (options: ShardedMapRestoreOptions) => outcomeOf(net.settle(map.restore('/m', options)))
    await net.settle(logIn(map) as Promise<unknown>)
    await net.settle(map.backup('/m'))
    await net.settle(sessions.destroy('key-0'))
    await net.settle(clear(map) as Promise<unknown>)
    await net.settle(sessions.destroy('key-1'))
    for (const options of [{}, { force: true }, { mode: 'overwrite' }] as const)
      expect(await restore(options)).toMatch(/restored 0 keys, .* 198 keys that clear\(\) had ended/)
    expect(await restore({ mode: 'overwrite', force: true })).toMatchObject({
      restored: 198,
      leftOut: { loggedOut: 2 },
    })
    expect((await net.settle(sessions.ids())).sort()).toEqual(KEYS.slice(2).sort())
  })

  it('fails if it restores nothing, unless the map has all of the backup', async () => {
    const { net, members } = await start(1)
    const [{ map }] = members
    await net.settle(Promise.all([map.set('kept', 1), map.set('brief', 1, { ttlMs: 60_000 })]))
    await net.settle(map.backup('/m'))
    expect(await net.settle(map.restore('/m'))).toMatchObject({ restored: 0, skipped: 2, explanation: '' })
    await net.settle(map.delete('kept'))
    await net.advance(60_000)
    const message = await outcomeOf(net.settle(map.restore('/m')))
    expect(message).toMatch(/left out 1 key that had expired; 1 key that had been deleted or evicted .*--overwrite/)
  })

  it('without a quorum, needs force while the disks of missing members may have deleted the keys', async () => {
    const { net, members, add } = await start(0)
    for (let i = 0; i < 3; i++) await add({ ...AVAILABLE, backups: 0 }, { dataDir: '/data' })
    const [{ map, node }, ...others] = members
    await net.settle(Promise.all(members.map((member) => member.map.ready())))
    await net.settle(setAll(map) as Promise<unknown>)
    await net.settle(map.backup('/m'))
    net.partition(
      [node],
      others.map((other) => other.node),
    )
    await net.advance(45_000)
    const held = await net.settle(map.size())
    expect(held).toBeLessThan(100)
    await expect(net.settle(map.restore('/m'))).rejects.toMatchObject({ code: 'ERR_REFUSED' })
    expect(await net.settle(map.size())).toBe(held)
  })
})
