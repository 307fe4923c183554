import { AsyncLocalStorage } from 'node:async_hooks'
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import fastifyCookie from '@fastify/cookie'
import fastifySession from '@fastify/session'
import express from 'express'
import session from 'express-session'
import fastify from 'fastify'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { withCookieSent } from '../../../../../test/features/sharded-map/sessions.ts'
import { hideField } from '../../../../../test/support/hide-field.ts'
import { createNode } from '../../index.ts'
import { shardedMap } from '../../plugins.ts'
import { SessionStore } from './index.ts'

const secret = 'x'.repeat(32)
const node = await createNode({ bind: '127.0.0.1:0', plugins: [shardedMap()] })
const map = node.shardedMap('sessions')
const store = new SessionStore(map)
afterAll(() => node.close())

describe('with @fastify/session', () => {
  /** Logs in, and ends the session during a request that changes it. Returns the session that is stored afterward. */
  async function endDuringRequest(end: (id: string) => Promise<unknown>): Promise<unknown> {
    const app = fastify()
    onTestFinished(() => app.close())
    await app.register(fastifyCookie)
    await app.register(fastifySession, { store, secret, cookie: { secure: false } })
    app.get('/login', (request) => request.session.sessionId)
    app.get('/change', (request) => {
      Object.assign(request.session, { visits: 1 })
      return end(request.session.sessionId).then(() => 'changed')
    })
    const { body: id, headers } = await app.inject('/login')
    expect(await store.get(id)).not.toBeNull()
    const cookie = String(headers['set-cookie']).split(';')[0]
    expect((await app.inject({ url: '/change', headers: { cookie } })).body).toBe('changed')
    return store.get(id)
  }

  it('does not bring back a deleted key, because it finds the cookie in the request of a session', async () => {
    expect(await endDuringRequest((id) => map.delete(id))).toBeNull()
  })

  it('does not undo a logout if a session lacks the symbol `request`', async () => {
    hideField('request')
    expect(await endDuringRequest((id) => store.destroy(id))).toBeNull()
  })
})

describe('with express-session', () => {
  it('keeps a logout that overtakes the save of its login, because it observes `generate`', async () => {
    // Outside the request's context, only `generate` can have told the store the id in the cookie.
    const detached = AsyncLocalStorage.snapshot()
    const server = express()
      .use(session({ store, secret, resave: false, saveUninitialized: false }))
      .use((request, response) => {
        const hasRequest = Reflect.get(request.session, 'req') === request
        detached(() => request.session.destroy(() => response.json(hasRequest)))
      })
      .listen(0, '127.0.0.1')
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    const signature = createHmac('sha256', secret).update('late').digest('base64').replace('=', '')
    const headers = { cookie: `connect.sid=${encodeURIComponent(`s:late.${signature}`)}` }
    const logout = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, { headers })
    expect(await logout.json(), 'whether a session has its request in `req`').toBe(true)
    for (const id of ['late', 'other']) await store.set(id, withCookieSent({ cookie: {} }))
    expect([await store.get('late'), await store.get('other')]).toEqual([null, { cookie: {} }])
  })

  it('does not undo a logout for a loaded session without `req`, or a copy of it, but saves a new one', async () => {
    await store.set('plain', { cookie: {} })
    const loaded = (await store.get('plain')) as object
    await store.destroy('plain')
    for (const one of [loaded, loaded, { ...loaded }]) await store.set('plain', one)
    expect(await store.get('plain')).toBeNull()
    await store.set('plain', { cookie: {} })
    expect(await store.get('plain')).toEqual({ cookie: {} })
  })
})
