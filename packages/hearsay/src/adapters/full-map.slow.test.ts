/** A full map makes room for sessions and cached values, and harms the fewest users in doing so. */
import session from 'express-session'
import { describe, expect, it, vi } from 'vitest'
import { AVAILABLE, KEYS, type MapCluster, type Member, start } from '../../../../test/features/sharded-map/cluster.ts'
import { runScaleDown, smallHeap } from '../../../../test/features/sharded-map/scale-downs.ts'
import { withCookieSent } from '../../../../test/features/sharded-map/sessions.ts'
import { shardOf } from '../features/sharded-map/protocol/shards.ts'
import { ShardCopy } from '../features/sharded-map/protocol/shard-copy.ts'
import type { ShardedMapOptions } from '../plugins.ts'
import { SessionStore } from './express-session/index.ts'
import { KeyvStore } from './keyv/index.ts'

const MAX_BYTES = 1_000_000
/** A time after which users count as idle. */
const IDLE_MS = 50_000
const range = (count: number): number[] => [...Array(count).keys()]
const sessionOf = (bytes = 0) => ({ cookie: { originalMaxAge: 3_600_000 }, returnTo: 'x'.repeat(bytes) })
const statsOf = ({ node }: Member) => (node.stats() as unknown as { rings: [Record<string, number>] }).rings[0]
const isReported = ({ node }: Member): boolean => node.findings().some(({ code }) => code === 'ERR_STORE_FULL')

/** Servers with a session store, which take turns. */
class Site {
  readonly cluster: MapCluster
  stores: SessionStore[]
  #turn = 0
  #ids = 0

  constructor(cluster: MapCluster) {
    this.cluster = cluster
    this.stores = cluster.members.map(({ map }) => new SessionStore(map))
  }

