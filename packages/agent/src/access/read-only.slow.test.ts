import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { runCli } from '../../../../test/support/run-cli.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { type Agent, type AgentOptions, createAgent } from '../agent.ts'
import { refusalRoutes } from '../consul/refusal-routes.ts'
import { ConsulRouter } from '../consul/router.ts'
import { AgentAccess } from './agent-access.ts'

const KEY = Buffer.alloc(32, 7).toString('base64')
const TOKEN = 'configured-token-0123456789'
const UUID = '00000000-0000-4000-8000-000000000000'

async function start(options: AgentOptions = {}): Promise<Agent> {
  const agent = await createAgent({ name: 'a', bind: '127.0.0.1:0', http: '127.0.0.1:0', key: KEY, ...options })
  onTestFinished(() => agent.close())
  return agent
}

function send({ httpAddress }: Agent, token: string, route: string, body?: string): Promise<Response> {
  const [method = '', path = ''] = route.split(' ')
  const url = `http://${httpAddress}${path.startsWith('/') ? '' : '/v1/hearsay/'}${path}`
  return fetch(url, { method, headers: { authorization: `Bearer ${token}` }, body: body ?? null })
}

async function tokenFrom(agent: Agent, token: string, route: 'session' | 'read-only-token'): Promise<string> {
  return ((await (await send(agent, token, `POST ${route}`)).json()) as { token: string }).token
}

/** Returns the read-only token, and the token of a session that was started with it. */
async function readerTokens(agent: Agent): Promise<[string, string]> {
  const token = await tokenFrom(agent, agent.token, 'read-only-token')
  return [token, await tokenFrom(agent, token, 'session')]
}

