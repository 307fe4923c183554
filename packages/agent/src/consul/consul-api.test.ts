import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { type Agent, agentOptions, type AgentOptions, createAgent, LiveConfig, openLog } from '../index.ts'

const running: Agent[] = []
const SECRET = 'a-secret-of-more-than-22-characters'

async function start(options: AgentOptions = {}): Promise<Agent> {
  const defaults = { name: 'a', bind: '127.0.0.1:0', http: '127.0.0.1:0', serf: { leavePropagateMs: 20 } }
  const agent = await createAgent({ ...defaults, ...options })
  running.push(agent)
  return agent
}

afterEach(async () => {
  await Promise.all(running.splice(0).map((agent) => agent.close()))
})

interface CallOptions {
  readonly method?: string
  readonly body?: string
  /** Default: the agent's token. */
  readonly headers?: Record<string, string>
  readonly signal?: AbortSignal
}

interface Answer {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly index: string
  readonly body: string
}

async function open(agent: Agent, path: string, { body, ...options }: CallOptions = {}): Promise<IncomingMessage> {
  const [host, port] = (agent.httpAddress ?? '').split(':')
  const headers = { 'x-consul-token': agent.token }
  const sent = request({ host, port, path: `/v1/${path}`, agent: false, headers, ...options }).end(body)
  return ((await once(sent, 'response')) as [IncomingMessage])[0]
}

async function call(agent: Agent, path: string, options?: CallOptions): Promise<Answer> {
  const response = await open(agent, path, options)
  const { statusCode: status = 0, headers } = response
  return { status, headers, index: String(headers['x-consul-index']), body: await text(response) }
}

async function json<T = unknown>(agent: Agent, path: string, options?: CallOptions): Promise<T> {
  return JSON.parse((await call(agent, path, options)).body) as T
}

async function untilWaiters(agent: Agent, count: number): Promise<void> {
  type Self = { Stats: { hearsay: { blocking_queries: string } } }
  const waiters = async (): Promise<string> => (await json<Self>(agent, 'agent/self')).Stats.hearsay.blocking_queries
  await waitUntil(`${count} queries wait`, async () => (await waiters()) === String(count), { timeoutMs: 5000 })
}

/** Reads a path, and starts a blocking query for its next change. */
async function watch(agent: Agent, path: string, options?: CallOptions): Promise<[Answer, Promise<Answer>]> {
  const first = await call(agent, path)
  return [first, call(agent, `${path}${path.includes('?') ? '&' : '?'}index=${first.index}`, options)]
}

describe('blocking queries on the catalog', () => {
  it('wakes only the watchers whose answer has changed, and answers the others at shutdown', async () => {
    const agent = await start()
    const { catalog } = agent.node
    catalog.register({ name: 'web', tags: ['v1'] })
    catalog.register({ name: 'db' })
    const unaffected = ['health/service/db', 'health/service/web?passing', 'catalog/services', 'catalog/nodes']
    const others = await Promise.all(unaffected.map((path) => watch(agent, path)))
    const [before, changed] = await watch(agent, 'health/service/WEB')
    await untilWaiters(agent, 5)
    catalog.register({ name: 'web', id: 'web-2', tags: ['v1'], checks: [{ id: 'c', status: 'critical' }] })
    expect(JSON.parse((await changed).body)).toHaveLength(2)
    expect(Number((await changed).index)).toBeGreaterThan(Number(before.index))
    await untilWaiters(agent, 4)
    await agent.close()
    for (const [{ index, body }, last] of others) expect(await last).toMatchObject({ status: 200, index, body })
  })

  it('reports the first instance of a service, and the disappearance of its last', async () => {
    const agent = await start()
    for (const [change, count] of [
      [() => agent.node.catalog.register({ name: 'web' }), 1],
      [() => agent.node.catalog.deregister('web'), 0],
    ] as const) {
      const [, next] = await watch(agent, 'catalog/service/web')
      await untilWaiters(agent, 1)
      change()
      expect(JSON.parse((await next).body)).toHaveLength(count)
    }
  })

  it('wakes a filtered list of services for a change that leaves names and tags alone', async () => {
    const agent = await start()
    agent.node.catalog.register({ name: 'web' })
    const [before, next] = await watch(agent, 'catalog/services?node-meta=rack:a')
    agent.node.catalog.updateNode({ meta: { rack: 'a' } })
    expect([before.body, (await next).body]).toEqual(['{}', '{"web":[]}'])
  })

  it('answers at the timeout with the same index, and at once for an index from another agent', async () => {
    const agent = await start()
    const { index } = await call(agent, 'catalog/nodes')
    for (const query of [`index=${index}&wait=10ms`, 'index=0', 'index=18446744073709551615'])
      expect(await call(agent, `catalog/nodes?${query}`)).toMatchObject({ status: 200, index })
  })

  it('drops a waiter whose client has disconnected', async () => {
    const agent = await start()
    const abort = new AbortController()
    const [, next] = await watch(agent, 'catalog/nodes', { signal: abort.signal })
    await untilWaiters(agent, 1)
    abort.abort()
    await expect(next).rejects.toThrow()
    await untilWaiters(agent, 0)
  })

  it('never reports an unsynchronized catalog as empty', async () => {
    const seed = await start({ name: 'seed' })
    const cutOff = await start({ name: 'b', join: '127.0.0.1:1' })
    seed.node.catalog.register({ name: 'web' })
    expect(await call(cutOff, 'health/service/web')).toMatchObject({
      status: 503,
      body: expect.stringMatching(/catalog/),
    })
    const waiting = json(cutOff, 'health/service/web')
    await cutOff.node.join(seed.node.address)
    expect(await waiting).toMatchObject([{ Node: { Node: 'seed' } }])
  })

  it('reports that it has lost most of the cluster, and for how long', async () => {
    const swim = { probeIntervalMs: 100, probeTimeoutMs: 50 }
    const a = await start({ swim })
    const peers = await Promise.all(['b', 'c'].map((name) => start({ name, swim, join: a.node.address })))
    await waitUntil('all are listed', async () => (await json<unknown[]>(a, 'catalog/nodes')).length === 3)
    expect((await call(a, 'catalog/nodes')).headers).toMatchObject({ 'x-consul-knownleader': 'true' })
    await Promise.all(peers.map((peer) => peer.close()))
    await waitUntil('the headers report it', async () => {
      const { headers } = await call(a, 'catalog/nodes')
      return headers['x-consul-knownleader'] === 'false' && Number(headers['x-consul-lastcontact']) > 0
    })
    expect(await json(a, 'health/state/critical')).toMatchObject([{ Node: 'b' }, { Node: 'c' }])
  })
})

