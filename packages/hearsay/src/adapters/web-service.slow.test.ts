/** No anonymous client, and no single slow server, makes other users' requests fail or wait. */
import session from 'express-session'
import { Keyv } from 'keyv'
import { describe, expect, it } from 'vitest'
import { AVAILABLE, KEYS, type Member, start } from '../../../../test/features/sharded-map/cluster.ts'
import { withCookieSent } from '../../../../test/features/sharded-map/sessions.ts'
import { shardOf } from '../features/sharded-map/protocol/shards.ts'
import { decodeStructured, encodeStructured } from '../plugin-api.ts'
import { shardedMap } from '../plugins.ts'
import { VirtualHost } from '../testing/virtual-host.ts'
import { virtualNetwork } from '../testing/index.ts'
import { RateLimitStore } from './express-rate-limit/index.ts'
import { SessionStore } from './express-session/index.ts'
import { KeyvStore } from './keyv/index.ts'

const HOUR_MS = 3_600_000
const QUORUM = { requireQuorum: true }
const APPROXIMATE = { timeoutMs: 150 }
const CACHE = { evict: true }
const fresh = (more: object = {}) => ({ cookie: new session.Cookie(), user: 'asha', ...more })
const lasting = (maxAge: number) => ({ cookie: { originalMaxAge: maxAge }, user: 'asha' })
const codeOfError = ({ code }: { code: string }): string => code
const statsOf = ({ node }: Member) => (node.stats() as unknown as { rings: [Record<string, number>] }).rings[0]
const total = (members: readonly Member[], field: string): number =>
  members.reduce((sum, member) => sum + (statsOf(member)[field] ?? 0), 0)
const hits = async (store: RateLimitStore, key: string): Promise<number> => (await store.increment(key)).totalHits

/** Does what express-session does for a request, and returns the session's user. */
async function request(store: SessionStore, id: string, how: 'touch' | 'set' = 'touch'): Promise<unknown> {
  const data = await store.get(id)
  if (data === null) return null
  const current = store
    .createSession({ sessionID: id, sessionStore: store } as never, data)
    .touch() as unknown as object
  await store[how](id, current)
  return Reflect.get(data, 'user')
}

async function load(store: SessionStore, id: string): Promise<session.Session> {
  return store.createSession({ sessionID: id } as never, (await store.get(id)) as session.SessionData)
}

/** Returns keys in the shard of `key`. The hash is not secret. */
function neighborsOf(key: string, count: number, prefix = ''): string[] {
  const shard = shardOf(prefix + key)
  const found: string[] = []
  for (let i = 0; found.length < count; i++) if (shardOf(`${prefix}${i}`) === shard) found.push(`${i}`)
  return found
}

