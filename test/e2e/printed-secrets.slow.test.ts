import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import * as grpc from '@grpc/grpc-js'
import { BentoCache, bentostore } from 'bentocache'
import { memoryDriver } from 'bentocache/drivers/memory'
import Fastify from 'fastify'
import * as hearsay from 'hearsay'
import { agentOptions, checkConfig, createAgent, LiveConfig } from 'hearsay-agent'
import * as extras from 'hearsay-extras'
import { alertmanager } from 'hearsay-extras/alertmanager'
import { withHearsayBus } from 'hearsay/bentocache'
import { RateLimitStore } from 'hearsay/express-rate-limit'
import { SessionStore } from 'hearsay/express-session'
import { fastifyHearsay } from 'hearsay/fastify'
import { createStore } from 'hearsay/fastify-rate-limit'
import { HearsayPubSub } from 'hearsay/graphql-subscriptions'
import { grpcResolver } from 'hearsay/grpc'
import { forwardToOwner } from 'hearsay/http'
import { hearsayStorage } from 'hearsay/better-auth'
import { KeyvStore } from 'hearsay/keyv'
import { hearsayDriver } from 'hearsay/unstorage'
import { ThrottlerStore } from 'hearsay/nestjs-throttler'
import { openTelemetry } from 'hearsay/opentelemetry'
import type { AnyPlugin, Plugin, PluginContext } from 'hearsay/plugin-api'
import * as plugins from 'hearsay/plugins'
import { prometheus } from 'hearsay/prom-client'
import { RateLimiterHearsay } from 'hearsay/rate-limiter-flexible'
import { createAdapter } from 'hearsay/socket.io'
import { virtualNetwork } from 'hearsay/testing'
import { YjsDocument } from 'hearsay/yjs'
import { Registry } from 'prom-client'
import { Server } from 'socket.io'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { AgentClient } from '../../packages/agent/src/cli/agent-client.ts'
import { readHttpsFiles } from '../../packages/agent/src/http/https.ts'
import { PRINTERS, SecretFinder } from '../support/printed-secrets.ts'

const bytesOf = (name: string): Buffer => createHash('sha256').update(name).digest()
const textOf = (name: string): string => bytesOf(name).toString('hex').slice(0, 24)

