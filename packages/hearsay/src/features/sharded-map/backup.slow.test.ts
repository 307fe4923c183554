import { describe, expect, it } from 'vitest'
import {
  AVAILABLE,
  KEYS,
  type MapCluster,
  type Member,
  start,
} from '../../../../../test/features/sharded-map/cluster.ts'
import { RateLimitStore } from '../../adapters/express-rate-limit/index.ts'
import { SessionStore } from '../../adapters/express-session/index.ts'
import { KeyvStore } from '../../adapters/keyv/index.ts'
import type { BackupOptions } from '../../index.ts'
import type { BackupProgress, RestoreChange } from '../backup/index.ts'
import { store } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { type OpenShardedMap, type ShardedMapRestoreOptions, shardedMap } from './index.ts'
import { backUpMap } from './inspect.ts'

const HOUR_MS = 3_600_000
const SESSION = { cookie: { originalMaxAge: 24 * HOUR_MS }, user: 'asha' }

async function backUp({ net, members }: MapCluster, options: BackupOptions = {}): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  await net.settle(members[0].map.backup((chunk) => chunks.push(chunk), options))
  return Buffer.concat(chunks)
}

const running = ({ members }: MapCluster): Member => members.find(({ node }) => !node.isClosed) as Member
const restore = (cluster: MapCluster, backup: Uint8Array, options: ShardedMapRestoreOptions = {}) =>
  cluster.net.settle(running(cluster).map.restore(() => [backup], options))
/** Expects that a restore has written nothing. */
const refused = (restoring: Promise<unknown>): Promise<void> => expect(restoring).rejects.toThrow('restored 0 keys')
const contents = async (cluster: MapCluster): Promise<Map<string, unknown>> =>
  new Map(await cluster.net.settle(Array.fromAsync(running(cluster).map.entries())))

/** Returns a store on the first running member. Every member has one, as every process of an application does. */
function sessionsOf({ members }: MapCluster): SessionStore {
  return members.filter(({ node }) => !node.isClosed).map(({ map }) => new SessionStore(map))[0] as SessionStore
}

async function loggedIn(cluster: MapCluster): Promise<string[]> {
  const sessions = sessionsOf(cluster)
  const found = await cluster.all((id) => sessions.get(id))
  return KEYS.filter((_, i) => found[i] !== null)
}