describe('the session store', () => {
  // regression: parallel-requests-of-one-session-are-quadratic
  it.each([0, HOUR_MS / 2])(
    'needs at most two operations for each of 100 parallel requests after %i ms',
    async (ms) => {
      const { net, members } = await start(3)
      const stores = members.map(({ map }) => new SessionStore(map))
      await net.settle((stores[0] as SessionStore).set('id', lasting(HOUR_MS)).then(() => stores[0]?.get('id')))
      await net.fastForward(ms + 100)
      const before = total(members, 'requests')
      await net.settle(Promise.all(Array.from({ length: 100 }, (_, i) => request(stores[i % 3] as SessionStore, 'id'))))
      expect(total(members, 'requests') - before).toBeLessThanOrEqual(ms === 0 ? 100 : 200)
    },
  )

  it.each(['touch', 'set'] as const)(
    'never ends a session early, and at most slightly late, with %s()',
    async (how) => {
      const { net, members } = await start(2)
      const store = new SessionStore(members[0].map)
      await net.settle(store.set('id', lasting(100_000)))
      for (const ms of [300, 600, 99_900, 900, 99_900, 1100, 99_900]) {
        await net.advance(ms)
        expect(await net.settle(request(store, 'id', how))).toBe('asha')
      }
      await net.advance(101_100)
      expect(await net.settle(store.get('id'))).toBeNull()
    },
  )

  // regression: expired-cookie-is-accepted-forever
  it('ends a session on time with disableTouch, however often it is used', async () => {
    const { net, members } = await start(1)
    const store = new SessionStore(members[0].map, { disableTouch: true })
    await net.settle(store.set('id', lasting(30_000)))
    const users = []
    for (const ms of [20_000, 9900, 200]) users.push(await net.advance(ms).then(() => net.settle(request(store, 'id'))))
    expect(users).toEqual(['asha', 'asha', null])
  })

  it.each([0.9, 1.1, 1.4, 2.1, 50])('does not let a request that ends after %d hours undo a logout', async (hours) => {
    const { net, members } = await start(1)
    const store = new SessionStore(members[0].map)
    await net.settle(store.set('id', lasting(HOUR_MS)))
    const stream = store.createSession({} as never, (await net.settle(store.get('id'))) as session.SessionData)
    await net.settle(store.destroy('id'))
    await net.fastForward(hours * HOUR_MS)
    expect(await net.settle(store.set('id', Object.assign(stream, { seen: 1 })).then(() => store.get('id')))).toBeNull()
  })

  it('does not let a request during which its session has ended undo clear()', async () => {
    const { net, members } = await start(1)
    const store = new SessionStore(members[0].map)
    const running = await net.settle(store.set('id', lasting(1000)).then(() => load(store, 'id')))
    await net.advance(5000)
    await net.settle(store.clear().then(() => store.set('id', Object.assign(running, { seen: 1 }))))
    expect(await net.settle(store.get('id'))).toBeNull()
  })

  it('keeps the last of two saves, if it restores what was loaded while the first is under way', async () => {
    const { net, members } = await start(2)
    const store = new SessionStore(members[0].map)
    const running = await net.settle(
      store.set('id', { ...lasting(HOUR_MS), busy: false }).then(() => load(store, 'id')),
    )
    await net.settle(store.set('id', running))
    await net.settle(Promise.all([true, false].map((busy) => store.set('id', Object.assign(running, { busy })))))
    expect(await net.settle(store.get('id'))).toMatchObject({ busy: false })
  })

  it('lets a touch shorten a session, but not one that was prolonged after it was loaded', async () => {
    const { net, members } = await start(2)
    const store = new SessionStore(members[0].map)
    const early = await net.settle(store.set('id', lasting(10_000)).then(() => load(store, 'id')))
    await net.advance(1000)
    await net.settle(store.set('id', lasting(HOUR_MS)).then(() => store.touch('id', early)))
    await net.advance(20_000)
    const late = await net.settle(load(store, 'id'))
    late.cookie.maxAge = 1000
    await net.settle(store.touch('id', late))
    await net.advance(1100)
    expect(await net.settle(store.get('id'))).toBeNull()
  })

  it("renews a session for a request of Fastify that changes nothing, and outlasts the session's end", async () => {
    const { net, members } = await start(2)
    const store = new SessionStore(members[0].map)
    await net.settle(store.set('id', lasting(60_000)))
    await net.advance(65_000)
    const restored = {
      ...lasting(60_000),
      isModified: () => false,
      [Symbol('request')]: { cookies: { sessionId: 'id.signature' } },
    }
    expect(await net.settle(store.set('id', restored).then(() => store.get('id')))).toMatchObject({ user: 'asha' })
  })

  // regression: rotating-session-ids-fills-the-map
  it('has room after any number of logouts, and remembers the latest', async () => {
    const { net, members } = await start(3, { maxBytes: 131_072 })
    const store = new SessionStore(members[0].map)
    const rotate = async (): Promise<void> => {
      for (let i = 0; i < 2000; i++) await store.set(`id-${i}`, fresh()).then(() => store.destroy(`id-${i}`))
      for (let i = 1990; i < 2000; i++) await store.set(`id-${i}`, withCookieSent(fresh()))
    }
    await net.settle(rotate())
    expect([await net.settle(members[0].map.size()), total(members, 'bytes')]).toEqual([0, 0])
    for (const { map } of members) expect(Reflect.get(map, 'holder').shards.local.tombstones).toBeLessThan(200)
  })

  // regression: anonymous-sessions-crash-the-server
  it('fits in the heap by default, and lets the sessions that exist grow when it is full', async () => {
    const net = virtualNetwork({ plugins: [shardedMap()] })
    const node = await net.createNode()
    const map = node.shardedMap('sessions')
    const { host } = Reflect.get(map, 'holder').context
    expect(host).toBeInstanceOf(VirtualHost)
    host.maxHeapBytes = 6_000_000
    node.shardedMap('limits')
    const store = new SessionStore(map)
    await net.settle(store.set('id', fresh()).then(() => store.get('id')))
    const save = (_: unknown, i: number): Promise<unknown> => store.set(`${i}`, fresh({ returnTo: 'x'.repeat(1900) }))
    await net.settle(Promise.all(Array.from({ length: 2000 }, save)))
    expect(statsOf({ node, map, warnings: [] })['bytes']).toBeCloseTo(2e6, -4)
    await net.settle(store.set('id', fresh({ cart: 'x'.repeat(10_000) })))
    expect(await net.settle(store.get('id'))).toHaveProperty('cart')
  })

  it('keeps no request waiting for a renewal, and renews a session of a month a few times a day', async () => {
    const { net, members, all } = await start(3, {}, 1, { latency: 10 })
    const stores = members.map(({ map }) => new SessionStore(map))
    const store = stores[0] as SessionStore
    await all((key) => store.set(key, lasting(720 * HOUR_MS)).then(() => store.get(key)))
    await net.advance(1000)
    const versions = (): Promise<unknown[]> => all(async (key) => (await members[1].map.getEntry(key))?.version)
    for (const [hours, isRenewed] of [
      [3, false],
      [1, true],
      [24, true],
    ] as const) {
      const before = await versions()
      await net.fastForward(hours * HOUR_MS)
      const sessions = await all((key) => load(store, key))
      const startedAt = net.now
      await all((key) => store.touch(key, sessions[KEYS.indexOf(key)] as object))
      expect(net.now - startedAt).toBeLessThan(1)
      await all((key) => store.get(key))
      expect(net.now - startedAt).toBeLessThan(25)
      await net.advance(1100)
      expect(new Set((await versions()).map((version, i) => version !== before[i]))).toEqual(new Set([isRenewed]))
    }
  })

  it.each([0.4, 0.7, 0.99, 1.5, 50])(
    'ends no session early if a server crashes after a request at %d%%',
    async (share) => {
      const { net, members, all } = await start(3)
      const [crashing, other] = members.map(({ map }) => new SessionStore(map)) as [SessionStore, SessionStore]
      await all((key) => other.set(key, lasting(HOUR_MS)))
      await net.fastForward((share / 100) * HOUR_MS)
      const requestedAt = net.now
      await all((key) => request(crashing, key))
      await net.advance(20)
      net.crash(members[0].node)
      await net.advance(20_000)
      await net.fastForward(requestedAt + HOUR_MS - net.now - 50)
      expect(await all((key) => other.get(key))).not.toContain(null)
    },
  )

  it('lets no renewal from a batch undo a save that has shortened the session', async () => {
    const { net, members } = await start(2)
    const [a, b] = members.map(({ map }) => new SessionStore(map)) as [SessionStore, SessionStore]
    await net.settle(a.set('id', lasting(HOUR_MS)))
    await net.fastForward(0.007 * HOUR_MS)
    await net.settle(request(a, 'id').then(() => b.set('id', lasting(5000))))
    await net.advance(6000)
    expect(await net.settle(a.get('id'))).toBeNull()
  })

  it('takes ids of any length', async () => {
    const { net, members } = await start(2)
    const store = new SessionStore(members[0].map)
    const id = 'x'.repeat(2000)
    await net.settle(store.set(id, { user: 'asha' }))
    expect(await net.settle(Promise.all([store.get(id), store.get(`${id}y`), store.all()]))).toEqual([
      { user: 'asha' },
      null,
      [{ id, user: 'asha' }],
    ])
    expect(await net.settle(store.clear().then(() => store.get(id)))).toBeNull()
  })
})