/** Another test checks that the OpenAPI document lists every route. */
function nativeRoutes(): string[] {
  const document = readFileSync(new URL('../../openapi.json', import.meta.url), 'utf8')
  return Object.entries((JSON.parse(document) as { paths: Record<string, object> }).paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method.toUpperCase()} ${path.replace('/v1/hearsay/', '')}`),
  )
}

const ALLOWED_READS = `health/live health/ready identity feed members probes why matrix topology trace doctor/latest
  stats quarantine evidence services service dns topics rings ring ring/owners stores cluster-stores store/keys store/value kv kv/keys
  kv/sessions maps map/keys`.split(/\s+/)

const CONSUL_READS = `agent/checks agent/health/service/id/ agent/health/service/name/ agent/members agent/self
  agent/service/ agent/services agent/version catalog/datacenters catalog/node-services/ catalog/node/ catalog/nodes
  catalog/service/ catalog/services coordinate/datacenters coordinate/node/ coordinate/nodes health/checks/ health/node/
  health/service/ health/state/ sd/prometheus status/leader status/peers`.split(/\s+/)

/** Valid requests, so that each reaches the check of its permission. Other routes get an empty object. */
const CONSUL_BODIES: Readonly<Record<string, unknown>> = {
  '/v1/agent/service/register': { Name: 'web' },
  '/v1/agent/check/register': { Name: 'web', TTL: '10s' },
  '/v1/agent/check/update/': { Status: 'passing' },
  '/v1/catalog/register': { Node: 'outside', Address: '192.0.2.1' },
  '/v1/catalog/deregister': { Node: 'outside' },
  '/v1/txn': [{ KV: { Verb: 'set', Key: 'web', Value: '' } }],
}

describe('the read-only token', () => {
  it('and its session allow only the listed routes of the native API, which reveal no secret', async () => {
    const seed = `exec:true ${TOKEN}`
    const agent = await start({ token: TOKEN, join: [seed] })
    const tokens = await readerTokens(agent)
    const doctor = async (): Promise<string> => (await send(agent, tokens[0], 'GET doctor/latest')).text()
    await waitUntil('the diagnostics have run', async () => (await doctor()).includes('exec:true'))
    const secrets = [KEY, TOKEN, agent.token, await tokenFrom(agent, TOKEN, 'session')]
    const routes = nativeRoutes().filter((route) => route !== 'DELETE session')
    expect(routes.length).toBeGreaterThan(70)
    for (const token of tokens) {
      const allowed: string[] = []
      for (const route of [...routes, 'HEAD keys', 'HEAD debug', 'GET %6beys', 'GET keys?/v1/hearsay/feed']) {
        const response = await send(agent, token, route)
        if (response.status !== 403) allowed.push(route)
        const text = await response.text()
        expect([route, secrets.filter((secret) => text.includes(secret))]).toEqual([route, []])
      }
      expect(allowed.toSorted()).toEqual([...ALLOWED_READS.map((path) => `GET ${path}`), 'POST session'].toSorted())
    }
    expect(agent.node.stores()).toEqual([])
  })

  it.each([false, true])(
    'and its session read only the catalog of Consul’s API (open loopback: %s)',
    async (openLoopback) => {
      const add = vi.spyOn(ConsulRouter.prototype, 'add')
      const services = [{ name: 'web', checks: [{ id: 'web', ttlMs: 3_600_000 }] }]
      const agent = await start({ acl: { openLoopback }, strongStore: { embedded: 'a' }, services })
      const unsupported = refusalRoutes().map(({ path }) => path)
      const routes = add.mock.calls.flatMap(([added]) => added).filter(({ path }) => !unsupported.includes(path))
      add.mockRestore()
      expect(routes.length).toBeGreaterThan(50)
      for (const token of await readerTokens(agent)) {
        const allowed: string[] = []
        for (const { methods, path } of routes)
          for (const method of methods) {
            const rest = path.endsWith('/') ? (path.includes('session') ? UUID : 'web') : ''
            const body = method === 'GET' ? undefined : JSON.stringify(CONSUL_BODIES[path] ?? {})
            const response = await send(agent, token, `${method} ${path}${rest}?enable=true`, body)
            // As in Consul, a transaction reports the refusal of an operation with status 409.
            if (!(await response.text()).includes('Permission denied')) allowed.push(`${method} ${path}`)
          }
        expect(allowed.toSorted()).toEqual(CONSUL_READS.map((path) => `GET /v1/${path}`))
      }
    },
  )

  it('does not open Serf RPC', () => {
    const access = new AgentAccess({ token: TOKEN })
    const keys = [TOKEN, access.readOnlyToken, access.sessions.reader]
    expect(keys.map((key) => access.acceptsRpcKey(key))).toEqual([true, false, false])
  })

  it('signs out only the other readers', async () => {
    const agent = await start()
    const [token, session] = await readerTokens(agent)
    const owner = await tokenFrom(agent, agent.token, 'session')
    await send(agent, session, 'DELETE session')
    const statuses = [token, session, owner].map(async (one) => (await send(agent, one, 'GET feed')).status)
    expect(await Promise.all(statuses)).toEqual([200, 401, 200])
  })

  it('lasts as long as the configured token, or else as the agent', async () => {
    const agents = [await start({ token: TOKEN }), await start({ token: TOKEN }), await start(), await start()]
    const tokens = await Promise.all(agents.map(async (agent) => (await readerTokens(agent))[0]))
    expect(tokens.map((token) => tokens.indexOf(token))).toEqual([0, 0, 2, 3])
  })

  it('is printed by "hearsay token" and "hearsay ui", and works in the CLI', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-read-only-'))
    onTestFinished(() => {
      vi.unstubAllEnvs()
      rmSync(folder, { recursive: true })
    })
    const agent = await start({ tokenDir: folder })
    const [token] = await readerTokens(agent)
    vi.stubEnv('HEARSAY_HTTP_ADDR', agent.httpAddress)
    vi.stubEnv('HEARSAY_TOKEN_DIR', folder)
    expect((await runCli(['token', '--read-only'])).stdout).toBe(`${token}\n`)
    expect((await runCli(['ui', '--read-only'])).stdout).toBe(`http://${agent.httpAddress}/ui/#token=${token}\n`)
    writeFileSync(join(folder, 'reader'), token)
    vi.stubEnv('HEARSAY_TOKEN_DIR', '')
    vi.stubEnv('HEARSAY_TOKEN_FILE', join(folder, 'reader'))
    expect(await runCli(['members'])).toMatchObject({ code: 0 })
    expect(await runCli(['leave'])).toMatchObject({ code: 6, stderr: expect.stringContaining('read-only token') })
  })

  it('is not handed out by an agent that needs no token', async () => {
    const { httpAddress = '' } = await start({ insecureHttp: true })
    expect((await runCli(['token', '--read-only', '--http', httpAddress])).stderr).toContain('unset "insecureHttp"')
  })
})
