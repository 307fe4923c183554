import { subscribe } from 'node:diagnostics_channel'
import { readFileSync } from 'node:fs'
import { Readable } from 'node:stream'
import { Validator } from '@seriousme/openapi-schema-validator'
import { Ajv2020 } from 'ajv/dist/2020.js'
import type { FastifyInstance } from 'fastify'
import { createKeyPair, createNode, createRevocation } from 'hearsay'
import { ring, shardedMap } from 'hearsay/plugins'
import { afterAll, describe, expect, it } from 'vitest'
import { fetchApi } from '../../../../test/support/fetch-api.ts'
import { silenceData } from '../../../../test/support/silence-part.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { jsonLines } from '../json-lines.ts'
import { type Agent, type AgentOptions, createAgent, openLog } from '../index.ts'

type Content = Record<string, { schema?: object }>
interface Operation {
  security?: unknown[]
  parameters?: { name: string }[]
  requestBody?: { content: Content }
  responses: Record<string, { content: Content }>
}
interface Document {
  paths: Record<string, Record<string, Operation>>
  components: { responses: { Error: { content: Content } } }
}

const PREFIX = '/v1/hearsay/'
const text = readFileSync(new URL('../../openapi.json', import.meta.url), 'utf8')
/** With closed objects, so that an undocumented field fails. */
const document = JSON.parse(text.replaceAll('#/components', 'api#/components'), (_key, value) =>
  value?.type === 'object' ? { additionalProperties: value.properties === undefined, ...value } : value,
) as Document
const operations = new Map(
  Object.entries(document.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, one]) => [`${method.toUpperCase()} ${path.slice(PREFIX.length)}`, one]),
  ),
)
const ajv = new Ajv2020({ strict: false, inlineRefs: false, code: { optimize: false } }).addSchema(document, 'api')

const served = new Set<string>()
subscribe('fastify.initialization', (message) => {
  ;(message as { fastify: FastifyInstance }).fastify.addHook('onRoute', ({ method, url }) => {
    if (method !== 'HEAD' && url.startsWith(PREFIX)) served.add(`${String(method)} ${url.slice(PREFIX.length)}`)
  })
})

const running: { close(): Promise<void> }[] = []
afterAll(() => Promise.all(running.map((one) => one.close())))

async function start(name: string, options: AgentOptions = {}): Promise<Agent> {
  const agent = await createAgent({ name, bind: '127.0.0.1:0', http: '127.0.0.1:0', ...options })
  running.push(agent)
  return agent
}

function expectMatch(route: string, schema: object | undefined, value: unknown): void {
  const validate = ajv.compile(schema ?? false)
  expect(validate(value) ? [] : validate.errors, `${route}: ${JSON.stringify(value).slice(0, 500)}`).toEqual([])
}

const verified = new Set<string>()

/** Sends a request, and checks it and its response against the document. An endless stream ends after `maxLines`. */
async function call(agent: Agent, request: string, body?: object, { status = 200, maxLines = Infinity } = {}) {
  const [method = '', target = ''] = request.split(' ')
  const [route = '', query] = request.split('?')
  const { parameters = [], requestBody, responses } = operations.get(route) as Operation
  expect(parameters.map(({ name }) => name)).toEqual(expect.arrayContaining([...new URLSearchParams(query).keys()]))
  const isBytes = body instanceof Uint8Array
  const type = isBytes ? 'application/octet-stream' : 'application/json'
  if (body !== undefined && !isBytes) expectMatch(route, requestBody?.content[type]?.schema, body)
  const sent = body && { headers: { 'content-type': type }, body: isBytes ? body : JSON.stringify(body) }
  const response = await fetchApi(agent, target, { method, ...sent })
  if (response.status !== status) expect.fail(`${request}: ${response.status} ${await response.text()}`)
  const mediaType = response.headers.get('content-type')?.split(';')[0] ?? ''
  const { content } = responses[status] ?? document.components.responses.Error
  expect(Object.keys(content)).toEqual([mediaType])
  const values: unknown[] = []
  if (mediaType === 'application/json') values.push(await response.json())
  else if (mediaType === 'application/octet-stream') values.push(new Uint8Array(await response.arrayBuffer()))
  else for await (const line of jsonLines(Readable.fromWeb(response.body!))) if (values.push(line) === maxLines) break
  for (const value of values) if (!(value instanceof Uint8Array)) expectMatch(route, content[mediaType]?.schema, value)
  if (status === 200 && values.length > 0) verified.add(route)
  return values[0] as Record<string, string>
}