describe('a slow server', () => {
  // regression: one-busy-server-stalls-all-others
  it.each([2, 3, 5])('delays no read of the other servers, among %i', async (size) => {
    const { net, members, add, all } = await start(size, {}, 1, { latency: 0.5 })
    const writer = await add({ weight: 0 })
    const [slow, { map }] = members
    await all((key) => writer.map.set(key, 1))
    await net.advance(200)
    net.block(slow.node, 3000)
    const startedAt = net.now
    for (const key of KEYS) void writer.map.set(key, 1)
    expect(new Set(await all((key) => map.get(key)))).toEqual(new Set([1]))
    expect(net.now - startedAt).toBeLessThan(250)
  })

  // regression: reads-wait-for-a-slow-server-while-another-joins
  it.each([1, 0])('delays no read while a member with weight %i joins', async (weight) => {
    const { net, members, add, all } = await start(3, {}, 1, { latency: 0.5 })
    const [slow, { map }] = members
    await all((key) => map.set(key, 1))
    await net.advance(200)
    net.block(slow.node, 3000)
    await add({ weight })
    for (let round = 0; round < 4; round++) {
      await net.advance(400)
      const startedAt = net.now
      expect(new Set(await all((key) => map.get(key)))).toEqual(new Set([1]))
      expect(net.now - startedAt).toBeLessThan(250)
    }
  })

  it('delays no read of a session while changes of other sessions are waiting for it', async () => {
    const { net, members, all } = await start(3, {}, 1, { latency: 0.5 })
    const store = new SessionStore(members[1].map)
    await all((key) => store.set(key, lasting(HOUR_MS)))
    await net.fastForward(HOUR_MS / 2)
    await net.advance(2000) // the skip has ended the leases
    net.block(members[0].node, 3000)
    for (const key of KEYS) void store.set(`other ${key}`, lasting(HOUR_MS))
    for (let round = 0; round < 3; round++) {
      const startedAt = net.now
      expect(new Set(await all((key) => request(store, key)))).toEqual(new Set(['asha']))
      expect(net.now - startedAt).toBeLessThan(250)
    }
  })

  it('ends no session that is used just before its end, and delays no save that only renews it', async () => {
    const { net, members, all } = await start(3)
    const store = new SessionStore(members[1].map)
    const cookie = { originalMaxAge: 60_000, expires: new Date(Date.now() + 50_000) }
    await all((key) => store.set(key, { cookie }).then(async () => store.set(key, await load(store, key))))
    await net.advance(58_500)
    net.block(members[0].node, 3000)
    const startedAt = net.now
    await all(async (key) => {
      const running = (await load(store, key)).touch()
      running.cookie.originalMaxAge = 59_999 // the clock has ticked within `touch()`
      await store.set(key, running)
    })
    expect(net.now - startedAt).toBeLessThan(250)
    await net.advance(10_000)
    expect(await all((key) => store.get(key))).not.toContain(null)
  })

  it('keeps a session that was renewed in time, although another server sees only its old end', async () => {
    const { net, members, all } = await start(3)
    const [a, b] = members.slice(1).map(({ map }) => new SessionStore(map)) as [SessionStore, SessionStore]
    await all((key) => a.set(key, lasting(60_000)))
    await net.advance(59_000)
    net.cutPower(members[0].node)
    await all((key) => request(a, key))
    await net.advance(2000)
    expect(await all((key) => b.get(key))).not.toContain(null)
    await net.advance(15_000)
    expect(await all((key) => b.get(key))).not.toContain(null)
  })

  it.each(['blocks', 'crashes'])(
    'makes no client that stays below an approximate limit exceed it, if it %s',
    async (fault) => {
      const { net, members } = await start(3)
      const stores = members.slice(1).map(({ map }) => new RateLimitStore(map, APPROXIMATE))
      for (const store of stores) store.init({ windowMs: 1000 })
      const counts: Promise<number>[] = []
      net.setInterval(
        () =>
          void counts.push(
            ...KEYS.slice(0, 15).map((key, i) => hits(stores[(counts.length / 15 + i) % 2] as RateLimitStore, key)),
          ),
        100,
      )
      await net.advance(1450)
      if (fault === 'blocks') net.block(members[0].node, 3000)
      else net.crash(members[0].node)
      await net.advance(8000)
      expect(Math.max(...(await net.settle(Promise.all(counts))))).toBeLessThanOrEqual(11)
    },
  )

  it('leaves an approximate limit in force, and gets the counts later', async () => {
    const { net, members, all } = await start(3, {}, 1, { latency: 0.5 })
    const [slow, store] = members.map(({ map }) => new RateLimitStore(map, APPROXIMATE)) as [
      RateLimitStore,
      RateLimitStore,
    ]
    await all((key) => hits(store, key))
    net.block(members[0].node, 3000)
    const startedAt = net.now
    for (let count = 2; count <= 20; count++)
      expect(new Set(await all((key) => hits(store, key)))).toEqual(new Set([count]))
    await all((key) => store.decrement(key))
    expect(net.now - startedAt).toBeLessThan(250)
    await net.advance(4000)
    expect(new Set(await all((key) => hits(slow, key)))).toEqual(new Set([20]))
    expect(members[1].warnings).toContain('ERR_TIMEOUT')
  })

  it('gets a reset after the earlier counts, and no counts of a window that has ended', async () => {
    const { net, members, all } = await start(2)
    const [, { map }] = members
    const [long, short] = ['long', 'short'].map((prefix) => new RateLimitStore(map, { prefix, ...APPROXIMATE })) as [
      RateLimitStore,
      RateLimitStore,
    ]
    short.init({ windowMs: 500 })
    await all((key) => hits(long, key))
    net.block(members[0].node, 1000) // a reset waits for a second
    for (let i = 0; i < 5; i++) await all((key) => Promise.all([hits(long, key), hits(short, key)]))
    await all((key) => long.resetKey(key).then(() => hits(long, key)))
    expect(new Set(await all((key) => hits(long, key)))).toEqual(new Set([2]))
    expect(Math.max(...(await all((key) => hits(short, key))))).toBeLessThanOrEqual(2)
  })

  it('fails a change after the timeout of its store', async () => {
    const { net, members, codeOf } = await start(2)
    const sessions = new SessionStore(members[1].map, { timeoutMs: 500 })
    net.block(members[0].node, 3000)
    const startedAt = net.now
    expect([await codeOf(sessions.set('id', fresh())), Math.round(net.now - startedAt)]).toEqual(['ERR_TIMEOUT', 500])
    expect(await codeOf(sessions.all())).toBe('ERR_TIMEOUT')
  })
})