const KEY = bytesOf('cluster').toString('base64')
const NEXT_KEY = bytesOf('next').toString('base64')
const PASSWORD = textOf('password')
const TOKEN = textOf('token')
const PAIRS = { a: hearsay.createKeyPair(), b: hearsay.createKeyPair(), operator: hearsay.createKeyPair() }
const SECRETS = {
  'cluster key': bytesOf('cluster'),
  'next key': bytesOf('next'),
  password: PASSWORD,
  token: TOKEN,
  ...Object.fromEntries(
    Object.entries(PAIRS).map(([name, { privateKey }]) => [`${name}'s key`, Buffer.from(privateKey.slice(-64), 'hex')]),
  ),
}
const finder = new SecretFinder(SECRETS)
const folder = mkdtempSync(join(tmpdir(), 'hearsay-secrets-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

function fileWith(name: string, text: string): string {
  writeFileSync(join(folder, name), text, { mode: 0o600 })
  return join(folder, name)
}

async function expectNoSecrets(objects: Readonly<Record<string, unknown>>, by = finder): Promise<void> {
  expect(await by.reachable(objects)).toEqual([])
  expect(by.printed(objects)).toEqual([])
}

async function errorOf(call: () => unknown): Promise<unknown> {
  try {
    await call()
  } catch (error) {
    return error
  }
  throw new Error(`${String(call)} did not fail`)
}

/** Starts a server that refuses every request, except a login to etcd. */
async function refusingServer(): Promise<{ url: string; credentials: string[] }> {
  const credentials: string[] = []
  const server = createServer(({ url, headers }, response) => {
    credentials.push(headers.authorization ?? '')
    if (url === '/v3/auth/authenticate') response.end(JSON.stringify({ token: TOKEN }))
    else response.writeHead(403).end(JSON.stringify({ code: 7, message: 'permission denied' }))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, credentials }
}

it('finds a secret in each encoding and hiding place', async () => {
  const key = bytesOf('cluster')
  const hidden = new (class {
    get key(): string {
      return KEY
    }
  })()
  const objects = {
    hidden,
    buffer: key,
    bytes: new Uint8Array(key),
    map: new Map([[1, key.toString('hex')]]),
    promise: Promise.resolve(TOKEN),
  }
  expect(await finder.reachable(objects)).toHaveLength(5)
  for (const [name, value] of Object.entries(objects)) expect(finder.printed({ [name]: value })).not.toEqual([])
})

describe('a node with every plugin', () => {
  const contexts: PluginContext[] = []
  const events: unknown[] = []
  const registry = new Registry()
  const spy: Plugin = {
    name: 'spy',
    setup(context) {
      contexts.push(context)
      context.onEvent((event) => events.push(event))
      return {}
    },
  }
  const start = (name: 'a' | 'b', seeds: string[]) =>
    hearsay.createNode({
      name,
      bind: '127.0.0.1:0',
      join: seeds,
      key: KEY,
      dataDir: join(folder, name),
      strict: {
        privateKey: PAIRS[name].privateKey,
        operators: [PAIRS.operator.publicKey],
        allow: { a: PAIRS.a.publicKey, b: PAIRS.b.publicKey },
      },
      plugins: [
        plugins.cache(),
        plugins.catalog(),
        plugins.crdt(),
        plugins.crossValidation(),
        plugins.embeddedStore({ server: 'a' }),
        plugins.federation(),
        plugins.payloads(),
        plugins.ring(),
        plugins.shardedMap(),
        plugins.singleton(),
        plugins.store(),
        extras.clock(),
        extras.endpointState(),
        extras.gossipsub(),
        extras.mailbox(),
        extras.relay(),
        extras.rumor(),
        grpcResolver(grpc),
        openTelemetry(),
        prometheus({ registry: name === 'a' ? registry : new Registry() }),
        spy,
      ],
    })
  let a: Awaited<ReturnType<typeof start>>
  let b: typeof a

  beforeAll(async () => {
    a = await start('a', [])
    b = await start('b', [a.address, `exec:${process.execPath} -e 0 postgres://app:${PASSWORD}@db`])
    await b.ready()
    return () => Promise.all([a.close(), b.close()])
  })

  /** What each method of a node returns. A new method fails the test until it is listed here, or in `RETURN_NO_HANDLE`. */
  const METHODS: Readonly<Record<string, () => unknown>> = {
    acceptPayloads: () => a.acceptPayloads(() => undefined),
    broadcast: () => a.broadcast('hi'),
    coordinate: () => a.coordinate(),
    proofs: () => a.proofs(),
    publicKeys: () => a.publicKeys(),
    revocations: () => a.revocations(),
    sendEvent: () => a.sendEvent('deploy'),
    sendTestMessage: () => a.sendTestMessage(),
    trace: async () => a.trace((await a.broadcast('hi')).id),
    aggregate: () => a.aggregate('load'),
    aggregates: () => a.aggregates(),
    cache: () => a.cache('pages', { redis: Object.assign({ eval: async () => null }, { password: PASSWORD }) }),
    crdt: () => a.crdt('hits', hearsay.PnCounter),
    events: () => a.events(),
    findings: () => b.findings(),
    handle: () => a.handle('echo', (request) => request),
    mailbox: () => a.mailbox('inbox'),
    members: () => a.members(),
    query: () => a.query('uptime'),
    ring: () => a.ring('rooms', { state: new Map(), handle: () => 1, balance: true }),
    shardedMap: () => a.shardedMap('sessions'),
    share: () => a.share(fileWith('shared', 'data')),
    singleton: () => a.singleton('cron', () => {}),
    stats: () => a.stats(),
    store: () => a.store('flags'),
    stores: () => a.stores(),
    topic: () => a.topic('news'),
  }
  const RETURN_NO_HANDLE: readonly string[] = ['acceptDataLoss', 'remove', 'request', 'fetch', 'revoke', 'rtt']

  /** The objects of each entry point. */
  const ENTRY_POINTS: Readonly<Record<string, () => unknown>> = {
    '.': () => [a, b, events, hearsay.createProbes(a)],
    './bentocache': () =>
      new BentoCache({
        default: 'l1',
        stores: { l1: withHearsayBus(a, bentostore().useL1Layer(memoryDriver())) },
      }).use(),
    './better-auth': () => hearsayStorage(a.shardedMap('auth')),
    './express-rate-limit': () => new RateLimitStore(a.shardedMap('limits')),
    './express-session': () => new SessionStore(a.shardedMap('sessions')),
    './fastify': async () => [await Fastify().register(fastifyHearsay, { node: b })],
    './fastify-rate-limit': () => new (createStore(a.shardedMap('limits')))({}),
    './graphql-subscriptions': () => {
      const engine = new HearsayPubSub(a)
      return [engine, engine.asyncIterableIterator('news')]
    },
    './grpc': () => grpcResolver(grpc),
    './http': () => forwardToOwner(a.ring('forwarding'), { key: () => 'k' }),
    './keyv': () => new KeyvStore(a.shardedMap('keyv')),
    './nestjs-throttler': () => new ThrottlerStore(a.shardedMap('limits')),
    './opentelemetry': () => openTelemetry(),
    './plugin-api': () => contexts,
    './prom-client': async () => [registry, await registry.metrics()],
    './rate-limiter-flexible': () =>
      new RateLimiterHearsay({ storeClient: a.shardedMap('limits'), points: 1, duration: 1 }),
    // The getters of socket.io's own namespace return new objects without end.
    './socket.io': () =>
      Object.entries(new Server({ adapter: createAdapter(a) }).of('/').adapter).filter(([name]) => name !== 'nsp'),
    async './testing'() {
      const net = virtualNetwork({ plugins: [plugins.shardedMap(), plugins.witness(), alertmanager()] as AnyPlugin[] })
      return [net, await net.createNode({ key: KEY, dialect: 'alertmanager' })]
    },
    './unstorage': () => hearsayDriver(a.shardedMap('unstorage')),
    './yjs': () => a.crdt('notes', YjsDocument),
  }

  it('is tested with every plugin, method and entry point', () => {
    const source = readFileSync(import.meta.filename, 'utf8')
    const defaults = ['aggregate', 'evidence', 'partition', 'reputation', 'rpc', 'serf', 'topics']
    const factories = [
      ...Object.keys(plugins).map((name) => `plugins.${name}`),
      ...Object.keys(extras).map((name) => `extras.${name}`),
    ]
    const unused = factories.filter((name) => /\.[a-z]/.test(name) && !source.includes(`${name}(`))
    expect(unused.sort()).toEqual(defaults.map((name) => `plugins.${name}`))
    const methods = Object.getOwnPropertyNames(a).filter((name) => typeof Reflect.get(a, name) === 'function')
    expect(methods.filter((name) => !(name in METHODS) && !RETURN_NO_HANDLE.includes(name))).toEqual([])
    const { exports } = JSON.parse(readFileSync('packages/hearsay/package.json', 'utf8')) as { exports: object }
    const others = Object.keys(exports).filter((name) => !(name in ENTRY_POINTS) && !name.startsWith('./unstable'))
    expect(others.sort()).toEqual(['./core', './internal/*.js', './package.json', './plugins'])
  })

  it.each(Object.entries({ ...METHODS, ...ENTRY_POINTS }))('has no secret in %s', async (name, open) => {
    await expectNoSecrets({ [name]: await open() })
  })

  it('has no secret in what its handles return', async () => {
    const flags = await a.store('flags')
    const topic = b.topic('news')
    const messages = topic.messages()
    const options = { operatorKey: PAIRS.operator.privateKey }
    const steps: unknown[] = []
    for await (const step of a.keys.rotate({ ...options, key: NEXT_KEY })) steps.push(step)
    const asked = once(b, 'query')
    a.query('status')
    await expectNoSecrets({
      steps,
      keys: [await a.keys.list(), await a.keys.install(KEY, options), await a.keys.remove(KEY, options)],
      refusals: [await errorOf(() => a.keys.remove(NEXT_KEY, options)), await errorOf(() => a.keys.use(KEY, options))],
      query: await asked,
      topic: [await a.topic('news').publish('hi'), await messages.next(), messages],
      store: [await flags.set('k', 'v'), flags.get('k'), flags.session(), flags.watch()],
      hold: await a.ring('locks', { handle: () => 1 }).acquire('k'),
      map: [await a.shardedMap('sessions').set('k', 1), await a.shardedMap('sessions').getEntry('k')],
      gossipsub: a.gossipsub.subscribe('news'),
      lease: await b.strongStore.grantLease(10_000),
      errors: [await errorOf(() => a.request('b', 'missing'))],
      all: [a, b, contexts, events],
    })
  })

  it.each(['shardedMap', 'ring'] as const)('prints a short line for %s()', (method) => {
    const handle = method === 'ring' ? a.ring('short', { state: new Map(), handle: () => 1 }) : a.shardedMap('short')
    for (const print of Object.values(PRINTERS)) expect(print(handle)).toMatch(/^(?=.*short).{0,300}$/s)
  })
})

it('prints no key of a rotation without strict mode, in which queries carry the keys', async () => {
  const net = virtualNetwork()
  const seen: unknown[] = []
  const log = (...line: unknown[]): number => seen.push(line)
  const spy: Plugin = { name: 'spy', setup: (context) => (context.onEvent(log), { context }) }
  const logger = { debug: log, info: log, warn: log, error: log }
  const nodes = await net.createCluster(3, { key: KEY, logger, plugins: [spy] })
  const { keys } = nodes[0] as (typeof nodes)[number]
  const rotate = async (): Promise<void> => {
    seen.push(await errorOf(() => keys.use(NEXT_KEY)), await errorOf(() => keys.remove(KEY)))
    for await (const step of keys.rotate({ key: NEXT_KEY })) seen.push(step, await keys.list())
  }
  await net.settle(rotate())
  expect(seen).toContainEqual(expect.objectContaining({ phase: 'removed' }))
  await expectNoSecrets({ seen, nodes })
})

it('prints no secret of etcd', async () => {
  const { url, credentials } = await refusingServer()
  const store = hearsay.etcdStore({ endpoints: [url], user: 'app', password: PASSWORD })
  onTestFinished(() => store.close())
  const error = await errorOf(() => store.read({ prefix: '' }, { timeoutMs: 1000 }))
  expect(credentials).toContain(TOKEN)
  await expectNoSecrets({ store, error })
})

it('prints no secret of an agent or its client', async () => {
  const { url, credentials } = await refusingServer()
  const kubeconfig = {
    clusters: [{ name: 'c', cluster: { server: url, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'u', user: { token: TOKEN } }],
    contexts: [{ name: 'x', context: { cluster: 'c', user: 'u' } }],
    'current-context': 'x',
  }
  const logged: unknown[] = []
  const log = (...line: unknown[]): number => logged.push(line)
  await using agent = await createAgent({
    name: 'a',
    bind: '127.0.0.1:0',
    http: '127.0.0.1:0',
    rpc: '127.0.0.1:0',
    dns: false,
    key: KEY,
    wan: { bind: '127.0.0.1:0', key: NEXT_KEY },
    tokenDir: folder,
    rpcAuthKey: PASSWORD,
    acl: { tokens: { app: { secret: TOKEN, rules: [] } } },
    strongStore: { etcd: { endpoints: [url], user: 'app', password: PASSWORD } },
    witness: `postgres://app:${PASSWORD}@127.0.0.1:1/db`,
    kubernetes: { import: true, kubeconfig: fileWith('kubeconfig', JSON.stringify(kubeconfig)) },
    logger: { debug: log, info: log, warn: log, error: log },
  })
  await vi.waitFor(() => expect(credentials).toContain(`Bearer ${TOKEN}`), 20_000)
  const client = new AgentClient(agent.httpAddress as string, 10_000, { token: agent.token, verify: true })
  const refused = await errorOf(() =>
    new AgentClient(client.address, 10_000, { token: PASSWORD, verify: false }).members(),
  )
  const objects = {
    agent,
    info: agent.info(),
    status: agent.status(),
    store: await agent.store('s'),
    client,
    refused,
    logged,
  }
  await expectNoSecrets(objects, new SecretFinder({ ...SECRETS, "the agent's token": agent.token }))
})

it('prints no secret of the options that it has loaded', async () => {
  const environment = {
    HEARSAY_KEY: KEY,
    HEARSAY_WITNESS: `postgres://app:${PASSWORD}@127.0.0.1:1/db`,
    HEARSAY_STRICT_KEY_FILE: fileWith('a.key', PAIRS.a.privateKey),
    HEARSAY_STRICT_OPERATORS: PAIRS.operator.publicKey,
  }
  const acl = { tokens: { app: { secretFile: fileWith('token', TOKEN), rules: [] } } }
  const file = fileWith('agent.json', JSON.stringify({ acl, rpcAuthFile: fileWith('rpc', PASSWORD) }))
  const loaded = await LiveConfig.load({
    flags: {},
    environment: { ...environment, HEARSAY_WAN_KEY: NEXT_KEY, HEARSAY_WAN_BIND: '127.0.0.1:0' },
    file,
  })
  const options = hearsay.optionsFromEnv(environment)
  const ofAgent = agentOptions(loaded.settings)
  const checked = checkConfig(new Map([...loaded.settings].filter(([key]) => /^(key|acl|rpc)/.test(key))), file)
  expect(finder.printed({ options, copy: { ...options, witness: undefined }, loaded, ofAgent, checked })).toEqual([])
  expect(structuredClone(options)).toMatchObject({ key: [KEY], strict: { privateKey: PAIRS.a.privateKey } })
  expect({ ...ofAgent }).toMatchObject({
    key: [KEY],
    rpcAuthKey: PASSWORD,
    acl: { tokens: { app: { secret: TOKEN } } },
  })
})

describe('an error', () => {
  const pem = `-----BEGIN PRIVATE KEY-----\n${KEY}\n-----END PRIVATE KEY-----\n`
  const url = `postgres://app:${PASSWORD}@127.0.0.1/db`
  const node = (options: object) => () =>
    hearsay.createNode({ bind: '127.0.0.1:0', ...options }).then((started) => started.close())
  const agent = (options: object) => () =>
    createAgent({ bind: '127.0.0.1:0', http: false, rpc: false, dns: false, tokenDir: folder, ...options }).then(
      (started) => started.close(),
    )
  const load = (name: string, text: string) => async () =>
    agentOptions((await LiveConfig.load({ flags: {}, environment: {}, file: fileWith(name, text) })).settings)

  it.each<[string, () => unknown]>([
    ['a key with a typo', node({ key: `${KEY}!` })],
    ['a key in the place of the options', () => hearsay.createNode(KEY as never)],
    ['a key under an unknown name', node({ secretKey: KEY })],
    ['a key as the keyring', node({ keyring: KEY })],
    ['a damaged keyring', node({ keyring: fileWith('keyring', `["${KEY}",]`) })],
    ['a private key as the cluster key', node({ key: PAIRS.a.privateKey })],
    [
      'a private key as a public key',
      node({ key: KEY, strict: { privateKey: PAIRS.a.privateKey, operators: [PAIRS.operator.privateKey] } }),
    ],
    ['a private key as the option strict', node({ key: KEY, strict: PAIRS.a.privateKey })],
    ['PEM in the place of a path', node({ tls: { cert: pem, key: pem, ca: pem } })],
    ['PEM for HTTPS', () => readHttpsFiles({ cert: fileWith('cert', ''), key: pem })],
    [
      'PEM for etcd',
      () =>
        hearsay
          .etcdStore({ endpoints: ['https://127.0.0.1:1'], tls: { cert: pem, key: pem } })
          .status({ timeoutMs: 200 }),
    ],
    ['a password in an endpoint', () => hearsay.etcdStore({ endpoints: [`http://app:${PASSWORD}@127.0.0.1:1`] })],
    ['a witness in an unsupported database', node({ witness: url.replace('postgres', 'mysql') })],
    ['a witness with an unescaped password', node({ witness: `postgres://app:1/${PASSWORD}@127.0.0.1/db` })],
    ['a witness in etcd with a password', node({ witness: `etcd:http://127.0.0.1:1?user=a&password=${PASSWORD}` })],
    ['a password as its file', node({ witness: `etcd:http://127.0.0.1:1?user=a&passwordFile=${PASSWORD}` })],
    ['a witness as its file', () => hearsay.optionsFromEnv({ HEARSAY_WITNESS_FILE: url })],
    ['a witness of a virtual node', () => virtualNetwork().createNode({ witness: url })],
    ['a URL as a pool', () => hearsay.postgresRecord(url as never)],
    ['a URL as a seed', node({ join: url })],
    ['a seed command that needs a shell', node({ join: `exec:psql ${url} | sort` })],
    ['a token with bad rules', agent({ acl: { tokens: { app: { secret: TOKEN, rules: 7 } } } })],
    ['a token without rules', agent({ acl: { tokens: { app: TOKEN } } })],
    [
      'a kubeconfig as text',
      agent({ kubernetes: { import: true, kubeconfig: `users:\n- user: { token: ${TOKEN} }` } }),
    ],
    ['damaged YAML', load('damaged.yaml', `acl: { tokens: { app: { secret: ${TOKEN} ]`)],
    ['damaged JSON', load('damaged.json', `{ "acl": { "tokens": { "app": { "secret": ${TOKEN} `)],
  ])('does not quote %s', async (_, call) => expectNoSecrets({ error: await errorOf(call) }))
})