describe('the backup of a sharded map', () => {
  const faults = {
    nothing: () => {},
    'a join': ({ add }: MapCluster) => add(),
    'a leave': ({ members }: MapCluster) => void members[2].node.leave(),
    'a crash': ({ net, members }: MapCluster) => net.crash(members[2].node),
  }

  describe.each([
    ['a quorum', {}],
    ['no quorum', AVAILABLE],
  ] as const)('with %s', (_name, options) => {
    it.for(Object.keys(faults))('has every acknowledged key, under load and through %s', async (fault) => {
      const cluster = await start(3, options)
      const { net, members } = cluster
      const stable = new Map(Array.from({ length: 3000 }, (_, i) => [`stable-${i}`, String(i).repeat(400)]))
      await net.settle(Promise.all(Array.from(stable, ([key, value]) => members[1].map.set(key, value))))
      const stop = new AbortController()
      let writes = 0
      const load = Array.from({ length: 8 }, async (_, worker) => {
        const { map } = members[worker % 2] as Member
        for (let i = 0; !stop.signal.aborted; i++, writes++) {
          await (i % 3 === 2 ? map.delete(`busy-${worker}-${i - 1}`) : map.set(`busy-${worker}-${i}`, i))
          await net.sleep(20)
        }
      })
      const chunks: Uint8Array[] = []
      const write = async (chunk: Uint8Array): Promise<void> => {
        if (chunks.push(chunk) === 3) await faults[fault as keyof typeof faults](cluster)
        await net.sleep(100)
      }
      const { keys } = await net.settle(members[0].map.backup(write))
      stop.abort()
      await net.settle(Promise.all(load))
      expect([chunks.length > 12, writes > 100]).toEqual([true, true])

      const target = await start(2, options)
      expect(await restore(target, Buffer.concat(chunks))).toMatchObject({ restored: keys, skipped: 0 })
      const restored = await contents(target)
      expect([...stable.keys()].filter((key) => restored.get(key) !== stable.get(key))).toEqual([])
    })

    it.for(Object.keys(faults))('is restored completely through %s', async (fault) => {
      const source = await start(1, options)
      const keys = Array.from({ length: 3000 }, (_, i) => `key-${i}`)
      await source.net.settle(Promise.all(keys.map((key) => source.members[0].map.set(key, key))))
      const target = await start(3, options)
      let changes = 0
      const onChange = (): unknown => ++changes === 100 && faults[fault as keyof typeof faults](target)
      expect(await restore(target, await backUp(source), { onChange })).toMatchObject({ superseded: 0 })
      expect(await contents(target)).toEqual(new Map(keys.map((key) => [key, key])))
    })

    it('undoes later writes and deletions only when asked, even after all members were replaced', async () => {
      const cluster = await start(3, options)
      const { net, members, all, add } = cluster
      await all((key) => members[0].map.set(key, 'old'))
      const backup = await backUp(cluster)
      await net.settle(members[0].map.clear())
      await net.settle(Promise.all([members[0].map.set('key-0', 'new'), members[0].map.set('other', 'new')]))
      await net.fastForward(3 * HOUR_MS)
      for (const { node } of members.slice()) {
        await net.settle((await add()).map.ready())
        await net.settle(node.leave())
      }
      await refused(restore(cluster, backup))
      const changes: RestoreChange[] = []
      const selection = { mode: 'overwrite', keys: ['key-0', 'key-1'] } as const
      await restore(cluster, backup, { ...selection, dryRun: true, onChange: (change) => changes.push(change) })
      expect(changes.toSorted((a, b) => a.key.localeCompare(b.key))).toEqual([
        { key: 'key-0', change: 'replaced' },
        { key: 'key-1', change: 'added' },
      ])
      expect(Object.fromEntries(await contents(cluster))).toEqual({ 'key-0': 'new', other: 'new' })
      expect(await restore(cluster, backup, selection)).toMatchObject({ restored: 2 })
      expect(Object.fromEntries(await contents(cluster))).toEqual({ 'key-0': 'old', 'key-1': 'old', other: 'new' })
    })
  })

  it.for([
    ['a crash without backups', { backups: 0 }],
    ['a partition', AVAILABLE],
  ] as const)('fails if keys are lost meanwhile through %s, and keeps the earlier file', async ([fault, options]) => {
    const { net, members, all, add } = await start(4, options)
    const [{ map, node }, ...others] = members
    await all((key) => map.set(key, key))
    await net.settle(map.backup('/m'))
    const earlier = net.disk(node).readFile('/m')
    const nodes = others.map((other) => other.node)
    if (fault === 'a partition') net.partition([node], nodes)
    else net.crash(others[0].node)
    const [code, forced] = await net.settle(
      Promise.all([
        map.backup('/m').catch((error: { code: string }) => error.code),
        map.backup('/partial', { force: true }),
      ]),
    )
    expect(code).toBe('ERR_UNAVAILABLE')
    expect(net.disk(node).readFile('/m')).toEqual(earlier)
    expect(forced.keys).toBeLessThan(200)
    await net.advance(1000)
    // An earlier loss fails no backup, even if a member that joins hears of it only now.
    let chunks = 0
    const write = async (): Promise<unknown> =>
      ++chunks === 1 && (await add(options, { join: node.address })).map.ready()
    expect(await net.settle(map.backup(write))).toMatchObject({ keys: forced.keys })
  })

  it('fails if keys are lost between two pages, also outside the ring', async () => {
    const { net, members, all, codeOf } = await start(3, { backups: 0 })
    await all((key) => members[0].map.set(key, 'x'.repeat(20_000)))
    const outsider = await net.createNode({ join: members[0].node.address, plugins: [shardedMap()] })
    await net.advance(1000)
    let chunks = 0
    const write = (): unknown => ++chunks === 2 && net.crash(members[2].node)
    expect(await codeOf(backUpMap(outsider, 'm', write, {}))).toBe('ERR_UNAVAILABLE')
  })

  it('tells lost keys from deleted ones', async () => {
    const cluster = await start(3, { backups: 0 })
    const { net, members, all } = cluster
    const [{ map }, , { node }] = members
    await all((key) => map.set(key, key))
    const backup = await backUp(cluster)
    net.crash(node)
    await net.advance(60_000)
    const left = [...(await contents(cluster)).keys()]
    await net.settle(map.delete(left[0] as string))
    expect(left.length).toBeLessThan(170)
    expect(await restore(cluster, backup)).toMatchObject({ restored: 200 - left.length, superseded: 1 })
    expect(new Set((await contents(cluster)).keys())).toEqual(new Set(KEYS.filter((key) => key !== left[0])))
  })

  it('knows the deletions from before a restart from the disk', async () => {
    const net = virtualNetwork({ plugins: [shardedMap()] })
    const node = await net.createNode({ dataDir: '/data' })
    const map = node.shardedMap('m')
    await net.settle(Promise.all(KEYS.map((key) => map.set(key, 1))))
    await net.settle(map.backup('/m.backup'))
    await net.settle(map.clear())
    net.cutPower(node)
    const restarted = (await net.restart(node, { dataDir: '/data' })).shardedMap('m')
    await refused(net.settle(restarted.restore('/m.backup')))
  })

  it.for([
    ['a quorum', {}],
    ['no quorum', AVAILABLE],
  ] as const)('adds the keys that an older data directory lacks, with %s', async ([, options]) => {
    const net = virtualNetwork({ plugins: [shardedMap()] })
    const first = await net.createNode({ dataDir: '/data' })
    const map = first.shardedMap('m', options)
    const named = (name: string): string[] => Array.from({ length: 3000 }, (_, i) => `${name}-${i}`)
    await net.settle(Promise.all(named('old').map((key) => map.set(key, 1))))
    const disk = net.disk(first).clone()
    await net.settle(Promise.all(named('newer').map((key) => map.set(key, 1))))
    const chunks: Uint8Array[] = []
    await net.settle(map.backup((chunk) => chunks.push(chunk)))
    net.cutPower(first)
    await net.advance(60_000)

    const second = await net.createNode({ dataDir: '/data', disk })
    const rolledBack = second.shardedMap('m', options)
    await net.settle(Promise.all(named('latest').map((key) => rolledBack.set(key, 1))))
    net.cutPower(second)
    const restarted = (await net.restart(second, { dataDir: '/data' })).shardedMap('m', options)
    expect(await net.settle(restarted.restore(() => chunks))).toMatchObject({ restored: 3000, skipped: 3000 })
    expect(await net.settle(restarted.size({ prefix: 'newer' }))).toBe(3000)
  })

  it.for(['delete', 'clear'])('undoes no %s that follows the return of an older data directory', async (method) => {
    const net = virtualNetwork({ plugins: [shardedMap()] })
    const first = await net.createNode({ dataDir: '/data' })
    const map = first.shardedMap('m')
    await net.settle(Promise.all(KEYS.map((key) => map.set(key, 1))))
    const disk = net.disk(first).clone()
    await net.settle(Promise.all(KEYS.map((key) => map.set(key, 2))))
    const chunks: Uint8Array[] = []
    await net.settle(map.backup((chunk) => chunks.push(chunk)))
    net.cutPower(first)
    await net.advance(60_000)

    const rolledBack = (await net.createNode({ dataDir: '/data', disk })).shardedMap('m')
    await net.settle(rolledBack.ready())
    await net.fastForward(3 * HOUR_MS)
    await net.settle<unknown>(
      method === 'clear' ? rolledBack.clear() : Promise.all(KEYS.map((key) => rolledBack.delete(key))),
    )
    await net.fastForward(3 * HOUR_MS)
    await refused(net.settle(rolledBack.restore(() => chunks)))
  })

  describe('after the return of an older data directory', () => {
    type Step = (map: Member['map']) => unknown

    /** Returns the map with the older directory, and a function that merges the newer backup into it. */
    async function rollBack(beforeSnapshot: Step, beforeBackup: Step) {
      const net = virtualNetwork({ plugins: [shardedMap()] })
      const first = await net.createNode({ dataDir: '/data' })
      await net.settle(Promise.resolve(beforeSnapshot(first.shardedMap('m'))))
      const disk = net.disk(first).clone()
      await net.settle(Promise.resolve(beforeBackup(first.shardedMap('m'))))
      const chunks: Uint8Array[] = []
      await net.settle(first.shardedMap('m').backup((chunk) => chunks.push(chunk)))
      net.cutPower(first)
      const map = (await net.createNode({ dataDir: '/data', disk })).shardedMap('m')
      await net.settle(map.ready())
      return { net, map, merge: (options?: ShardedMapRestoreOptions) => net.settle(map.restore(() => chunks, options)) }
    }
    const setAll =
      (value: string): Step =>
      (map) =>
        Promise.all(KEYS.map((key) => map.set(key, value)))

    it('replaces the older values and deletions only with overwrite', async () => {
      const older: Step = async (map) => [await setAll('admin')(map), await map.delete('key-1')]
      const { net, map, merge } = await rollBack(older, setAll('guest'))
      await net.settle(map.set('key-0', 'later'))
      await refused(merge())
      expect(await merge({ mode: 'overwrite' })).toMatchObject({ restored: 200 })
      expect(await net.settle(map.getMany(['key-0', 'key-1', 'key-2']))).toEqual(['guest', 'guest', 'guest'])
    })

    it('undoes no deletion of a key that only the backup has', async () => {
      const { net, map, merge } = await rollBack((one) => one.set('other', 1), setAll('newer'))
      await net.settle(Promise.all(KEYS.map((key) => map.delete(key))))
      await refused(merge())
    })

    it('ends a logged-out session that was saved again, unless the map has seen the logout first', async () => {
      const logOut: Step = (map) => Promise.all(['revoked', 'reused'].map((id) => new SessionStore(map).destroy(id)))
      const { net, map, merge } = await rollBack((one) => new SessionStore(one).set('revoked', SESSION), logOut)
      const sessions = new SessionStore(map)
      await net.settle(sessions.destroy('reused'))
      for (const id of ['revoked', 'reused']) await net.settle(sessions.set(id, { ...SESSION }))
      expect(await merge()).toMatchObject({ deleted: 1 })
      expect(await net.settle(sessions.get('revoked'))).toBeNull()
      expect(await net.settle(sessions.get('reused'))).toMatchObject({ user: 'asha' })
    })

    it('adds the lost sessions hours after a logout', async () => {
      const logIn: Step = (map) => {
        const sessions = new SessionStore(map)
        return Promise.all(KEYS.map((id) => sessions.set(id, SESSION)))
      }
      const { net, map, merge } = await rollBack((one) => one.set('other', 1), logIn)
      await net.settle(new SessionStore(map).destroy('key-0'))
      await net.fastForward(3 * HOUR_MS)
      await expect(merge()).rejects.toThrow(/restored 199 keys, .*left out 1 key/)
      expect(await net.settle(map.get('key-0'))).toBeUndefined()
    })
  })

  it('adds the keys that an older data directory lacks, even after many restarts', async () => {
    const net = virtualNetwork({ plugins: [shardedMap()] })
    let node = await net.createNode({ dataDir: '/data' })
    const fill = (name: string): Promise<unknown> => {
      const map = node.shardedMap('m')
      return net.settle(Promise.all(Array.from({ length: 3000 }, (_, i) => map.set(`${name}-${i}`, net.now))))
    }
    await fill('old')
    const disk = net.disk(node).clone()
    await net.fastForward(HOUR_MS)
    await fill('newer')
    const chunks: Uint8Array[] = []
    await net.settle(node.shardedMap('m').backup((chunk) => chunks.push(chunk)))
    net.cutPower(node)
    node = await net.createNode({ dataDir: '/data', disk })
    for (let restarts = 0; restarts < 10; restarts++) {
      await fill('old')
      net.cutPower(node)
      await net.advance(1000)
      node = await net.restart(node, { dataDir: '/data' })
    }
    expect(await net.settle(node.shardedMap('m').restore(() => chunks))).toMatchObject({ restored: 3000 })
  })

  it('applies the logouts that an older data directory lacks, however often the map has restarted since', async () => {
    const net = virtualNetwork({ plugins: [shardedMap()] })
    let node = await net.createNode({ dataDir: '/data' })
    const sessions = new SessionStore(node.shardedMap('m'))
    await net.settle(Promise.all(KEYS.map((id) => sessions.set(id, SESSION))))
    const disk = net.disk(node).clone()
    await net.settle(Promise.all(KEYS.map((id) => sessions.destroy(id))))
    const chunks: Uint8Array[] = []
    await net.settle(node.shardedMap('m').backup((chunk) => chunks.push(chunk)))
    net.cutPower(node)
    node = await net.createNode({ dataDir: '/data', disk })
    for (let restarts = 0; restarts < 10; restarts++) {
      const map = node.shardedMap('m')
      await net.settle(Promise.all(KEYS.map((key) => map.set(`other-${key}`, restarts))))
      net.cutPower(node)
      node = await net.restart(node, { dataDir: '/data' })
    }
    expect(await net.settle(node.shardedMap('m').restore(() => chunks))).toMatchObject({ deleted: 200 })
  })

  it('undoes no deletion when it is restored again, but adds the keys that were lost meanwhile', async () => {
    const source = await start(1)
    await source.all((key) => source.members[0].map.set(key, key))
    const backup = await backUp(source)
    const target = await start(3, { backups: 0 })
    const { net, members } = target
    await restore(target, backup, { keys: ['key-0'] })
    await restore(target, backup, { dryRun: true })
    expect(await restore(target, backup)).toMatchObject({ restored: 199 })
    await net.settle(members[0].map.clear({ prefix: 'key-1' }))
    await net.fastForward(3 * HOUR_MS)
    await refused(restore(target, backup))
    net.crash(members[2].node)
    await net.advance(60_000)
    expect((await contents(target)).size).toBeLessThan(80)
    await expect(restore(target, backup)).rejects.toThrow('may have been lost or deleted')
    expect([...(await contents(target)).keys()].filter((key) => !key.startsWith('key-1'))).toHaveLength(89)
  })

  it('keeps the time at which a key expires, even if the file is written slowly', async () => {
    const source = await start(3)
    const { net, members, all } = source
    await all((key) => members[0].map.set(key, 1, { ttlMs: HOUR_MS }))
    await net.settle(Promise.all([members[0].map.set('brief', 1, { ttlMs: 200_000 }), members[0].map.set('ever', 1)]))
    const chunks: Uint8Array[] = []
    await net.settle(members[0].map.backup((chunk) => net.sleep(chunks.push(chunk) && 8000)))
    await net.settle(members[0].map.clear())
    await net.advance(200_000)
    expect(await restore(source, Buffer.concat(chunks), { mode: 'overwrite' })).toMatchObject({
      restored: 201,
      skipped: 1,
    })
    const leftMs = HOUR_MS - 200_000 - 8000 * chunks.length
    for (const entry of await all((key) => members[1].map.getEntry(key))) expect(entry?.ttlMs).toBeCloseTo(leftMs, -3.5)
    expect((await net.settle(members[1].map.getEntry('ever')))?.ttlMs).toBe(Infinity)
  })

  it('keeps sessions, counts and cached values what they were', async () => {
    const source = await start(2)
    const target = await start(2)
    const adapters = ({ members: [{ map }] }: MapCluster) => ({
      limits: new RateLimitStore(map, { prefix: 'login' }),
      keyv: new KeyvStore(map),
    })
    const { limits, keyv } = adapters(source)
    const sessions = sessionsOf(source)
    await source.net.settle(
      Promise.all([
        sessions.set('guest', SESSION),
        sessions.set('user', SESSION),
        limits.increment('ip'),
        keyv.set('k', 'v'),
      ]),
    )
    await source.net.settle(sessions.get('user'))
    await source.net.advance(1000)
    await restore(target, await backUp(source))
    const pages = await target.net.settle(Array.fromAsync((target.members[0].map as OpenShardedMap<unknown>).scan({})))
    expect(Object.fromEntries(pages.flat().map(({ key, label, uses }) => [key, `${label.class} ${uses}`]))).toEqual({
      guest: 'session 0',
      user: 'session 1',
      'login|ip': 'count 1',
      '::k': 'own 0',
    })
    expect(await target.net.settle(sessionsOf(target).get('user'))).toMatchObject({ user: 'asha' })
    expect(await target.net.settle(adapters(target).limits.increment('ip'))).toMatchObject({ totalHits: 2 })
  })

  describe.each(['merge', 'overwrite'] as const)('in the mode %s', (mode) => {
    it('revives no session that was logged out or changed, even if the logout is forgotten', async () => {
      const cluster = await start(3, { maxBytes: 200_000 }) // room for about 200 tombstones
      const { net, all } = cluster
      const sessions = sessionsOf(cluster)
      await all((id) => sessions.set(id, SESSION))
      const backup = await backUp(cluster)
      await net.settle(Promise.all(KEYS.slice(1).map((id) => sessions.destroy(id))))
      await net.settle(sessions.set('key-0', { ...SESSION, user: null }))
      for (const round of [1, 2, 3]) await all((id) => sessions.destroy(`${round}-${id}`))
      await refused(restore(cluster, backup, { mode }))
      expect(await loggedIn(cluster)).toEqual(['key-0'])
      expect(await net.settle(sessions.get('key-0'))).toMatchObject({ user: null })
    })

    it('revives no session when it is restored again into a new cluster', async () => {
      const source = await start(1)
      await source.all((id) => sessionsOf(source).set(id, SESSION))
      const backup = await backUp(source)
      const target = await start(1, { maxBytes: 200_000 })
      await target.net.advance(60_000)
      const sessions = sessionsOf(target)
      await restore(target, backup, { mode })
      expect(await loggedIn(target)).toEqual(KEYS)
      await target.net.settle(Promise.all(KEYS.slice(1).map((id) => sessions.destroy(id))))
      for (const round of [1, 2, 3]) await target.all((id) => sessions.destroy(`${round}-${id}`))
      await refused(restore(target, backup, { mode }))
      expect(await loggedIn(target)).toEqual(['key-0'])
    })

    it.for(['older first', 'newer first'])('carries logouts into a new cluster, with the %s', async (order) => {
      const source = await start(1)
      const sessions = sessionsOf(source)
      await source.all((id) => sessions.set(id, SESSION))
      const backups = [await backUp(source)]
      await source.net.settle(sessions.destroy('key-0'))
      backups.push(await backUp(source))
      const target = await start(2)
      sessionsOf(target)
      const [first, second] = (order === 'older first' ? backups : backups.toReversed()) as [Uint8Array, Uint8Array]
      await restore(target, first, { mode })
      await (order === 'older first' ? restore(target, second, { mode }) : refused(restore(target, second, { mode })))
      expect(await loggedIn(target)).toEqual(KEYS.slice(1))
    })
  })

  it('evicts no live session, and says how many keys have not fitted', async () => {
    const source = await start(1)
    await source.all((id) => sessionsOf(source).set(`old-${id}`, SESSION))
    const target = await start(1, { maxBytes: 220_000 })
    await target.all((id) => sessionsOf(target).set(id, SESSION))
    await expect(restore(target, await backUp(source))).rejects.toMatchObject({
      code: 'ERR_STORE_FULL',
      message: expect.stringMatching(/has restored \d+ keys, and left out \d+ keys for which it has no room/),
    })
    await target.net.advance(5000)
    expect(await loggedIn(target)).toEqual(KEYS)
  })

  it('is refused before anything changes if it is truncated or damaged', async () => {
    const source = await start(2)
    await source.net.settle(Promise.all(KEYS.slice(0, 8).map((key) => source.members[0].map.set(key, key))))
    const backup = await backUp(source)
    const target = await start(1)
    for (let i = 15; i < backup.length; i++)
      for (const broken of [backup.subarray(0, i), backup.with(i, (backup[i] as number) ^ 1)])
        await expect(restore(target, broken)).rejects.toMatchObject({ code: 'ERR_CORRUPT' })
    expect((await contents(target)).size).toBe(0)
    expect(await restore(target, backup)).toMatchObject({ restored: 8 })
  })

  it('is refused by a store, by another map and with another codec, and a map refuses that of a store', async () => {
    const net = virtualNetwork({ plugins: [shardedMap(), store()] })
    const node = await net.createNode()
    const map = node.shardedMap('m')
    const replica = await node.store('m')
    await net.settle(Promise.all([map.set('k', 1), replica.ready().then(() => replica.set('k', '1'))]))
    await net.settle(Promise.all([map.backup('/map'), replica.backup('/store')]))
    await expect(net.settle(replica.restore('/map'))).rejects.toThrow('is the backup of a map')
    await expect(net.settle(map.restore('/store'))).rejects.toThrow('is the backup of a store')
    const copy = node.shardedMap('copy')
    await expect(net.settle(copy.restore('/map'))).rejects.toThrow('pass that name as fromMap')
    expect(await net.settle(copy.restore('/map', { fromMap: 'm' }))).toMatchObject({ restored: 1 })
    const text = node.shardedMap('text', { codec: 'text' })
    await expect(net.settle(text.restore('/map', { fromMap: 'm' }))).rejects.toThrow('has the codec "structured"')
    await net.settle(map.clear())
    await expect(net.settle(map.backup('/map'))).rejects.toMatchObject({ code: 'ERR_REFUSED' })
  })

  it('reports its progress, and stops for a signal, a timeout or a closed map', async () => {
    const cluster = await start(3)
    const { net, members, all, codeOf } = cluster
    const [{ map }] = members
    await all((key) => map.set(key, key))
    const progress: BackupProgress[] = []
    const onProgress = (step: BackupProgress): void => void progress.push(step)
    await restore(cluster, await backUp(cluster, { onProgress }), { onProgress })
    expect(Object.values(Object.groupBy(progress, ({ phase }) => phase)).map((steps) => steps.at(-1))).toEqual(
      ['backup', 'verify', 'restore'].map((phase) => ({ phase, records: 200, totalRecords: 200 })),
    )
    const stop = new AbortController()
    await net.settle(map.backup('/m'))
    expect(await codeOf(map.backup('/m', { signal: stop.signal, onProgress: () => stop.abort() }))).toBe('ERR_ABORTED')
    expect(await net.settle(map.restore('/m'))).toMatchObject({ skipped: 200 })
    net.pause(members[2].node)
    expect(await codeOf(map.restore('/m', { timeoutMs: 500 }))).toBe('ERR_TIMEOUT')
    const stuck = map.backup(() => new Promise(() => {}))
    void net.sleep(20_000).then(() => map.close())
    expect(await codeOf(stuck)).toBe('ERR_CLOSED')
  })
})