// regression: fail-open-limiter-holds-requests-for-30-s
describe.each(['is in a minority', 'cannot join'])('a node that %s', (problem) => {
  it.each([
    ['limiter', (map: Member['map']) => new RateLimitStore(map).increment('k')],
    ['session store', (map: Member['map']) => new SessionStore(map).get('k')],
    ['list of sessions', (map: Member['map']) => new SessionStore(map).all()],
    ['Keyv store', (map: Member['map']) => new KeyvStore(map).set('k', 1)],
  ])('fails its %s at once', async (_, use) => {
    const { net, members, add, codeOf } = await start(3, problem === 'cannot join' ? {} : QUORUM)
    const { node, map } = problem === 'cannot join' ? await add({}, { join: '10.9.9.9' }) : members[2]
    net.partition([node], [members[0].node, members[1].node])
    await net.advance(60_000)
    const startedAt = net.now
    expect([await codeOf(use(map)), net.now - startedAt < 10]).toEqual(['ERR_EMPTY_RING', true])
  })
})

describe('a rate limiter', () => {
  // regression: one-flooding-client-defeats-the-limiter
  it.each([0, 1, 2].flatMap((blocked) => [{}, APPROXIMATE].map((options) => [blocked, options] as const)))(
    'lets 100 requests of a flood pass, while server %i is blocked for a time, with %o',
    async (blocked, options) => {
      const { net, members } = await start(4, {}, 1, { latency: 0.5 })
      const store = new RateLimitStore(members[3].map, options)
      const counts: Promise<number>[] = []
      const stop = net.setInterval(() => void counts.push(...KEYS.slice(0, 9).map(() => hits(store, 'flood'))), 1)
      await net.advance(10)
      net.block((members[blocked] as Member).node, 1500)
      await net.advance(2000)
      stop()
      expect((await net.settle(Promise.all(counts))).filter((count) => count <= 100)).toHaveLength(100)
      await net.advance(100)
      expect(await net.settle(hits(store, 'flood'))).toBe(counts.length + 1)
    },
  )

  it('waits for one round trip, and not for the backup', async () => {
    const { net, members, all } = await start(3, {}, 1, { latency: 10 })
    const store = new RateLimitStore(members[0].map)
    await all((key) => hits(store, key))
    const startedAt = net.now
    await all((key) => hits(store, key))
    expect(net.now - startedAt).toBeLessThan(30)
  })

  it("keeps a client's count in a full map, while a flood of other clients passes", async () => {
    const { net, members, all } = await start(3, { maxBytes: 20_000 })
    const store = new RateLimitStore(members[0].map)
    const flood = async (from: number, to: number): Promise<void> => {
      for (let round = from; round < to; round++) {
        await all((key) => hits(store, `${round}-${key}`))
        await net.advance(100) // counts make room once the backups have them
      }
    }
    await flood(0, 5)
    for (let i = 0; i < 5; i++) await net.settle(hits(store, 'admin'))
    expect(members.flatMap(({ warnings }) => warnings)).toContain('ERR_STORE_FULL')
    await flood(5, 40)
    expect(await net.settle(hits(store, 'admin'))).toBe(6)
  })

  it("keeps a login's count in a full map through a flood on another limiter and a deploy, until resetAll()", async () => {
    const { net, members, all, add } = await start(1, { maxBytes: 200_000 })
    const general = new RateLimitStore(members[0].map)
    const logins = ({ map }: Member): RateLimitStore => new RateLimitStore(map, { prefix: 'login' })
    const flood = async (from: number, to: number): Promise<void> => {
      for (let i = 4 * from; i < 4 * to; i++) await all((key) => hits(general, `${i >> 2}-${key}`))
    }
    await flood(0, 2)
    await net.settle(hits(logins(members[0]), 'admin'))
    await flood(2, 12)
    expect(statsOf(members[0])['bytes']).toBeLessThan(210_000)
    const next = await add()
    await net.settle(next.map.ready().then(() => members[0].node.leave()))
    expect(await net.settle(hits(logins(next), 'admin'))).toBe(2)
    await net.settle(logins(next).resetAll())
    expect(await net.settle(hits(logins(next), 'admin'))).toBe(1)
  })

  // regression: chosen-keys-switch-off-a-rate-limit
  it.each(['shard', 'map'])('keeps one count for all servers when a client has filled the %s', async (what) => {
    const { net, members, all } = await start(3, what === 'map' ? { maxBytes: 20_000 } : {})
    const stores = members.map(({ map }) => new RateLimitStore(map))
    const [{ map }] = members
    const fill = async (): Promise<void> => {
      let bytes = 1_000_000
      for (const key of neighborsOf('admin', 20))
        while (bytes >= 1 && !(await map.set(key, new Uint8Array(bytes)).catch(() => false)))
          bytes = Math.floor(bytes / 2)
    }
    await (what === 'map' ? all((key) => hits(stores[0] as RateLimitStore, key)) : net.settle(fill()))
    await net.advance(200)
    for (let i = 1; i <= 9; i++) expect(await net.settle(hits(stores[i % 3] as RateLimitStore, 'admin'))).toBe(i)
    if (what === 'map') expect(members.flatMap(({ warnings }) => warnings)).toContain('ERR_STORE_FULL')
    else await expect(net.settle(map.set(neighborsOf('admin', 21)[20] as string, 1))).rejects.toThrow('7 MiB')
  })

  it('shares a map with other limiters, whose counts no key reaches', async () => {
    const { net, members } = await start(2)
    const [plain, login] = ['', 'login'].map((prefix) => new RateLimitStore(members[0].map, { prefix })) as [
      RateLimitStore,
      RateLimitStore,
    ]
    const steps = async (): Promise<void> => {
      expect([await hits(login, 'a'), await hits(plain, 'a'), await hits(plain, 'login|a')]).toEqual([1, 1, 1])
      await plain.resetAll()
      expect([await hits(login, 'a'), await hits(plain, 'a'), await hits(plain, 'login|a')]).toEqual([2, 1, 1])
    }
    await net.settle(steps())
  })
})

