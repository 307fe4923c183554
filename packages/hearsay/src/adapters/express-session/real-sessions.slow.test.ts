import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { promisify } from 'node:util'
import fastifyCookie from '@fastify/cookie'
import fastifySession from '@fastify/session'
import express from 'express'
import session from 'express-session'
import fastify from 'fastify'
import { afterAll, describe, expect, it } from 'vitest'
import { withCookieSent } from '../../../../../test/features/sharded-map/sessions.ts'
import { deleteMapKey, describeRings, readMapKey } from '../../unstable-admin.ts'
import { createNode } from '../../index.ts'
import { shardedMap } from '../../plugins.ts'
import { virtualNetwork } from '../../testing/index.ts'
import { RateLimitStore } from '../express-rate-limit/index.ts'
import { SessionStore } from './index.ts'

const SECRET = 'x'.repeat(32)
const HOUR_MS = 3_600_000
const GRACE_MS = 300_000
const node = await createNode({ bind: '127.0.0.1:0', plugins: [shardedMap()] })
const closers: (() => unknown)[] = [() => node.close()]
afterAll(() => Promise.all(closers.map(async (close) => close())))

/** What both frameworks' sessions have. */
interface Session {
  user?: string
  visits?: number
  cookie: { expires?: Date | null | undefined; maxAge?: number | undefined }
  save(callback: () => void): unknown
  destroy(callback: () => void): unknown
  regenerate(callback: () => void): unknown
}

/** Called while a request to `/slow` has its session loaded. */
let duringSlow = (): Promise<unknown> => Promise.resolve()

async function act(path: string, current: Session): Promise<string> {
  if (path === '/login') current.user = 'asha'
  if (path === '/logout') await new Promise<void>((resolve) => current.destroy(resolve))
  if (path === '/regenerate') await new Promise<void>((resolve) => current.regenerate(resolve))
  if (path === '/slow') current.visits = await duringSlow().then(() => 1)
  if (path === '/slow-read') await duringSlow()
  if (path.startsWith('/rename')) current.user = 'ravi'
  if (path === '/rename-and-remember') current.cookie.maxAge = 24 * HOUR_MS
  if (path.startsWith('/change-while-saving')) {
    if (path.endsWith('-a-change')) current.visits = 1
    const saving = new Promise<void>((resolve) => current.save(resolve))
    current.user = 'ravi'
    await saving
  }
  if (path === '/shorten') current.cookie.expires = new Date(Date.now() + 60_000)
  return current.user ?? 'nobody'
}

const SERVERS = {
  async express(store: SessionStore, genid?: () => string): Promise<number> {
    const options = { store, secret: SECRET, resave: false, saveUninitialized: false, cookie: { maxAge: HOUR_MS } }
    const server = express()
      .use(session({ ...options, ...(genid && { genid }) }))
      .use(
        (request, response) => void act(request.path, request.session as Session).then((user) => response.send(user)),
      )
      .listen(0, '127.0.0.1')
    closers.push(() => server.close())
    await once(server, 'listening')
    return (server.address() as AddressInfo).port
  },
  async fastify(store: SessionStore): Promise<number> {
    const app = fastify()
    await app.register(fastifyCookie)
    await app.register(fastifySession, {
      store,
      secret: SECRET,
      saveUninitialized: false,
      cookie: { secure: false, maxAge: HOUR_MS },
    })
    app.get('/*', (request) => act(request.url, request.session as Session))
    closers.push(() => app.close())
    await app.listen({ port: 0, host: '127.0.0.1' })
    return (app.server.address() as AddressInfo).port
  },
}

/** Logs in, and returns a function that sends a request with that cookie. */
async function logIn(port: number): Promise<(path: string) => Promise<string>> {
  const response = await fetch(`http://127.0.0.1:${port}/login`)
  await response.text()
  const headers = { cookie: response.headers.get('set-cookie')?.split(';')[0] ?? '' }
  return async (path) => (await fetch(`http://127.0.0.1:${port}${path}`, { headers })).text()
}