describe('access to the Consul-compatible API', () => {
  const anonymous = { headers: {} }
  const withToken = { headers: { 'x-consul-token': SECRET } }
  const statuses = (agent: Agent, requests: readonly string[], options: CallOptions): Promise<number[]> =>
    Promise.all(
      requests.map(async (line) => {
        const [method = '', path = ''] = line.split(' ')
        const response = await open(agent, path, { ...options, method })
        response.destroy()
        return response.statusCode ?? 0
      }),
    )
  const READS = [
    ...['catalog/services', 'catalog/nodes', 'catalog/service/x', 'catalog/node/a', 'catalog/node-services/a'],
    ...['health/service/x', 'health/checks/x', 'health/node/a', 'health/state/any', 'sd/prometheus', 'status/leader'],
    ...['catalog/datacenters', 'coordinate/nodes', 'agent/self', 'agent/version', 'agent/members'],
  ].map((path) => `GET ${path}`)
  const PRIVILEGED = [
    ...['agent/host', 'agent/metrics', 'agent/monitor', 'event/list', 'operator/keyring'].map((path) => `GET ${path}`),
    ...['agent/leave', 'agent/reload', 'agent/join/x', 'agent/force-leave/x', 'event/fire/x', 'operator/keyring'].map(
      (path) => `PUT ${path}`,
    ),
  ]

  it('lets loopback discover services without a token, and says how to get one for the rest', async () => {
    const agent = await start()
    expect(await statuses(agent, READS, anonymous)).toEqual(READS.map(() => 200))
    expect(await statuses(agent, PRIVILEGED, anonymous)).toEqual(PRIVILEGED.map(() => 403))
    expect((await call(agent, 'agent/host', anonymous)).body).toMatch(/'agent:read' on "a".*"hearsay token"/)
    expect((await call(agent, 'catalog/nodes', withToken)).body).toMatch(/^ACL not found/)
    const locked = await start({ acl: { anonymous: [] } })
    expect(await statuses(locked, READS, anonymous)).toEqual(READS.map(() => 403))
  })

  it('takes the token from the query, then from X-Consul-Token, then from a bearer header', async () => {
    const agent = await start()
    const status = async (query: string, headers: Record<string, string>): Promise<number> =>
      (await call(agent, `agent/host?${query}`, { headers })).status
    expect(await status(`token=${agent.token}`, { 'x-consul-token': 'bad' })).toBe(200)
    expect(await status('', { 'x-consul-token': 'bad', authorization: `Bearer ${agent.token}` })).toBe(403)
    expect(await status('token=', { authorization: `Bearer ${agent.token}` })).toBe(200)
    expect((await call(agent, 'catalog/nodes', { headers: { authorization: 'Basic Og==' } })).status).toBe(200)
  })

  it('shows a token only what its rules allow, even if the answer is cached for another token', async () => {
    const secretSha256 = createHash('sha256').update(SECRET).digest('hex')
    const rules = ['service:web*:read', 'service:d:read', 'node:a:read', 'operator::read']
    const agent = await start({ acl: { anonymous: [], tokens: { app: { secretSha256, rules } } } })
    for (const name of ['web-1', 'db']) agent.node.catalog.register({ name, checks: [{ id: name, status: 'passing' }] })
    agent.node.catalog.registerNode({ name: 'hidden', address: '10.0.0.1', services: [{ name: 'web-1' }] })
    const lists = ['catalog/services', 'catalog/nodes', 'catalog/node/a', 'health/service/web-1', 'health/state/any']
    for (const path of [...lists, 'sd/prometheus']) {
      expect((await call(agent, path)).body).toMatch(/"db"|"hidden"/)
      const { status, body, headers } = await call(agent, path, withToken)
      expect([path, status, headers['x-consul-results-filtered-by-acls']]).toEqual([path, 200, 'true'])
      expect(body).not.toMatch(/"db"|"hidden"/)
    }
    const denied = ['GET health/service/db', 'GET operator/keyring?raw', 'GET hearsay/members']
    expect(await statuses(agent, denied, { headers: { authorization: `Bearer ${SECRET}` } })).toEqual([403, 403, 401])
  })

  it('keeps web pages out, even if loopback is open', async () => {
    const agent = await start({ acl: { openLoopback: true, hosts: ['Consul'] } })
    const cases: [Record<string, string>, number][] = [
      [{ 'x-consul-token': 'ignored' }, 200],
      [{ host: 'consul:8500' }, 200],
      [{ host: 'rebound.example', 'x-consul-token': agent.token }, 200],
      [{ host: 'rebound.example' }, 403],
      [{ host: 'rebound.example', 'x-consul-token': 'ignored' }, 403],
      [{ origin: 'https://page.example' }, 403],
      [{ 'sec-fetch-site': 'cross-site' }, 403],
    ]
    for (const [headers, status] of cases)
      expect([headers, (await call(agent, 'agent/host', { headers })).status]).toEqual([headers, status])
  })

  it.each([
    [{ anonymous: ['service:read'] }, /the rule "service:read" must be/],
    [{ anonymous: 'node::read' }, /anonymous is a string, but must be an array/],
    [{ token: {} }, /did you mean "tokens"/],
    [{ tokens: { a: { secret: 'short', rules: [] } } }, /needs either "secret"/],
    [{ tokens: { a: { secret: SECRET } } }, /needs "rules"/],
    [{ tokens: { a: { secret: SECRET, rules: [] }, b: { secret: SECRET, rules: [] } } }, /the same secret/],
  ])('rejects the option %j', async (acl, message) => {
    await expect(start({ acl: acl as AgentOptions['acl'] })).rejects.toThrow(message)
  })

  it('reloads a changed secret, and keeps its rules if the new ones are invalid', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-acl-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const file = join(folder, 'hearsay.json')
    const secretFile = join(folder, 'token')
    const configure = (secret: string, rule: string): void => {
      writeFileSync(secretFile, `${secret}\n`)
      writeFileSync(file, JSON.stringify({ acl: { tokens: { ops: { secretFile, rules: [rule] } } } }))
    }
    configure(SECRET, 'agent::write')
    const { config, settings } = await LiveConfig.load({ flags: {}, environment: {}, file })
    const logger = openLog({ level: 'error', format: 'text' })
    const agent = await start({ ...agentOptions(settings), reload: (node, to) => config.reload(node, logger, to) })
    const reload = (): Promise<Answer> => call(agent, 'agent/reload', { ...withToken, method: 'PUT' })
    configure(SECRET, 'agent::wirte')
    expect(await reload()).toMatchObject({ status: 500, body: expect.stringMatching(/hearsay.json:1.*agent::wirte/) })
    // regression: failed-reload-is-invisible-until-restart
    expect(agent.node.findings()).toMatchObject([{ code: 'ERR_BAD_CONFIG', message: expect.stringContaining('wirte') }])
    configure(`new-${SECRET}`, 'agent::write')
    expect([(await reload()).status, (await reload()).status]).toEqual([200, 403])
    expect(agent.node.findings()).toEqual([])
  })
})