describe('the Keyv store', () => {
  // regression: keyv-forgets-a-long-key
  it('takes keys and namespaces of any length', async () => {
    const { net, members } = await start(2)
    const keyv = new Keyv(new KeyvStore(members[0].map), { namespace: 'n'.repeat(2000) })
    const token = 't'.repeat(1200)
    const steps = async (): Promise<unknown[]> => {
      const entries = []
      await keyv.set(token, true)
      for await (const entry of keyv.iterator?.(undefined) ?? []) entries.push(entry)
      return [await keyv.get(token), await keyv.get(`${token}x`), entries, await keyv.delete(token)]
    }
    expect(await net.settle(steps())).toEqual([true, undefined, [[token, true]], true])
  })

  // regression: refused-cache-update-serves-old-value
  it('drops the old value of a cache, and warns, if the new one is too large', async () => {
    const { net, members } = await start(2)
    const [writer, reader] = members.map(({ map }) => new Keyv(new KeyvStore(map, CACHE))) as [Keyv, Keyv]
    await net.settle(writer.set('prices', 1).then(() => writer.set('prices', 'x'.repeat(1_100_000))))
    expect([await net.settle(reader.get('prices')), members[0].warnings]).toEqual([undefined, ['ERR_TOO_LARGE']])
  })

  it.each([1, 3])('makes room by evicting what is not read, on %i members', async (size) => {
    const { net, members } = await start(size, { maxBytes: 200_000 })
    const caches = members.map(({ map }) => new Keyv(new KeyvStore(map, CACHE), { throwOnErrors: true }))
    const steps = async (): Promise<void> => {
      await caches[0]?.set('hot', 1)
      for (let i = 0; i < 1000; i++) {
        const cache = caches[i % size] as Keyv
        await cache.set(`page-${i}`, 'x'.repeat(2000))
        expect([await cache.has(`page-${i}`), await cache.get('hot')]).toEqual([true, 1])
      }
    }
    await net.settle(steps())
    for (const member of members) expect(statsOf(member)['bytes']).toBeCloseTo(170_000, -5)
  })

  it('makes room in a shard that a client has filled', async () => {
    const { net, members } = await start(2)
    const store = new KeyvStore(members[0].map, CACHE)
    for (const key of [...neighborsOf('victim', 8, '::'), 'victim'])
      await net.settle(store.set(key, 'x'.repeat(1_000_000)))
    expect(await net.settle(store.get('victim'))).toHaveLength(1_000_000)
  })

  it('keeps its keys, and refuses new ones, without evict', async () => {
    const { net, members, all } = await start(2, { maxBytes: 20_000 })
    const store = new KeyvStore(members[0].map, { evict: false })
    await net.settle(store.set('revoked', 1))
    expect(await all((key) => store.set(key, 1).catch(codeOfError))).toContain('ERR_STORE_FULL')
    expect(await net.settle(store.get('revoked'))).toBe(1)
  })

  it('keeps namespaces with different lone surrogates apart', async () => {
    const { net, members } = await start(1)
    const keyvs = ['a\ud800', 'a\ud801'].map(
      (namespace) => new Keyv({ store: new KeyvStore(members[0].map), namespace }),
    )
    await net.settle(Promise.all(keyvs.map((keyv, i) => keyv.set('k', i))))
    await net.settle((keyvs[0] as Keyv).clear())
    expect(await net.settle(Promise.all(keyvs.map((keyv) => keyv.get('k'))))).toEqual([undefined, 1])
  })

  // regression: shared-keyv-store-clears-other-namespace
  it('refuses to clear an adapter that two namespaces share', async () => {
    const { net, members } = await start(1)
    const store = new KeyvStore(members[0].map)
    const errors: unknown[] = []
    const books = new Keyv({ store, namespace: 'books' }).on('error', (error) => errors.push(error))
    await net.settle(books.set('1', 'book'))
    const authors = new Keyv({ store, namespace: 'authors' })
    await net.settle(authors.set('1', 'author').then(() => books.clear()))
    expect(await net.settle(Promise.all([books.get('1'), authors.get('1')]))).toEqual(['book', 'author'])
    expect([errors, members[0].warnings]).toMatchObject([[{ code: 'ERR_BAD_OPTION' }], ['ERR_BAD_OPTION']])
  })
})

