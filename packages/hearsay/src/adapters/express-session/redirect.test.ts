/** A response can leave before its session is saved. The next request must see the save all the same, as with Redis. */
import { describe, expect, it } from 'vitest'
import { KEYS, start } from '../../../../../test/features/sharded-map/cluster.ts'
import { KeyvStore } from '../keyv/index.ts'
import { SessionStore } from './index.ts'

const sessionOf = (note: string) => ({ cookie: { originalMaxAge: 3_600_000 }, note })
const IDS = KEYS.slice(0, 24)
const CHANGES = {
  'a save': { run: (store: SessionStore, id: string) => store.set(id, sessionOf('new')), note: 'new' },
  'a logout': { run: (store: SessionStore, id: string) => store.destroy(id), note: undefined },
  'a save that waits behind another': {
    run: (store: SessionStore, id: string) =>
      Promise.all([store.set(id, sessionOf('older')), store.set(id, sessionOf('new'))]),
    note: 'new',
  },
}

async function startWorkers() {
  const { net, members } = await start(3, {}, 1, { latency: 0.5 })
  const stores = members.map(({ map }) => new SessionStore(map)) as [SessionStore, SessionStore, SessionStore]
  await net.settle(Promise.all(IDS.map((id) => stores[0].set(id, sessionOf('old')).then(() => stores[1].get(id)))))
  await net.advance(1000)
  const notes = async (store: SessionStore): Promise<Set<unknown>> =>
    new Set(await net.settle(Promise.all(IDS.map(async (id) => (await store.get<{ note: string }>(id))?.note))))
  return { net, members, stores, notes }
}

// regression: redirect-shows-the-old-session
describe.each(Object.entries(CHANGES))('a read that follows %s by 20 ms', (_, { run, note }) => {
  it.each([
    ['another worker', 1, 100],
    ['another worker', 1, 2000],
    ['the same worker', 0, 2000],
  ] as const)('sees it on %s (%i), while a third worker is busy for %i ms', async (_where, reader, busyMs) => {
    const { net, members, stores, notes } = await startWorkers()
    let pending = IDS.length
    net.block(members[2].node, busyMs)
    for (const id of IDS) void run(stores[0], id).then(() => pending--)
    await net.advance(20)
    expect(pending).toBeGreaterThan(IDS.length / 3)
    expect(await notes(stores[reader])).toEqual(new Set([note]))
  })

  it('sees it if the third worker has crashed', async () => {
    const { net, members, stores, notes } = await startWorkers()
    net.crash(members[2].node)
    for (const id of IDS) void run(stores[0], id)
    await net.advance(20)
    expect(await notes(stores[1])).toEqual(new Set([note]))
  })
})

it('lets no read wait for a busy worker once the saves have ended', async () => {
  const { net, members, stores, notes } = await startWorkers()
  await net.settle(Promise.all(IDS.map((id) => stores[0].set(id, sessionOf('new')))))
  net.block(members[2].node, 2000)
  const startedAt = net.now
  expect([await notes(stores[1]), net.now - startedAt < 200]).toEqual([new Set(['new']), true])
})

it("lets a Keyv read follow the same process's write, while another worker is busy", async () => {
  const { net, members } = await start(3, {}, 1, { latency: 0.5 })
  const store = new KeyvStore(members[0].map)
  net.block(members[2].node, 1000)
  for (const key of IDS) void store.set(key, 'new')
  expect(new Set(await net.settle(Promise.all(IDS.map((key) => store.get(key)))))).toEqual(new Set(['new']))
})