describe('the other Consul endpoints', () => {
  const put = { method: 'PUT' }

  it('joins, delivers events to the members that match, and leaves', async () => {
    const a = await start()
    const b = await start({ name: 'b' })
    expect(await call(a, 'agent/join/127.0.0.1%3A1', put)).toMatchObject({ status: 500 })
    expect(await call(a, `agent/join/${encodeURIComponent(b.node.address)}`, put)).toMatchObject({
      status: 200,
      body: '',
    })
    const [, next] = await watch(b, 'event/list')
    a.node.sendEvent('consul:event:damaged', 'not msgpack')
    await call(a, 'event/fire/for-a?node=^a$', put)
    const { ID } = await json<{ ID: string }>(a, 'event/fire/deploy', { ...put, body: 'v2' })
    expect(JSON.parse((await next).body)).toMatchObject([{ ID, Name: 'deploy', Payload: 'djI=' }])
    const halves = Buffer.from(ID.replaceAll('-', ''), 'hex')
    expect((await next).index).toBe(String(halves.readBigUInt64BE(0) ^ halves.readBigUInt64BE(8)))
    expect((await call(a, 'event/fire/_rexec', put)).status).toBe(400)
    for (let i = 0; i < 255; i++) a.node.sendEvent('consul:event:x', eventPayload(i))
    await waitUntil('the oldest event is forgotten', async () => !(await call(a, 'event/list')).body.includes('for-a'))
    expect(await json(a, 'event/list')).toHaveLength(256)
    expect((await call(b, 'agent/leave', put)).status).toBe(200)
    await waitUntil('b has left', () => a.node.member('b')?.status === 'left')
    expect(await json(a, 'agent/members')).toMatchObject([{ Name: 'a', Addr: '127.0.0.1', Status: 1 }, { Status: 3 }])
    await call(a, 'agent/force-leave/b?prune', put)
    expect(await json(a, 'agent/members')).toHaveLength(1)
  })

  it('changes keys, and lists them only on request', async () => {
    const [old, Key] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString('base64')) as [string, string]
    const agent = await start({ key: old })
    const change = async (method: string, key: string): Promise<number> =>
      (await call(agent, 'operator/keyring', { method, body: JSON.stringify({ key }), headers: lengthOf(key) })).status
    const lengthOf = (key: string): Record<string, string> => ({
      'x-consul-token': agent.token,
      'content-length': String(key.length + 10),
    })
    expect([await change('POST', Key), await change('PUT', Key), await change('DELETE', old)]).toEqual([200, 200, 200])
    expect(await change('DELETE', Key)).toBe(500)
    expect((await call(agent, 'operator/keyring')).body).not.toContain(Key)
    expect(await json(agent, 'operator/keyring?raw')).toMatchObject([{ Keys: { [Key]: 1 }, NumNodes: 1 }])
  })

  it('lists Prometheus targets, puts the nearest node first, and serves metrics and the log', async () => {
    const agent = await start({ name: 'z' })
    agent.node.catalog.register({ name: 'web', port: 80, address: '::1', tags: ['a'], meta: { 'x-y': '1' } })
    agent.node.catalog.registerNode({ name: 'far', address: '10.0.0.1', services: [{ name: 'web' }, { name: 'db' }] })
    const labels = { __meta_hearsay_service: 'web', __meta_hearsay_service_metadata_x_y: '1' }
    expect(await json(agent, 'sd/prometheus?service=web&tag=a')).toMatchObject([{ targets: ['[::1]:80'], labels }])
    expect(await json(agent, 'sd/prometheus')).toHaveLength(3)
    expect(await json(agent, 'catalog/service/web')).toMatchObject([{ Node: 'far' }, { Node: 'z' }])
    expect(await json(agent, 'catalog/service/web?near=_agent')).toMatchObject([{ Node: 'z' }, { Node: 'far' }])
    expect((await call(agent, 'agent/metrics?format=prometheus')).body).toContain('route="/v1/catalog/service/"')
    expect((await call(agent, 'agent/metrics')).body).toContain('"Name":"hearsay_')
    const log = await open(agent, 'agent/monitor?logjson')
    await start({ name: 'b', join: agent.node.address })
    for await (const lines of log) if (String(lines).includes('"@message":"member joined"')) return
    expect.unreachable()
  })

  it('explains what it does not serve', async () => {
    const agent = await start()
    const cases: [string, number, RegExp][] = [
      ['connect/ca/roots', 404, /does not implement Consul's service mesh/],
      ['snapshot', 404, /does not implement/],
      ['acl/token/self', 401, /^ACL support disabled/],
      ['catalog/service/%zz', 400, /percent-encoded/],
      ['catalog/nodes?dc=dc9', 500, /^No path to datacenter/],
    ]
    for (const [path, status, body] of cases)
      expect(await call(agent, path)).toMatchObject({ status, body: expect.stringMatching(body) })
  })
})

/** A msgpack map with only an `ID`. */
function eventPayload(number: number): Buffer {
  const id = `00000000-0000-0000-0000-${String(number).padStart(12, '0')}`
  return Buffer.from(`\x81\xa2ID\xda\x00\x24${id}`, 'latin1')
}