  get next(): SessionStore {
    return this.stores[this.#turn++ % this.stores.length] as SessionStore
  }

  /** Logs users in, and makes their second request. */
  logIn(ids: readonly string[], bytes = 0): Promise<unknown> {
    return this.cluster.net.settle(
      (async () => {
        for (const id of ids) await this.next.set(id, sessionOf(bytes)).then(() => this.next.get(id))
      })(),
    )
  }

  /** Creates small and large sessions, four at a time. */
  async flood(count: number, returnsCookies = false): Promise<void> {
    const create = async (): Promise<void> => {
      const id = `anonymous-${this.#ids++}`
      await this.next.set(id, sessionOf(this.#ids % 3 === 0 ? 0 : 16_000))
      if (returnsCookies) await this.next.get(id)
    }
    for (let i = 0; i < count; i += 4) {
      await this.cluster.net.settle(Promise.all(range(4).map(create)))
      await this.cluster.net.advance(10)
    }
  }

  async missing(ids: readonly string[], store?: SessionStore): Promise<string[]> {
    const sessions = await this.cluster.net.settle(Promise.all(ids.map((id) => (store ?? this.next).get(id))))
    return ids.filter((_, i) => sessions[i] === null)
  }
}

const openSite = async (size: number, options: ShardedMapOptions = {}): Promise<Site> =>
  new Site(await start(size, { ...options, maxBytes: MAX_BYTES }, 1, { latency: 0.5 }))

describe.each([1, 2, 3])('a full map of sessions on %i servers', (size) => {
  // regression: one-client-blocks-all-logins-for-a-day, crawlers-take-a-fastify-site-down, rotating-session-ids-fills-the-map
  it('lets everybody log in, and logs nobody out, while a client never sends a cookie back', async () => {
    const site = await openSite(size)
    await site.logIn(KEYS)
    const users = range(40).map((i) => `user-${i}`)
    for (const user of users) {
      await site.cluster.net.settle(site.next.set(user, sessionOf()))
      await site.flood(24) // before the browser follows the redirect
      expect(await site.missing([user])).toEqual([])
    }
    expect(await site.missing([...KEYS, ...users])).toEqual([])
    for (const member of site.cluster.members) {
      expect(statsOf(member)).toMatchObject({ evictedUsed: 0, evictedUnused: expect.toSatisfy((count) => count > 100) })
      expect(statsOf(member)['bytes']).toBeLessThan(1.05 * MAX_BYTES)
      expect([member.warnings, isReported(member)]).toEqual([[], false])
    }
  })

  it('logs nobody out for such a client, although the users nearly fill the map', async () => {
    const site = await openSite(size)
    await site.logIn(KEYS, size === 3 ? 5500 : 3900)
    expect(Math.max(...site.cluster.members.map((member) => statsOf(member)['bytes'] ?? 0))).toBeGreaterThan(850_000)
    await site.flood(300)
    await site.logIn(['late'])
    expect(await site.missing([...KEYS, 'late'])).toEqual([])
    for (const member of site.cluster.members) expect(statsOf(member)['bytes']).toBeLessThan(1.25 * MAX_BYTES)
  })

  // regression: full-session-map-is-not-reported
  it('logs the idle users out first, and reports that, if the client does send its cookies back', async () => {
    const site = await openSite(size)
    const { net, members } = site.cluster
    const [active, idle] = [KEYS.slice(0, 20), KEYS.slice(20)]
    await site.logIn(KEYS)
    await net.fastForward(IDLE_MS)
    await site.missing(active)
    for (let round = 0; round < 20; round++) {
      await net.settle(site.next.set(`user-${round}`, sessionOf()))
      await site.flood(8, true)
      expect(await site.missing([`user-${round}`])).toEqual([])
      await site.flood(16, true)
      expect(await site.missing(active, site.stores[0])).toEqual([]) // some of these reads reach only a backup
    }
    expect((await site.missing(idle)).length).toBeGreaterThan(0.95 * idle.length) // a holder may have had room
    expect(members.map(({ warnings }) => warnings[0])).toContain('ERR_NEARLY_FULL') // others may evict for that one
    for (const member of members) {
      expect([member.warnings.find((code) => code !== 'ERR_NEARLY_FULL'), isReported(member)]).toEqual([
        'ERR_STORE_FULL',
        true,
      ])
      expect(statsOf(member)['bytes']).toBeLessThan(1.25 * MAX_BYTES)
    }
    await net.fastForward(601_000)
    expect(members.some(isReported)).toBe(false)
  })

  it('undoes no logout, and lets no running request bring an evicted session back', async () => {
    const site = await openSite(size)
    const { net } = site.cluster
    const store = site.next
    await site.logIn(['out', 'evicted'])
    const load = async (id: string) => store.createSession({} as never, (await store.get(id)) as session.SessionData)
    const [out, evicted] = await net.settle(Promise.all([load('out'), load('evicted')]))
    await net.settle(site.next.destroy('out'))
    await net.advance(IDLE_MS) // a skip would end the leases, and copies that move count as just used
    await site.flood(400, true)
    await net.settle(store.set('out', withCookieSent(sessionOf())))
    for (const [id, running] of Object.entries({ out, evicted }))
      await net.settle(store.touch(id, running).then(() => store.set(id, Object.assign(running, { seen: 1 }))))
    expect(await site.missing(['out', 'evicted'])).toEqual(['out', 'evicted'])
  })
})

// regression: scaling-down-a-full-cache-stops-all-writes
it.for([1, 2, 3, 4])('takes a full map from ten members to a few and back, with seed %i', async (seed) => {
  expect((await runScaleDown(seed))[0].failure).toBeUndefined()
})

it('reports a map that does not fit after a scale-down, and recovers when members are added', async () => {
  const { net, members, add } = await start(16, {}, 1, { latency: 0.5, plugins: [smallHeap(1_000_000)] })
  const [{ map }] = members
  const keys = range(300).map(String)
  await net.settle(Promise.all(keys.map((key) => map.set(key, 'x'.repeat(2500)))))
  const leaving = Promise.all(members.slice(2).map(({ node }) => node.leave({ timeoutMs: 60_000 })))
  await net.until(() => members.slice(0, 2).some(isReported))
  await net.advance(5000)
  for (let i = 0; i < 14; i++) await add()
  expect((await net.settle(leaving)).flatMap(({ unconfirmed }) => unconfirmed)).toEqual([])
  expect(await net.settle(Promise.all(keys.map((key) => map.delete(key))))).not.toContain(false)
})

describe('a full map of sessions', () => {
  // regression: one-client-within-the-rate-limit-logs-everyone-out
  it.each([5, KEYS.length])(
    'evicts huge sessions before %i small ones that have been idle for longer',
    async (count) => {
      const site = await openSite(2)
      const users = KEYS.slice(0, count)
      await site.logIn(users)
      for (let i = 0; i < 150; i++) {
        await site.logIn([`huge-${i}`], 32_000)
        await site.cluster.net.advance(1000)
      }
      expect([await site.missing(users), await site.missing(['huge-0', 'huge-149'])]).toEqual([[], ['huge-0']])
    },
  )

  it('logs nobody out for a burst of huge sessions', async () => {
    const site = await openSite(1)
    await site.logIn(KEYS)
    await site.cluster.net.advance(120_000)
    const huge = range(12).map(String)
    await site.logIn(huge, 200_000)
    expect(await site.missing(KEYS)).toEqual([])
    expect((await site.missing(huge)).length).toBeGreaterThan(5)
  })

  it('finds a few huge sessions among more users than one search samples', async () => {
    const site = new Site(await start(1, { maxBytes: 6_000_000 }))
    const users = range(10_000).map((i) => `user-${i}`)
    await site.logIn(users)
    await site.cluster.net.advance(5000)
    await site.logIn(range(20).map(String), 500_000)
    expect((await site.missing(users)).length).toBe(0)
    expect((await site.missing(range(20).map(String))).length).toBeGreaterThan(10)
  })

  // regression: redirect-overtakes-the-session-save
  it('lets no save wait for the write that records the first use', async () => {
    const { net, members } = await start(2, {}, 1, { latency: 10, jitterMs: 0 })
    const [store, other] = members.map(({ map }) => new SessionStore(map)) as [SessionStore, SessionStore]
    for (const id of KEYS.slice(0, 8)) {
      await net.settle(store.set(id, sessionOf()))
      await net.settle(store.get(id))
      void store.set(id, { ...sessionOf(), user: id })
      await net.advance(11) // one hop
      expect(await net.settle(other.get(id))).toMatchObject({ user: id })
    }
  })

  it('counts a session as used if it has replaced one whose cookie had come back', async () => {
    const site = await openSite(1)
    const { net } = site.cluster
    const store = site.next
    session({ store, secret: 'test', resave: false, saveUninitialized: false, genid: () => 'express' })
    await net.settle(store.set('old', sessionOf()))
    const request = { sessionID: 'old', sessionStore: store, headers: {}, session: undefined as unknown as object }
    const loaded = await net.settle(new Promise<unknown>((resolve) => store.get('old', (_, data) => resolve(data))))
    store.createSession(request as never, loaded as session.SessionData)
    await net.settle(new Promise((resolve) => store.regenerate(request as never, resolve)))
    const ofFastify = {
      ...sessionOf(),
      isModified: () => true,
      [Symbol('request')]: { cookies: { id: 'old.signature' } },
    }
    await net.settle(Promise.all([store.set('express', request.session), store.set('fastify', ofFastify)]))
    await net.settle(store.set('first visit', sessionOf()).then(() => store.all()))
    await net.fastForward(IDLE_MS)
    await site.flood(400)
    expect(await site.missing(['express', 'fastify', 'first visit'])).toEqual(['first visit'])
  })

  it('counts no session as used for a cookie whose session has ended', async () => {
    const site = await openSite(1)
    const { net } = site.cluster
    const store = site.next
    const load = (): Promise<unknown> => net.settle(new Promise((resolve) => store.get('old', resolve)))
    session({ store, secret: 'test', resave: false, saveUninitialized: false, genid: () => 'new' })
    await net.settle(store.set('old', sessionOf())).then(load)
    await net.settle(store.destroy('old')).then(load)
    Reflect.get(store, 'generate')({ sessionID: 'old', sessionStore: store, headers: {} })
    await net.settle(store.set('new', sessionOf()))
    await net.fastForward(IDLE_MS)
    await site.flood(400)
    expect(await site.missing(['new'])).toEqual(['new'])
  })

  it('keeps what it has evicted away, and remembers who has come back, through crashes and restarts', async () => {
    const cluster = await start(0, { maxBytes: MAX_BYTES }, 1, { latency: 0.5 })
    const { net, members, add } = cluster
    const options = { dataDir: '/data', join: ['n0', 'n1', 'n2'] }
    for (let i = 0; i < 3; i++) await add(undefined, options)
    await net.settle(Promise.all(members.map(({ map }) => map.ready())))
    const site = new Site(cluster)
    const restart = async (indexes: readonly number[]): Promise<void> => {
      const maps = []
      for (const i of indexes) {
        const node = await net.restart((members[i] as Member).node)
        maps.push((members[i] = { node, map: node.shardedMap('m', { maxBytes: MAX_BYTES }), warnings: [] }).map)
        site.stores[i] = new SessionStore(members[i].map)
      }
      await net.settle(Promise.all(maps.map((map) => map.ready())))
    }
    const visitors = KEYS.map((key) => `visitor ${key}`)
    await net.settle(Promise.all(visitors.map((id) => site.next.set(id, sessionOf()))))
    await site.logIn(KEYS)
    await net.advance(300)
    for (const { node } of members) net.cutPower(node)
    await restart([0, 1, 2])
    net.crash(members[2].node)
    site.stores.pop()
    await net.advance(8000)
    await site.flood(600)
    await restart([2])
    expect([await site.missing(KEYS), await site.missing(visitors)]).toEqual([[], visitors])
    for (const { node } of members) net.cutPower(node)
    await restart([0, 1, 2])
    expect([await site.missing(KEYS), await site.missing(visitors)]).toEqual([[], visitors])
  })

  it.each(['crashes', 'leaves', 'is paused'])('remembers who has come back while a member %s', async (fault) => {
    const site = await openSite(3)
    const { net, members, all } = site.cluster
    const { node } = members[2]
    site.stores.pop()
    await all((key) => site.next.set(key, sessionOf()))
    if (fault === 'is paused') net.pause(node)
    await net.advance(20_000)
    await all((key) => site.next.get(key))
    if (fault === 'crashes') net.crash(node)
    if (fault === 'leaves') await net.settle(node.leave())
    await net.advance(8000)
    if (fault === 'is paused') net.resume(node)
    await net.advance(10_000)
    await site.flood(400)
    expect(await site.missing(KEYS)).toEqual([])
  })

  it('lets no member that was paused through many deploys bring an evicted session or a logout back', async () => {
    const site = await openSite(2, AVAILABLE)
    const { net, members, add } = site.cluster
    const ids: string[] = []
    for (let i = 0; ids.length < 4; i++) if (shardOf(`id-${i}`) === 0) ids.push(`id-${i}`)
    const [evicted, out, idle, busy] = ids as [string, string, string, string]
    await net.settle(site.next.set(evicted, sessionOf()))
    await site.logIn([out])
    net.pause(members[0].node)
    site.stores.shift()
    await net.advance(30_000)
    await net.settle(site.next.destroy(out))
    await site.flood(300)
    const others = range(3000).filter((i) => shardOf(`${i}`) !== 0) // their logouts displace that one
    await net.settle(Promise.all(others.map((i) => site.next.destroy(`${i}`))))
    for (const deploy of range(14)) {
      const { node: old } = members.at(-1) as Member
      const { map } = await add(undefined, { join: [old.address] })
      await net.settle(map.ready().then(() => old.leave()))
      site.stores = [new SessionStore(map)]
      await site.logIn([deploy === 0 ? idle : busy])
    }
    net.resume(members[0].node)
    await net.settle(members[0].node.join([(members.at(-1) as Member).node.address]))
    await net.advance(30_000)
    expect(await site.missing(ids)).toEqual([evicted, out])
  })

  it('logs nobody out on a member that has the map open without a store', async () => {
    const cluster = await start(2, { maxBytes: MAX_BYTES }, 1, { latency: 0.5 })
    const site = new Site({ ...cluster, members: cluster.members.slice(0, 1) as never })
    await site.logIn(KEYS, 3900)
    await site.flood(300)
    expect(await site.missing(KEYS)).toEqual([])
  })

  it('lets no login that is still streaming undo a logout whose tombstone has been evicted', async () => {
    const site = await openSite(2)
    const { net } = site.cluster
    const store = site.next
    session({ store, secret: 'test', resave: false, saveUninitialized: false, genid: ({ url }) => url })
    const stream = (url: string): object => {
      const request = { url, sessionStore: store, headers: {}, res: { headersSent: true }, session: {} }
      Reflect.get(store, 'generate')(request)
      return request.session
    }
    const early = stream('early')
    await net.settle(net.sleep(10).then(() => site.next.destroy('early')))
    for (const i of range(30)) await net.settle(Promise.all(range(100).map((j) => site.next.destroy(`${i} ${j}`))))
    await net.settle(Promise.all([store.set('early', early), store.set('late', stream('late'))]))
    expect(await site.missing(['early', 'late'])).toEqual(['early'])
  })

  it('forgets the oldest logouts first, also if one member has less memory', async () => {
    const cluster = await start(1, { maxBytes: 100_000 })
    const { net, add } = cluster
    await net.settle((await add({ maxBytes: MAX_BYTES })).map.ready())
    const store = new Site(cluster).next
    for (const i of range(1000)) await net.settle(store.destroy(`${i}`))
    const latest = range(20).map((i) => `${980 + i}`)
    for (const id of latest)
      expect(await net.settle(store.set(id, withCookieSent(sessionOf())).then(() => store.get(id)))).toBeNull()
  })

  it('keeps a member with less memory within its limit', async () => {
    const cluster = await start(1, {}, 1, { latency: 0.5 })
    const small = await cluster.add({ maxBytes: MAX_BYTES, weight: 1e-6 })
    await cluster.net.settle(small.map.ready())
    const site = new Site(cluster)
    await site.logIn(KEYS)
    await site.flood(400)
    expect([await site.missing(KEYS), (statsOf(small)['bytes'] ?? 0) < 1.05 * MAX_BYTES]).toEqual([[], true])
  })
})

// regression: full-session-map-is-not-reported
it('reports a plain map that refuses writes', async () => {
  const { members, all } = await start(1, { maxBytes: 20_000 })
  await all((key) => members[0].map.set(key, 1).catch(() => {}))
  expect([members[0].warnings, isReported(members[0])]).toEqual([['ERR_NEARLY_FULL', 'ERR_STORE_FULL'], true])
})

describe('a full cache', () => {
  // regression: full-cache-evicts-fresh-entries
  it.each([1, 3])('keeps the newest entries and the hot ones, on %i members', async (size) => {
    const { net, members } = await start(size, { maxBytes: (size === 1 ? 1 : 2 / 3) * 2000 * 10_800 })
    const cache = new KeyvStore(members[0].map, { evict: true })
    const page = 'x'.repeat(10_000)
    const countKept = async (count: number, prefix: string): Promise<number> =>
      (await net.settle(Promise.all(range(count).map((i) => cache.get(`${prefix}-${i}`))))).filter(Boolean).length
    await net.settle(Promise.all(range(50).map((i) => cache.set(`hot-${i}`, page))))
    let lost = 0
    for (const round of range(50)) {
      await net.settle(Promise.all(range(100).map((i) => cache.set(`page-${round}-${i}`, page))))
      expect(await countKept(50, 'hot')).toBe(50)
      if (round >= 2) lost += 100 - (await countKept(100, `page-${round - 2}`))
      await net.advance(100)
    }
    expect(lost).toBeLessThan(48)
    expect(members.some(isReported)).toBe(false)
  })

  it('keeps a new value that is larger than the share of the unread ones', async () => {
    const { net, members } = await start(1, { maxBytes: 3 * MAX_BYTES })
    const cache = new KeyvStore(members[0].map, { evict: true })
    for (const i of range(6))
      expect(await net.settle(cache.set(`${i}`, 'x'.repeat(MAX_BYTES)).then(() => cache.get(`${i}`)))).toBeTruthy()
  })

  // regression: chosen-cache-keys-stall-a-server
  it('does no more work for a write after a client has crowded one shard', async () => {
    const cluster = await start(0)
    const { net, add } = cluster
    const { node, map } = await add({ maxBytes: MAX_BYTES }, { dataDir: '/data' })
    const cache = new KeyvStore(map, { evict: true })
    const chosen: string[] = []
    for (let i = 0; chosen.length < 4000; i++) if (shardOf(`::${i}`) === 0) chosen.push(`${i}`)
    await net.settle(Promise.all(range(6000).map((i) => cache.set(`page-${i}`, 'nothing found'))))
    await net.settle(Promise.all(chosen.map((key) => cache.set(key, 'nothing found'))))
    const walks = vi.spyOn(ShardCopy.prototype, 'entries', 'get')
    await net.settle(cache.set('/', 'x'.repeat(200_000)))
    expect(walks.mock.calls.length).toBeLessThan(2 * 4096)
    const snapshots = vi.spyOn(ShardCopy.prototype, 'write')
    for (const key of chosen.slice(-100)) await net.settle(cache.set(key, 'new value').then(() => cache.get(key)))
    expect(snapshots.mock.contexts.filter((copy) => (copy as ShardCopy).size > 100).length).toBeLessThan(10)
    vi.restoreAllMocks()
    net.cutPower(node)
    const restarted = new KeyvStore((await net.restart(node)).shardedMap('m', { maxBytes: MAX_BYTES }))
    const values = await net.settle(Promise.all(chosen.slice(-100).map((key) => restarted.get(key))))
    expect(new Set(values)).toEqual(new Set(['new value']))
  })
})
