/** express-openid-connect takes any express-session store, and keeps both its sessions and its logout marks in it. */
import { generateKeyPairSync, randomUUID, sign } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import express from 'express'
import oidc from 'express-openid-connect'
import { afterAll, expect, it } from 'vitest'
import { createNode } from '../../index.ts'
import { shardedMap } from '../../plugins.ts'
import { SessionStore } from './index.ts'

const node = await createNode({ bind: '127.0.0.1:0', plugins: [shardedMap()] })
const store = new SessionStore(node.shardedMap('sessions', { maxBytes: 500_000 }))
const keys = generateKeyPairSync('rsa', { modulusLength: 2048 })
const app = express()
const server = app.listen(0, '127.0.0.1')
await once(server, 'listening')
afterAll(() => node.close().then(() => server.close()))
const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
const issuer = `${origin}/provider`
let duringSlow = (): Promise<unknown> => Promise.resolve()

app.get('/provider/jwks', (_, response) => void response.json({ keys: [keys.publicKey.export({ format: 'jwk' })] }))
app.get('/provider/.well-known/openid-configuration', (_, response) => {
  const supported = { response_types_supported: ['id_token'], id_token_signing_alg_values_supported: ['RS256'] }
  response.json({ issuer, authorization_endpoint: `${issuer}/auth`, jwks_uri: `${issuer}/jwks`, ...supported })
})
const client = { issuerBaseURL: issuer, baseURL: origin, clientID: 'app', secret: 's'.repeat(40) }
app.use(oidc.auth({ ...client, authRequired: false, session: { store }, backchannelLogout: true }))
app.get('/user', (request, response) => void response.send(request.oidc.user?.['sub'] ?? 'nobody'))
app.get('/slow', (_, response) => void duringSlow().then(() => response.end()))

function tokenWith(claims: object): string {
  const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString('base64url')
  const iat = Math.floor(Date.now() / 1000)
  const signed = `${encode({ alg: 'RS256' })}.${encode({ iss: issuer, aud: 'app', iat, exp: iat + 300, ...claims })}`
  return `${signed}.${sign('sha256', Buffer.from(signed), keys.privateKey).toString('base64url')}`
}

class Browser {
  cookies: Record<string, string> = {}

  async visit(path: string, form?: Record<string, string>): Promise<{ text: string; location: string }> {
    const headers = { cookie: Object.values(this.cookies).join('; ') }
    const post = form && { method: 'POST', body: new URLSearchParams(form) }
    const response = await fetch(origin + path, { redirect: 'manual', headers, ...post })
    for (const line of response.headers.getSetCookie())
      this.cookies[line.split('=')[0] ?? ''] = line.split(';')[0] ?? ''
    return { text: await response.text(), location: response.headers.get('location') ?? '' }
  }

  async logIn(sub: string): Promise<void> {
    const { state = '', nonce } = Object.fromEntries(new URL((await this.visit('/login')).location).searchParams)
    await this.visit('/callback', { state, id_token: tokenWith({ sub, nonce }) })
    expect(await this.user()).toBe(sub)
  }

  async user(): Promise<string> {
    return (await this.visit('/user')).text
  }
}

async function logOutAtProvider(sub: string): Promise<void> {
  const events = { 'http://schemas.openid.net/event/backchannel-logout': {} }
  const body = new URLSearchParams({ logout_token: tokenWith({ sub, jti: randomUUID(), events }) })
  expect((await fetch(`${origin}/backchannel-logout`, { method: 'POST', body })).status).toBe(204)
}

// regression: identity-providers-logout-is-silently-dropped
it('logs a user out whenever the provider says so', async () => {
  for (let round = 0; round < 3; round++) {
    const browser = new Browser()
    await browser.logIn('asha')
    await logOutAtProvider('asha')
    expect(await browser.user()).toBe('nobody')
  }
})

it("keeps the provider's logout through a flood of guests", async () => {
  const browser = new Browser()
  await browser.logIn('ravi')
  await logOutAtProvider('ravi')
  for (let i = 0; i < 1000; i++)
    await store.set(`guest-${i}`, { cookie: { originalMaxAge: null }, pad: 'x'.repeat(2000) })
  expect([await store.get('guest-0'), await browser.user()]).toEqual([null, 'nobody'])
})

it('lets no request that was running during a logout undo it', async () => {
  const browser = new Browser()
  await browser.logIn('mei')
  const thief = Object.assign(new Browser(), { cookies: { ...browser.cookies } })
  duringSlow = () => browser.visit('/logout')
  await thief.visit('/slow')
  expect(await thief.user()).toBe('nobody')
})
