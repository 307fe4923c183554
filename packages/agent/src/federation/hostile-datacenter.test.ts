import { createHash } from 'node:crypto'
import { Resolver } from 'node:dns/promises'
import { createNode } from 'hearsay'
import { catalog, federation } from 'hearsay/plugins'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { type Agent, createAgent } from '../agent.ts'
import { metaRecords } from '../dns/records.ts'

const METHOD = 'hearsay.agent.consul'
const TOKEN = 'the-token-with-full-control'
const SECRET = 'a-token-that-may-write-keys'
const secretSha256 = createHash('sha256').update(SECRET).digest('hex')
const bind = '127.0.0.1:0'
const running: { close(): Promise<unknown> }[] = []
let paris: Agent
let answer = ''
let received = ''

function ask(path: string, token = TOKEN, init: RequestInit = {}): Promise<Response> {
  return fetch(`http://${paris.httpAddress}/v1/${path}`, { ...init, headers: { 'x-consul-token': token } })
}

// London is hostile, and Rome is honest.
beforeAll(async () => {
  const common = { bind, http: bind, token: TOKEN, acl: { tokens: { app: { secretSha256, rules: ['kv::write'] } } } }
  paris = await createAgent({ ...common, name: 'a', datacenter: 'paris', dns: bind, wan: { bind } })
  const join = paris.wan?.address
  const rome = await createAgent({ ...common, name: 'b', datacenter: 'rome', wan: { bind, join } })
  const wan = await createNode({ name: 'c.london', bind, profile: 'wan', label: 'wan', join })
  const london = await createNode({ bind, plugins: [catalog({ datacenter: 'london' }), federation({ wan })] })
  running.push(paris, rome, london, wan)
  for (const method of [METHOD, 'hearsay.agent.node'])
    london.federation.handle(method, (payload) => {
      received = Buffer.from(payload).toString()
      return answer
    })
  answer = '{"status":200,"headers":{}}\n'
  for (const name of ['london', 'rome']) await waitUntil(name, async () => (await ask(`catalog/nodes?dc=${name}`)).ok)
})

afterAll(() => Promise.all(running.map((one) => one.close())))

// regression: wan-peer-steals-dashboard-session
test.each([
  ['status/leader?', 200, 'application/json'],
  ['status/leader?', 500, 'text/plain; charset=utf-8'],
  ['kv/page?raw&', 200, 'text/plain; charset=utf-8'],
  ['kv/page?raw&recurse&', 200, 'application/json'],
])('another datacenter chooses no header of %s with status %i', async (path, status, type) => {
  const headers = { 'Content-Type': 'text/html', 'X-Consul-Token': 'planted', 'X-Consul-Index': '7' }
  answer = `${JSON.stringify({ status, headers })}\n<script></script>`
  const response = await fetch(`http://${paris.httpAddress}/v1/${path}dc=london`)
  expect(Object.fromEntries(response.headers)).toMatchObject({
    'content-type': type,
    'content-security-policy': 'sandbox',
    'x-content-type-options': 'nosniff',
    'x-consul-index': '7',
  })
  expect([response.status, response.headers.get('x-consul-token')]).toEqual([status, null])
})

test.each([{ status: 302 }, { status: 1e9 }, { headers: { 'X-Consul-Index': 'x' } }])('refuses %o', async (head) => {
  answer = `${JSON.stringify({ status: 200, headers: {}, ...head })}\n`
  const response = await ask('status/leader?dc=london')
  expect(`${response.status} ${await response.text()}`).toMatch(/^500 .*"london" sent an invalid response/)
})

// regression: strict-member-collects-agent-token
test.each([TOKEN, SECRET])('only a gateway that is configured with %s can read it', async (token) => {
  await ask('kv/a?dc=london', token)
  expect(received).toContain('/v1/kv/a')
  for (const secret of [token, secretSha256]) expect(received).not.toContain(secret)
  expect(await (await ask('kv/a?dc=rome', token, { method: 'PUT', body: '1' })).text()).toBe('true')
})

// regression: strict-member-collects-agent-token
test('a gateway cannot alter, repeat or save up a request that it relays', async () => {
  const request = vi.spyOn(paris.node.federation, 'request').mockRejectedValue(new Error('intercepted'))
  await ask('kv/mine?dc=rome', SECRET, { method: 'PUT', body: 'old value' })
  const captured = String(request.mock.calls[0]?.[2])
  request.mockRestore()
  const relay = async (text: string): Promise<string> =>
    Buffer.from(await paris.node.federation.request('rome', METHOD, text)).toString()
  const edits = { '/mine': '/other', '"PUT"': '"DELETE"', 'old value': 'new value' }
  for (const [from, to] of Object.entries(edits)) expect(await relay(captured.replace(from, to))).toMatch(':403,')
  expect(await relay(captured)).toMatch(':200,')
  expect(await relay(captured)).toMatch(/:403,.*already/s)
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 600_000)
  onTestFinished(() => clock.mockRestore())
  expect(await relay(captured)).toMatch(/:403,.*clocks/s)
})

test.each([
  ['GET', 200],
  ['GET', 404],
  ['PUT', 200],
])('a gateway that lacks the token cannot answer a %s with %i', async (method, status) => {
  answer = `${JSON.stringify({ status, headers: {} })}\ntrue`
  const response = await ask('kv/lock?dc=london', SECRET, { method })
  expect(`${response.status} ${await response.text()}`).toMatch(/^500 .*does not prove/)
})

test('a relay cannot change the index of a response', async () => {
  const own = paris.node.federation
  const honest = own.request.bind(own) as (...args: unknown[]) => Promise<Uint8Array>
  const request = vi.spyOn(own, 'request').mockImplementation(async (...args: unknown[]) => {
    const text = Buffer.from(await honest(...args)).toString()
    return Buffer.from(text.replace(/(?<="X-Consul-Index":")\d+/, '7'))
  })
  onTestFinished(() => request.mockRestore())
  expect((await ask('kv/a?dc=rome', SECRET)).status).toBe(500)
})

test('a gateway ignores a token that is not encrypted', async () => {
  const head = JSON.stringify({ method: 'PUT', url: '/v1/kv/a?dc=rome', token: SECRET, readsCatalog: false })
  expect(Buffer.from(await paris.node.federation.request('rome', METHOD, `${head}\n1`)).toString()).toMatch(':403,')
})

// regression: wan-peer-freezes-agent-through-dns
test('a node of another datacenter has the limits of a local one', async () => {
  const resolver = new Resolver({ tries: 1 })
  resolver.setServers([paris.dnsAddress as string])
  const lookUp = (key: string): Promise<string[]> => {
    answer = JSON.stringify([{ name: 'db', address: '127.0.0.9', taggedAddresses: {}, meta: { [key]: '' } }])
    return resolver.resolve4('db.node.london.consul')
  }
  expect(await lookUp('rack')).toEqual(['127.0.0.9'])
  for (const spaces of [300, 100_000])
    await expect(lookUp(`a${' '.repeat(spaces)}z`)).rejects.toMatchObject({ code: 'ESERVFAIL' })
  expect(metaRecords(undefined, 0, { '  a =`b  ': 'c' })[0]?.text).toBe('"` ` a `=``b` ` =c"')
})