describe.each(['express', 'fastify'] as const)('SessionStore with %s', (name) => {
  const map = node.shardedMap(name)
  const store = new SessionStore(map)

  it('keeps a session for the maxAge of its cookie, and 1% longer', async () => {
    const get = await logIn(await SERVERS[name](store))
    expect(await get('/')).toBe('asha')
    const [id = ''] = (await store.all()).map((one) => one.id)
    expect((await map.getEntry(id))?.ttlMs).toBeGreaterThan(HOUR_MS / 2)
    expect((await map.getEntry(id))?.ttlMs).toBeLessThanOrEqual(1.01 * HOUR_MS + GRACE_MS + 1)
  })

  // regression: Fastify puts the previous expiry into the cookie, which made every request look like a change
  it('does not write the session for a request that only reads it', async () => {
    const own = node.shardedMap(`${name}-reads`)
    const get = await logIn(await SERVERS[name](new SessionStore(own)))
    const id = (await own.keys().next()).value as string
    const saved = await own.get(id)
    for (let i = 0; i < 3; i++) expect(await get('/')).toBe('asha')
    expect(await own.get(id)).toBe(saved)
  })

  it.each(['/rename', '/rename-and-remember'])('does not let a request that only reads undo %s', async (path) => {
    const get = await logIn(await SERVERS[name](store))
    duringSlow = () => get(path)
    expect([await get('/slow-read'), await get('/')]).toEqual(['asha', 'ravi'])
  })

  it.each(['a-change', 'no-change'])('keeps a change that a request makes while it is saving %s', async (kind) => {
    const get = await logIn(await SERVERS[name](store))
    expect([await get(`/change-while-saving-${kind}`), await get('/')]).toEqual(['ravi', 'ravi'])
  })

  it.each(['a logout', 'clear()'])('does not let a running request undo %s', async (end) => {
    const get = await logIn(await SERVERS[name](store))
    duringSlow = () => (end === 'clear()' ? promisify(store.clear.bind(store))() : get('/logout'))
    expect([await get('/slow'), await get('/')]).toEqual(['asha', 'nobody'])
    if (end === 'clear()') expect(await promisify(store.length.bind(store))()).toBe(0)
  })

  it('does not let a running request undo a logout whose tombstone anonymous logouts have evicted', async () => {
    const small = new SessionStore(node.shardedMap(`${name}-small`, { maxBytes: 8192 }))
    const get = await logIn(await SERVERS[name](small))
    duringSlow = async () => {
      await get('/logout')
      for (let i = 0; i < 200; i++) await small.destroy(`anonymous-${i}`)
    }
    expect([await get('/slow'), await get('/')]).toEqual(['asha', 'nobody'])
  })

  it('does not let a running request undo regenerate()', async () => {
    const get = await logIn(await SERVERS[name](store))
    duringSlow = () => get('/regenerate')
    expect([await get('/slow'), await get('/')]).toEqual(['asha', 'nobody'])
  })

  it("does not let a running request undo an operator's deletion", async () => {
    const own = node.shardedMap(`${name}-operator`)
    const get = await logIn(await SERVERS[name](new SessionStore(own)))
    const ring = (await describeRings(node)).rings.find((one) => one.name === `map:${own.name}`) as never
    const id = (await own.keys().next()).value as string
    duringSlow = () => deleteMapKey(node, ring, id)
    expect([await get('/slow'), await get('/')]).toEqual(['asha', 'nobody'])
    expect([await readMapKey(node, ring, id), await deleteMapKey(node, ring, id)]).toEqual([undefined, false])
  })
})

it('shortens a session whose expiry a request of Fastify has moved closer', async () => {
  const map = node.shardedMap('shortened')
  const get = await logIn(await SERVERS.fastify(new SessionStore(map)))
  await get('/shorten')
  const id = (await map.keys().next()).value as string
  expect((await map.getEntry(id))?.ttlMs).toBeLessThanOrEqual(1.01 * 60_000 + GRACE_MS + 1)
})

it('accepts a new login under the id of a destroyed session', async () => {
  const port = await SERVERS.express(new SessionStore(node.shardedMap('fixed')), () => 'fixed')
  await (await logIn(port))('/logout')
  expect(await (await logIn(port))('/')).toBe('asha')
})