/** Reads a line of a stream, while `cause` is repeated. */
async function firstLine(agent: Agent, request: string, cause: () => unknown): Promise<Record<string, string>> {
  const timer = setInterval(cause, 20)
  return call(agent, request, undefined, { maxLines: 1 }).finally(() => clearInterval(timer))
}

describe('the OpenAPI document', () => {
  it('is valid, is served, and lists exactly the routes of the agent and their need for a token', async () => {
    expect(await new Validator().validate(JSON.parse(text))).toEqual({ valid: true })
    const agent = await start('a')
    expect(await call(agent, 'GET openapi.json')).toEqual(JSON.parse(text))
    expect([...operations.keys()].sort()).toEqual([...served].sort())
    for (const [route, { security }] of operations) {
      const [method = '', path = ''] = route.split(' ')
      const { status } = await fetch(`http://${agent.httpAddress}${PREFIX}${path}`, { method })
      expect([route, status === 401]).toEqual([route, security === undefined])
    }
  })

  it('describes the responses of every route', async () => {
    const key = Buffer.alloc(32, 1).toString('base64')
    const common = { key, serf: { leavePropagateMs: 20 }, swim: { probeIntervalMs: 500 }, stores: { default: {} } }
    const logger = openLog({ level: 'error', format: 'json' })
    const reload = () => Promise.resolve({ applied: [], needRestart: ['bind'] })
    const a = await start('a', { ...common, logger, reload, zone: 'x', partition: { expected: 2 } })
    const b = await start('b', common)
    await call(a, 'POST bootstrap')
    await call(a, 'POST join', { addresses: [b.node.address, '127.0.0.1:1'] })
    await callMessageRoutes(a, b)
    await callStoreRoutes(a)
    a.node.partition?.forgetMissing()
    await waitUntil('a has its vote', () => a.node.partition?.isReady === true)
    await waitUntil('a has probed b', () => a.node.coordinate('b') !== undefined)
    const reads = 'members tags coordinates rtt?a=b stores keys status info stats why?node=b&all=true views view?of=b'
    const more = `quarantine doctor probes dns?name=a.node.consul debug log-level health/live health/ready identity?challenge=${'a'.repeat(16)}`
    await Promise.all(`${reads} ${more}`.split(' ').map((path) => call(a, `GET ${path}`)))
    for (const method of ['GET', 'POST']) await call(a, `${method} doctor/latest`)
    await call(a, `GET feed?since=${(await call(a, 'GET feed'))['cursor']}`)
    for (const route of ['GET matrix', 'GET topology', 'POST test-message']) await call(a, route)
    await call(a, 'GET why?node=nobody', undefined, { status: 404 })
    await call(a, 'PUT tags', { tags: { role: 'web' } })
    await call(a, 'PATCH tags', { delete: ['role'] })
    await call(a, 'PUT log-level', { level: 'error' })
    for (const action of ['add', 'release']) await call(a, 'POST quarantine', { action, name: 'b' })
    for (const route of ['POST config/reload', 'POST read-only-token']) await call(a, route)
    for (const method of ['POST', 'DELETE']) await call(a, `${method} session`)
    const other = { key: Buffer.alloc(32, 2).toString('base64') }
    for (const action of ['install', 'remove']) await call(a, `POST keys/${action}`, other)
    await call(a, 'POST keys/use', { key })
    await call(a, 'POST keys/rotate', {})
    await call(b, 'POST leave')
    await call(a, 'POST remove', { name: 'b', prune: true, force: true })
    await Promise.all([callBrowseRoutes(), callRingRoutes(), callEvidenceRoutes(), callAlertmanagerRoutes()])
    expect([...operations.keys()].filter((route) => !verified.has(route))).toEqual(['GET store/quarantine'])
  })
})