// regression: one-value-freezes-a-maps-owner
describe('the structured codec', () => {
  const bigints = Array.from({ length: 2000 }, (_, i) => BigInt(i + 1) << 64n)
  /** V8 puts these integers in one bucket. */
  const integers: number[] = []
  for (let i = 0; integers.length < 500; i++) {
    const first = Math.imul(i, 0x7fff) - 1
    const second = Math.imul(first ^ (first >>> 12), 5)
    const third = Math.imul(second ^ (second >>> 4), 2057)
    if (((third ^ (third >>> 16)) & 255) === 0) integers.push(i)
  }

  it.each([
    ['a Set of bigints', new Set(), bigints],
    ['a Map of bigints', new Map(), bigints.flatMap((key) => [key, 0])],
    ['a Set of integers', new Set(), integers],
  ])('refuses %s with the same hash', (_, empty, items) => {
    const bytes = encodeStructured(items)
    bytes[0] = encodeStructured(empty)[0] as number
    expect(() => decodeStructured(bytes)).toThrow('same hash')
  })

  it('refuses to encode what it would not decode, and takes other large sets', () => {
    expect(() => encodeStructured(new Set(bigints))).toThrow('same hash')
    const numbers = new Set(Array.from({ length: 30_000 }, (_, i) => [i * 1024, i / 7, BigInt(i) << 32n][i % 3]))
    expect((decodeStructured(encodeStructured(numbers)) as Set<unknown>).size).toBe(numbers.size)
  })
})