// regression: logout-undone-by-a-streaming-login
it.each([
  ['/logout', 'nobody'],
  ['/', 'asha'],
])('lets a request to %s decide about a login that is still streaming', async (path, user) => {
  let finish = (): unknown => undefined
  const store = new SessionStore(node.shardedMap(`streaming ${path}`))
  const server = express()
    .use(session({ store, secret: SECRET, resave: false, saveUninitialized: false }))
    .get('/stream', (request, response) => {
      response.write(Object.assign(request.session, { user: 'asha' }).user)
      finish = () => response.end()
    })
    .use((request, response) => void act(request.path, request.session as Session).then((one) => response.send(one)))
    .listen(0, '127.0.0.1')
  closers.push(() => server.close())
  await once(server, 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const login = await fetch(`${url}/stream`)
  const headers = { cookie: login.headers.get('set-cookie')?.split(';')[0] ?? '' }
  await (await fetch(url + path, { headers })).text()
  finish()
  await login.text()
  expect(await (await fetch(url, { headers })).text()).toBe(user)
})

it('does not let a running request bring back a session whose key was deleted', async () => {
  const map = node.shardedMap('deleted')
  const get = await logIn(await SERVERS.express(new SessionStore(map)))
  duringSlow = () => map.clear()
  expect([await get('/slow'), await get('/')]).toEqual(['asha', 'nobody'])
})

it('refuses anything but a sharded map', () => {
  expect(() => new SessionStore(node as never)).toThrow('needs a sharded map')
})

it('keeps a session whose cookie ends with the browser, and lets no touch bring it back', async () => {
  const map = node.shardedMap('direct')
  const store = new SessionStore(map)
  await store.set('id', { cookie: { expires: false, originalMaxAge: false } })
  expect((await map.getEntry('id'))?.ttlMs).toBeGreaterThan(HOUR_MS)
  await store.destroy('id')
  await store.touch('id', { cookie: { originalMaxAge: 500 } })
  await store.set('id', withCookieSent({ cookie: {} }))
  expect(await store.get('id')).toBeNull()
})

it.each([
  { side: 0, beforeMs: 15_000, afterMs: 1000, maxAge: 120_000 },
  { side: 2, beforeMs: 15_000, afterMs: 1000, maxAge: 120_000 },
  { side: 2, beforeMs: 1.1 * HOUR_MS, afterMs: 1.1 * HOUR_MS, maxAge: 24 * HOUR_MS },
])('keeps a logout through a partition, also on an owner without a store: %j', async (plan) => {
  const { side, beforeMs, afterMs, maxAge } = plan
  const data = () => withCookieSent({ user: 'asha', cookie: { originalMaxAge: maxAge } })
  const net = virtualNetwork({ seed: 1, plugins: [shardedMap()] })
  const nodes = await net.createCluster(3)
  const maps = nodes.map((member) => member.shardedMap('sessions', { requireQuorum: false }))
  const stores = maps.map((map, i) => i !== 1 && new SessionStore(map))
  const [ending, saving] = [stores[side], stores[2 - side]] as [SessionStore, SessionStore]
  const ids = Array.from({ length: 30 }, (_, i) => `id-${i}`)
  const save = () =>
    net.settle(Promise.all(ids.map((id) => promisify<string, object, void>(saving.set.bind(saving))(id, data()))))
  await net.settle(Promise.all(maps.map((map) => map.ready())))
  await save()
  net.partition(nodes.slice(0, 2), nodes.slice(2))
  await net.advance(beforeMs)
  await net.settle(Promise.all(ids.map((id) => promisify(ending.destroy.bind(ending))(id))))
  await net.advance(afterMs)
  await save()
  net.heal()
  await net.advance(180_000)
  await save()
  expect(await net.settle(promisify(saving.length.bind(saving))())).toBe(0)
})

it('returns promises without a callback, and lists sessions with their ids, as connect-redis does', async () => {
  const store = new SessionStore(node.shardedMap('promises'))
  await store.set('a', { user: 'asha' })
  expect([await store.get('a'), await store.length()]).toEqual([{ user: 'asha' }, 1])
  expect(await store.all()).toEqual([{ id: 'a', user: 'asha' }])
  await store.destroy('a')
  expect(await store.get('a')).toBeNull()
})

it("lists and clears only the sessions among the map's keys", async () => {
  const map = node.shardedMap('mixed')
  const store = new SessionStore(map)
  const limiter = new RateLimitStore(map)
  await Promise.all([store.set('a', { user: 'asha' }), map.set('own', '{}'), limiter.increment('client')])
  expect(await store.ids()).toEqual(['a'])
  await store.clear()
  const left = [await store.get('a'), await map.get('own'), (await limiter.get('client'))?.totalHits]
  expect(left).toEqual([null, '{}', 1])
})

it('sends no part of a response before its session is saved', async () => {
  let isOpen = false
  const map = setTimeout(200).then(() => ((isOpen = true), node.shardedMap('late')))
  const response = await fetch(`http://127.0.0.1:${await SERVERS.express(new SessionStore(map))}/login`)
  expect([isOpen, await response.text()]).toEqual([true, 'asha'])
})

it('returns a promise if the callback is null', async () => {
  const store = new SessionStore(node.shardedMap('null'))
  await expect(store.get('a', null as never)).resolves.toBeNull()
})

it('ends a session whose expiry is moved into the past, but not one that was only touched', async () => {
  const store = new SessionStore(node.shardedMap('expiry'))
  const load = async () => (await store.get('a')) as session.SessionData
  await store.set('a', withCookieSent({ cookie: { originalMaxAge: HOUR_MS, expires: new Date(1000) } }))
  await store.set('a', await load())
  const loaded = await load()
  loaded.cookie.expires = new Date(0)
  await store.set('a', loaded)
  expect(await load()).toBeNull()
})

it('gives a touched session the maxAge that it has left', async () => {
  const store = new SessionStore(node.shardedMap('touched'))
  await store.set('a', withCookieSent({ cookie: { originalMaxAge: HOUR_MS, expires: new Date(1000) } }))
  const { cookie } = store.createSession({} as never, (await store.get('a')) as session.SessionData)
  expect(cookie.maxAge).toBeGreaterThan(HOUR_MS / 2)
  expect(cookie.originalMaxAge).toBe(HOUR_MS)
})

describe('compareAndSet', () => {
  const of = (generation: string) => ({ cookie: { originalMaxAge: HOUR_MS }, __fastifySessionMetadata: { generation } })

  it('lets one of several requests regenerate a session, and all of them save it', async () => {
    const store = new SessionStore(node.shardedMap('generations'))
    await expect(store.compareAndSet('a', 'a', of('a'))).rejects.toMatchObject({ code: 'ENOENT' })
    await store.set('a', { cookie: {} })
    await Promise.all([1, 2, 3].map(() => store.compareAndSet('a', 'a', of('a'))))
    const results = await Promise.allSettled(['b', 'c', 'd'].map((next) => store.compareAndSet('a', 'a', of(next))))
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(1)
    expect(await store.length()).toBe(1)
  })

  const expiring = (inMs: number) => ({
    ...of('a'),
    cookie: { originalMaxAge: 1000, expires: new Date(Date.now() + inMs) },
  })

  it('lets a running request renew a session that has just expired, but not one that was ended or reported as gone', async () => {
    const net = virtualNetwork({ plugins: [shardedMap()] })
    const store = new SessionStore((await net.createNode()).shardedMap('sessions'))
    await net.settle(Promise.all(['a', 'seen'].map((id) => store.set(id, withCookieSent(expiring(-1))))))
    await net.advance(10_000)
    expect(await net.settle(store.get('seen'))).toBeNull()
    await net.advance(10)
    await expect(net.settle(store.compareAndSet('seen', 'a', expiring(HOUR_MS)))).rejects.toMatchObject({
      code: 'ENOENT',
    })
    await net.settle(store.compareAndSet('a', 'a', expiring(HOUR_MS)))
    expect(await net.settle(store.length())).toBe(1)
    await net.settle(store.compareAndSet('a', 'a', expiring(-1)))
    await expect(net.settle(store.compareAndSet('a', 'a', expiring(HOUR_MS)))).rejects.toMatchObject({ code: 'ENOENT' })
  })

  it('needs no room to regenerate a session', async () => {
    const store = new SessionStore(node.shardedMap('full', { maxBytes: 4096 }))
    await store.set('a', of('0'))
    for (let i = 0; i < 1000; i++) await store.compareAndSet('a', `${i}`, of(`${i + 1}`))
    expect(await store.get('a')).toEqual(of('1000'))
  })

  it('does not let the other side of a partition bring back a replaced generation', async () => {
    const net = virtualNetwork({ seed: 1, plugins: [shardedMap()] })
    const nodes = await net.createCluster(2)
    const maps = nodes.map((one) => one.shardedMap('sessions', { requireQuorum: false }))
    const [a, b] = maps.map((map) => new SessionStore(map)) as [SessionStore, SessionStore]
    await net.advance(10_000)
    await net.settle(a.set('id', of('old')))
    net.partition(nodes.slice(0, 1), nodes.slice(1))
    await net.advance(90_000)
    await net.settle(a.compareAndSet('id', 'old', of('new')))
    await net.advance(HOUR_MS / 2)
    await net.settle(b.compareAndSet('id', 'old', of('old')))
    net.heal()
    for (const ms of [180_000, 0.75 * HOUR_MS]) {
      await net.advance(ms)
      expect(await net.settle(b.get('id'))).not.toEqual(of('old'))
    }
  })
})