async function callMessageRoutes(a: Agent, b: Agent): Promise<void> {
  await call(a, 'POST event', { name: 'deploy', payload: 'v1' })
  await firstLine(a, 'GET subscribe?topic=orders', () => a.node.topic('orders').publish('x'))
  const { id } = await call(a, 'POST publish', { topic: 'orders', payloadBase64: '/w==' })
  await call(a, `GET trace?id=${id}`)
  const { query } = await firstLine(a, 'GET events?types=query', () => b.node.query('version', ''))
  await call(a, 'POST respond', { id: (query as unknown as { id: string }).id, payload: '1' })
  await call(a, 'POST query', { name: 'version', ack: true, timeoutMs: 100 })
}

async function callStoreRoutes(a: Agent): Promise<void> {
  await call(a, 'PUT store', { key: 'k', payload: 'v', replicas: 2 })
  for (const path of ['store?key=k', 'store/entries', 'store/quarantine']) await call(a, `GET ${path}`)
  await call(a, 'GET store/watch?since=0', undefined, { maxLines: 1 })
  await call(a, 'POST store/compare', { with: 'b' })
  const backup = await call(a, 'GET store/backup?force=true')
  await call(a, 'DELETE store?key=k')
  await call(a, 'POST store/accept-data-loss', {})
  await call(a, 'POST store/restore?mode=overwrite&dryRun=true', backup)
  for (const action of ['restore', 'discard']) await call(a, `POST store/quarantine/${action}`, { prefix: '' })
}

async function callBrowseRoutes(): Promise<void> {
  const services = [{ name: 'web', checks: [{ ttlMs: 60_000 }] }]
  const agent = await start('a', { services, strongStore: { embedded: 'a' } })
  await (await agent.store('s')).set('k', 'v')
  await call(agent, 'PUT kv', { key: 'k', payload: 'v', cas: 0 })
  await firstLine(agent, 'GET tail?topic=t', () => agent.node.topic('t').publish('x'))
  const request = { method: 'PUT', headers: { 'x-consul-token': agent.token } }
  const session = await fetch(`http://${agent.httpAddress}/v1/session/create`, request)
  const reads =
    'cluster-stores services service?name=web topics?name=t store/keys?store=s store/value?store=s&key=k kv/keys kv?key=k kv/sessions'
  for (const path of reads.split(' ')) await call(agent, `GET ${path}`)
  await call(agent, 'DELETE kv?key=k')
  await call(agent, `DELETE kv/session?id=${((await session.json()) as { ID: string }).ID}`)
}

async function callRingRoutes(): Promise<void> {
  const agent = await start('a')
  const node = await createNode({ name: 'owner', bind: '127.0.0.1:0', plugins: [ring(), shardedMap()] })
  running.push(node)
  await node.shardedMap('users').set('k', 1)
  await node.ring('carts', { handle: () => '' }).ready()
  await agent.node.join(node.address)
  await call(agent, 'POST map/restore?name=users', await call(agent, 'GET map/backup?name=users'))
  for (const path of ['rings', 'ring?name=carts', 'ring/owners?name=carts&key=k']) await call(agent, `GET ${path}`)
  for (const path of ['maps', 'map/keys?name=users&limit=1', 'map/entries?name=users', 'map/imported?name=users'])
    await call(agent, `GET ${path}`)
  await call(agent, 'PUT map', { name: 'users', key: 'k', payload: '2', ttlMs: 60_000, if: 'present' })
  for (const method of ['GET', 'DELETE']) await call(agent, `${method} map?name=users&key=k`)
}

async function callEvidenceRoutes(): Promise<void> {
  const { privateKey, publicKey } = createKeyPair()
  const other = createKeyPair()
  const strict = { privateKey, operators: [publicKey], allow: { a: publicKey } }
  const agent = await start('a', { key: Buffer.alloc(32), strict })
  await call(agent, 'POST revoke', {
    revocation: createRevocation({ publicKey: other.publicKey, operatorKey: privateKey }),
  })
  await call(agent, 'GET evidence')
}

async function callAlertmanagerRoutes(): Promise<void> {
  const agent = await start('a', { dialect: 'alertmanager' })
  agent.node.alertmanager?.share({ key: 'sil', data: silenceData({ id: 'x', updatedAt: 5, comment: 'new disks' }) })
  for (const path of ['silences', 'alerts']) await call(agent, `GET alertmanager/${path}`)
}
