/** What a map does as it fills up, with the default settings. */
import { createCache } from 'cache-manager'
import { Keyv } from 'keyv'
import { describe, expect, it } from 'vitest'
import { hearsayStorage } from '../../../packages/hearsay/src/adapters/better-auth/index.ts'
import { SessionStore } from '../../../packages/hearsay/src/adapters/express-session/index.ts'
import { KeyvStore } from '../../../packages/hearsay/src/adapters/keyv/index.ts'
import type { RingStats } from '../../../packages/hearsay/src/plugins.ts'
import { type MapCluster, type Member, start } from '../sharded-map/cluster.ts'
import { smallHeap } from '../sharded-map/scale-downs.ts'

const HEAP_BYTES = 3_000_000
const COOKIE = { originalMaxAge: null, expires: null, httpOnly: true, path: '/' }
const range = (count: number, prefix: string): string[] => Array.from({ length: count }, (_, i) => prefix + i)
const startSmall = (size: number): Promise<MapCluster> =>
  start(size, {}, 1, { latency: 0.5, plugins: [smallHeap(HEAP_BYTES)] })

function statsOf({ node }: Member): RingStats {
  return (node.stats() as unknown as { rings: [RingStats] }).rings[0]
}

// regression: guests-with-empty-sessions-log-users-out
describe.for([1, 3])('guests with empty sessions on %i members', (size) => {
  it.for([{}, { passport: {}, flash: { info: [] } }])('log nobody out, with %j', async (empty) => {
    const { net, members } = await startSmall(size)
    const store = new SessionStore(members[0].map)
    const visit = (id: string, data: object): Promise<unknown> =>
      store.set(id, { cookie: COOKIE, ...data }).then(() => store.get(id))
    const users = range(50, 'user')
    await net.settle(Promise.all(users.map((id) => visit(id, { passport: { user: id } }))))
    await net.settle(store.set('unread', { cookie: COOKIE, user: 'asha' }))
    for (const round of range(50, 'guest'))
      await net.settle(Promise.all(range(100, `${round}-`).map((id) => visit(id, empty))))
    expect(members.some((member) => statsOf(member).evictedUnused > 0)).toBe(true)
    expect(await net.settle(Promise.all([...users, 'unread'].map((id) => store.get(id))))).not.toContain(null)
    expect(members.flatMap(({ warnings }) => warnings)).toEqual([])
  })
})

// regression: better-auth-refuses-all-sign-ins-without-notice
it.for([1, 2])(
  'warns on %i members well before it refuses a sign-in, which is at a third of the heap',
  async (size) => {
    const { net, members, codeOf } = await startSmall(size)
    const [member] = members
    const storage = hearsayStorage(member.map)
    let sessions = 0
    let warnedAt = Infinity
    for (let code: unknown; code !== 'ERR_STORE_FULL'; sessions++) {
      const token = `token-${sessions}`
      code = await codeOf(storage.set(token, JSON.stringify({ session: { token }, user: 'x'.repeat(1000) }), 604_800))
      if (warnedAt < Infinity || !member.warnings.includes('ERR_NEARLY_FULL')) continue
      warnedAt = sessions
      expect(member.node.findings().map((finding) => finding.code)).toContain('ERR_NEARLY_FULL')
    }
    expect(warnedAt / sessions).toBeCloseTo(0.8, 1)
    expect(statsOf(member)).toMatchObject({ budgetBytes: 1_000_000, budgetUsedBytes: expect.closeTo(1_000_000, -4) })
    await net.settle(storage.clear())
    await net.advance(660_000)
    expect(member.node.findings().filter(({ code }) => code.endsWith('_FULL'))).toEqual([])
  },
)

it('warns if only several maps together are nearly full', async () => {
  const { net, members } = await startSmall(1)
  const [{ node, map, warnings }] = members
  for (const one of [map, node.shardedMap('other')]) {
    expect(warnings).toEqual([])
    await net.settle(one.set('key', 'x'.repeat(420_000)))
  }
  expect(warnings).toEqual(['ERR_NEARLY_FULL'])
})