describe('a session that is used shortly before its end', () => {
  const short = (): object => ({ cookie: { originalMaxAge: 60_000 } })

  it('lasts, although the other side of a partition has seen it end', async () => {
    const { net, members } = await start(2, AVAILABLE)
    const [here, there] = [new SessionStore(members[0].map), new SessionStore(members[1].map)]
    await net.settle(here.set('id', short()))
    const heal = net.partition([members[0].node], [members[1].node])
    await net.settle(net.sleep(50_000).then(() => here.set('id', short())))
    expect(await net.settle(net.sleep(15_000).then(() => there.get('id')))).toBeNull()
    heal()
    expect(await net.settle(net.sleep(15_000).then(() => here.get('id')))).not.toBeNull()
  })

  it('lasts, although a disk was failing at that time', async () => {
    const { net, add } = await start(0)
    const { node, map } = await add({}, { dataDir: '/data' })
    const store = new SessionStore(map)
    await net.settle(store.set('id', short()).then(() => net.sleep(40_000)))
    const repair = net.disk(node).fail()
    store.set('other', short(), () => {})
    await net.settle(net.sleep(1000).then(() => store.touch('id', short())))
    await net.advance(4000)
    repair()
    expect(await net.settle(net.sleep(50_000).then(() => store.get('id')))).not.toBeNull()
  })
})
