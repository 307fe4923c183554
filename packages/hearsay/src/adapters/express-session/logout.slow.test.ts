import { promisify } from 'node:util'
import type { SessionData } from 'express-session'
import { describe, expect, it } from 'vitest'
import type { HearsayNode } from '../../index.ts'
import { shardedMap } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { SessionStore } from './index.ts'

const IDS = Array.from({ length: 30 }, (_, i) => `session-${i}`)

function serverOn(node: HearsayNode<[ReturnType<typeof shardedMap>]>) {
  const map = node.shardedMap<SessionData>('sessions')
  const store = new SessionStore(map)
  const session = { cookie: { originalMaxAge: null }, user: 'asha' } as SessionData
  /** Returns the sessions for which a call succeeds. */
  const tryAll = async (ids: readonly string[], call: (id: string) => Promise<unknown>): Promise<string[]> => {
    const results = await Promise.all(ids.map((id) => call(id).catch(() => false)))
    return ids.filter((_, i) => results[i])
  }
  return {
    node,
    map,
    logIn: () =>
      tryAll(IDS, (id) => new Promise((resolve) => store.set(id, { ...session }, (error) => resolve(!error)))),
    logOut: () => tryAll(IDS, (id) => promisify(store.destroy.bind(store))(id).then(() => true)),
    accepted: (ids: readonly string[]) => tryAll(ids, promisify(store.get.bind(store))),
  }
}

/** Starts servers with data directories, and logs the users in. */
async function startServers(...names: string[]) {
  const net = virtualNetwork({ plugins: [shardedMap()] })
  const servers: ReturnType<typeof serverOn>[] = []
  for (const name of names) servers.push(serverOn(await net.createNode({ name, join: names, dataDir: '/data' })))
  await net.settle(Promise.all(servers.map(({ map }) => map.ready())))
  await net.advance(15_000)
  const [a, b, ...rest] = servers
  if (a === undefined || b === undefined) throw new Error('two servers are needed')
  await net.settle(a.logIn())
  expect(await net.settle(b.accepted(IDS))).toEqual(IDS)
  return { net, a, b, rest }
}

// regression: logged-out-cookie-works-again
describe('a session whose logout was confirmed', () => {
  it('is not accepted by a server that wakes from a pause', async () => {
    const { net, a, b } = await startServers('a', 'b')
    net.pause(b.node)
    await net.advance(7000)
    expect(await net.settle(a.logOut())).toEqual(IDS)
    await net.advance(1000)
    net.resume(b.node)
    expect(await net.settle(b.accepted(IDS))).toEqual([])
  })

  it('stays out if its id is used again, or if a running request saves a copy', async () => {
    const { net, a, b } = await startServers('a', 'b')
    const [here, there] = [new SessionStore(a.map), new SessionStore(b.map)]
    const load = async (): Promise<object> =>
      here.createSession({} as never, (await net.settle(here.get('id'))) as SessionData)
    const user = async (): Promise<unknown> => (await net.settle(there.get<{ user: string }>('id')))?.user
    const save = (store: SessionStore, session: object): Promise<void> => net.settle(store.set('id', session))
    await save(there, { cookie: {}, user: 'asha' })
    for (const next of ['ravi', 'mei']) {
      const running = Object.assign(await load(), { seen: next })
      await net.settle(there.destroy('id'))
      await save(here, { ...running })
      expect(await user()).toBeUndefined()
      for (const name of ['guest', 'another guest']) await save(there, { cookie: {}, user: name })
      for (const stale of [running, running, { ...running }]) await save(here, stale)
      expect(await user()).toBe('another guest')
      const current = await load()
      for (const name of ['nobody', next]) await save(here, Object.assign(current, { user: name }))
      expect(await user()).toBe(next)
    }
  })

  it.for(['has saved it', 'has only sent its cookie'])(
    'stays out if its id is used again while the login, which %s, still runs',
    async (progress) => {
      const { net, a, b } = await startServers('a', 'b')
      const [here, there] = [new SessionStore(a.map), new SessionStore(b.map)]
      const res = { headersSent: false }
      const login = Object.defineProperty({ cookie: {}, user: 'asha', step: 1 }, 'req', { value: { res } })
      if (progress === 'has saved it') await net.settle(here.set('id', login))
      res.headersSent = true
      await net.settle(there.destroy('id'))
      await net.settle(there.set('id', { cookie: {}, user: 'guest' }))
      for (const step of [2, 3]) await net.settle(here.set('id', Object.assign(login, { step })))
      expect(await net.settle(there.get('id'))).toMatchObject({ user: 'guest' })
    },
  )

  it('leaves its id to a login that saves several times', async () => {
    const { net, a } = await startServers('a', 'b')
    const store = new SessionStore(a.map)
    await net.settle(store.destroy('id'))
    const login = Object.defineProperty({ cookie: {} }, 'req', { value: {} })
    for (const step of [1, 2, 3]) await net.settle(store.set('id', Object.assign(login, { step })))
    expect(await net.settle(store.get('id'))).toMatchObject({ step: 3 })
  })

  it('is not accepted on the other side of a partition', async () => {
    const { net, a, b } = await startServers('a', 'b')
    net.partition([a.node], [b.node])
    await net.advance(10_000)
    expect(await net.settle(a.logOut())).toEqual(IDS)
    await net.advance(10_000)
    expect(await net.settle(b.accepted(IDS))).toEqual([])
  })

  it('is not accepted during or after a partition in which it logged out on the minority', async () => {
    const { net, a, b, rest } = await startServers('a', 'b', 'c')
    net.partition([a.node], [b.node, ...rest.map(({ node }) => node)])
    await net.advance(45_000)
    const confirmed = await net.settle(a.logOut())
    expect(await net.settle(b.accepted(confirmed))).toEqual([])
    net.heal()
    await net.advance(60_000)
    expect(await net.settle(b.accepted(IDS))).toEqual(IDS.filter((id) => !confirmed.includes(id)))
  })

  it('is not accepted by a server that boots with an old disk', async () => {
    const { net, a, b } = await startServers('a', 'b')
    net.cutPower(b.node)
    await net.advance(10_000)
    expect(await net.settle(a.logOut())).toEqual(IDS)
    await net.fastForward(3_600_000)
    await net.settle(a.node.leave())
    net.cutPower(a.node)

    const returned = serverOn(await net.restart(b.node))
    await net.advance(120_000)
    expect(await net.settle(returned.accepted(IDS))).toEqual([])
    const rebooted = serverOn(await net.restart(a.node))
    await net.settle(Promise.all([returned.map.ready(), rebooted.map.ready()]))
    for (const server of [returned, rebooted]) expect(await net.settle(server.accepted(IDS))).toEqual([])
  })
})