// regression: refused-cache-update-serves-old-value
describe('a refused update of cache-manager', () => {
  type Obstacle = (cluster: MapCluster, cache: ReturnType<typeof createCache>) => unknown
  const fillMap: Obstacle = async (_, cache) => {
    for (const key of range(120, 'page-')) await cache.set(key, 'x'.repeat(10_000))
  }
  const fillDisks: Obstacle = async ({ net, members }, cache) => {
    for (const { node } of members) net.disk(node).fill()
    void cache.set('probe', 'x'.repeat(100_000))
    await net.sleep(10_000)
  }

  it.for<[string, number, Obstacle]>([
    ['a value of over 1 MiB', 1_100_000, () => {}],
    ['a full map', 20_000, fillMap],
    ['full disks', 10, fillDisks],
  ])('leaves no old value after %s', async ([, bytes, obstacle]) => {
    const cluster = await start(0)
    const { net, members, add } = cluster
    for (let i = 0; i < 2; i++) await add({ maxBytes: 1 << 20 }, { dataDir: '/data' })
    await net.settle(Promise.all(members.map(({ map }) => map.ready())))
    await net.advance(20_000)
    const caches = members.map(({ map }) => createCache({ stores: [new Keyv(new KeyvStore(map))], ttl: 3_600_000 }))
    const [writer] = caches as [ReturnType<typeof createCache>]
    await net.settle(writer.set('prices', { version: 1 }))
    await net.settle(Promise.resolve(obstacle(cluster, writer)))
    expect(await net.settle(writer.get('prices'))).toEqual({ version: 1 })
    await net.settle(writer.set('prices', { version: 2, rows: 'x'.repeat(bytes) }))
    expect(await net.settle(Promise.all(caches.map((cache) => cache.get('prices'))))).toEqual([undefined, undefined])
  })

  it('does not delete the write that follows it', async () => {
    const { net, members } = await start(2, { maxBytes: 10_000 })
    const keyv = new Keyv(new KeyvStore(members[0].map), { ttl: 3_600_000 })
    const results = Promise.all([keyv.set('prices', 'x'.repeat(20_000)), keyv.set('prices', 'small')])
    expect(await net.settle(results)).toEqual([false, true])
    expect(await net.settle(keyv.get('prices'))).toBe('small')
  })
})

describe('a login from an empty session that is evicted meanwhile', () => {
  const ANONYMOUS = { cookie: COOKIE, __fastifySessionMetadata: { generation: 'id' } }
  type Login = (store: SessionStore, loaded: object) => Promise<void>
  const logins: [string, Login][] = [
    ['the loaded object', (store, loaded) => store.set('id', Object.assign(loaded, { user: 'asha' }))],
    [
      "Fastify's copy",
      (store) =>
        store.compareAndSet('id', 'id', {
          cookie: COOKIE,
          user: 'asha',
          __fastifySessionMetadata: { generation: 'next' },
        }),
    ],
  ]

  describe.for([false, true])('with a logout in between: %s', (isLoggedOut) => {
    it.for(logins)('saves %s unless it was logged out', async ([, logIn]) => {
      const { net, members } = await startSmall(1)
      const [{ map }] = members
      const store = new SessionStore(map)
      await net.settle(store.set('id', ANONYMOUS))
      const flooded = Promise.withResolvers<void>()
      const request = new Promise((resolve) =>
        store.get('id', (_, loaded) =>
          resolve(flooded.promise.then(() => logIn(store, loaded as object)).catch(String)),
        ),
      )
      for (const round of range(50, 'guest'))
        await net.settle(Promise.all(range(100, `${round}-`).map((id) => store.set(id, { cookie: COOKIE }))))
      expect(await net.settle(map.get('id'))).toBeUndefined()
      if (isLoggedOut) await net.settle(store.destroy('id'))
      flooded.resolve()
      await net.settle(request)
      expect(await net.settle(store.get('id'))).toEqual(isLoggedOut ? null : expect.objectContaining({ user: 'asha' }))
    })
  })
})
