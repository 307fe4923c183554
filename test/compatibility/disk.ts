import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Mailbox, mailbox } from 'hearsay-extras'
import { alertmanager } from 'hearsay-extras/alertmanager'
import { type Agent, createAgent } from '../../packages/agent/src/index.ts'
import { hearsayStorage } from '../../packages/hearsay/src/adapters/better-auth/index.ts'
import { RateLimitStore } from '../../packages/hearsay/src/adapters/express-rate-limit/index.ts'
import { SessionStore } from '../../packages/hearsay/src/adapters/express-session/index.ts'
import { KeyvStore } from '../../packages/hearsay/src/adapters/keyv/index.ts'
import { hearsayDriver } from '../../packages/hearsay/src/adapters/unstorage/index.ts'
import { createNode, createRevocation, GCounter } from '../../packages/hearsay/src/index.ts'
import { embeddedStore, shardedMap } from '../../packages/hearsay/src/plugins.ts'
import { createReplayFile, type ReplayFile, stringifyReplayFile } from '../../packages/lab/src/sim/replay-file.ts'
import { createDataNode, type DataNode } from '../support/data-node.ts'
import { silenceData } from '../support/silence-part.ts'
import { waitUntil } from '../support/wait-until.ts'
import { CLUSTER_KEY } from './fixtures.ts'
import { recordClasses } from './entry-classes.ts'
import type { Identities } from './identities.ts'
import { SAMPLE_VALUES } from './values.ts'

/** The lifetime of everything that expires. The tests set the clock to the time of the recording. */
export const WEEK_MS: number = 7 * 86_400_000
/** The key that replaces {@link CLUSTER_KEY} in a rotation that has not finished. */
export const NEXT_KEY: Uint8Array = new Uint8Array(32).fill(9)
/** A store name that is not a safe folder name. */
export const UNSAFE_STORE = 'Team/Config'
/** The recorded replay file. */
export const REPLAY: ReplayFile = createReplayFile({
  commit: '1a2b3c4',
  seed: 7,
  options: { nodes: 5 },
  fingerprint: null,
  traceHash: '0123456789abcdef',
  schedule: [{ kind: 'crash', at: 1000, nodes: [1] }],
})

const LOCAL = { bind: '127.0.0.1:0' }

/** Starts the node `a`, which writes signed records if it has an identity. */
export function startNode(strict?: Identities['a']): Promise<DataNode<[ReturnType<typeof mailbox>]>> {
  return createDataNode({ name: 'a', ...LOCAL, key: CLUSTER_KEY, strict, plugins: [mailbox()] })
}

/** Opens the mailbox in a node's folder. */
export function openMailbox(node: Awaited<ReturnType<typeof startNode>>, folder: string): Promise<Mailbox> {
  return node.mailbox('inbox', { durable: join(folder, 'mailbox'), replicas: 1, ttlMs: WEEK_MS })
}

/** Starts the agent `a` either in strict mode, or as a gateway and the server of the embedded strong store. */
export function startAgent(dataDir: string, identities: Identities, withStrongStore: boolean): Promise<Agent> {
  return createAgent({
    name: 'a',
    ...LOCAL,
    http: '127.0.0.1:0',
    dns: false,
    rpc: false,
    token: 'a-token-for-the-fixtures',
    dataDir,
    key: CLUSTER_KEY,
    ...(withStrongStore
      ? { wan: { ...LOCAL, key: NEXT_KEY }, strongStore: { embedded: 'a' } }
      : { strict: identities.a }),
  })
}

/** Sends a request such as `GET kv/a` to an agent's Consul-compatible API, and returns the response's JSON. */
export async function call(agent: Agent, request: string, body?: unknown): Promise<unknown> {
  const [method = '', path] = request.split(' ')
  const options = {
    method,
    headers: { 'x-consul-token': agent.token },
    body: body === undefined ? null : JSON.stringify(body),
  }
  const response = await fetch(`http://${agent.httpAddress}/v1/${path}`, options)
  if (!response.ok) throw new Error(`${request}: ${response.status} ${await response.text()}`)
  return response.json()
}

/** Writes every file format into a folder. */
export async function recordDisk(root: string, identities: Identities): Promise<void> {
  await recordNode(join(root, 'node'))
  await recordNode(join(root, 'strict-node'), identities.a)
  await recordSnapshot(join(root, 'snapshot'))
  await recordMap(join(root, 'map'))
  await recordMapBackup(join(root, 'map-backup'))
  await recordMapClasses(root)
  await recordReplicas(join(root, 'replicas'))
  await recordSilence(join(root, 'alertmanager'))
  await recordAgent(join(root, 'agent'), identities)
  await recordStrongAgent(join(root, 'strong-agent'), identities)
  writeFileSync(join(root, 'time.json'), `${Date.now()}\n`)
  writeFileSync(join(root, 'replay.json'), stringifyReplayFile(REPLAY))
}

async function recordNode(folder: string, strict?: Identities['a']): Promise<void> {
  mkdirSync(folder, { recursive: true })
  const node = await startNode(strict)
  const store = await node.store('config', {
    durable: join(folder, 'store'),
    codec: 'text',
    conflicts: { cart: 'all' },
  })
  await store.set('color', 'blue')
  await store.set('cart', 'apples')
  await store.set('expiring', 'later', { ttlMs: WEEK_MS })
  await store.set('deleted', 'gone')
  await store.delete('deleted')
  await store.session().set('session', 'causal')
  await store.backup(join(folder, 'store.backup'))
  const inbox = await openMailbox(node, folder)
  await inbox.send('ada', 'read', { id: 'first' })
  await inbox.send('ada', 'unread', { id: 'second' })
  await inbox.ack('ada', 'first')
  for (const [kind, sample] of SAMPLE_VALUES) {
    const value = await sample.open(node, join(folder, kind))
    value.write()
    await value.flush()
  }
  await node.close()
}

async function recordMap(dataDir: string): Promise<void> {
  await using node = await createNode({ dataDir, key: CLUSTER_KEY, plugins: [shardedMap()] })
  await node.shardedMap('sessions').set('asha', { cart: ['tea'] }, { ttlMs: WEEK_MS })
}

async function recordMapClasses(root: string): Promise<void> {
  await using node = await createNode({ dataDir: join(root, 'classes'), key: CLUSTER_KEY, plugins: [shardedMap()] })
  const adapters = { SessionStore, KeyvStore, RateLimitStore, hearsayStorage, hearsayDriver }
  await recordClasses((name) => node.shardedMap(name), adapters, join(root, 'classes-backup'))
}

/** Writes the backup of a map with a plain key, a session, a logout and a count. */
export async function recordMapBackup(folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true })
  await using node = await createNode({ bind: '127.0.0.1:0', plugins: [shardedMap()] })
  const map = node.shardedMap('m')
  const sessions = new SessionStore(map)
  const limits = new RateLimitStore(map, { prefix: 'login' })
  limits.init({ windowMs: WEEK_MS })
  await map.set('asha', { cart: ['tea'] }, { ttlMs: WEEK_MS })
  for (const id of ['in', 'out']) await sessions.set(id, { cookie: { originalMaxAge: WEEK_MS }, user: id })
  await sessions.destroy('out')
  await limits.increment('10.0.0.7')
  await map.backup(join(folder, 'm.backup'))
}

/** Writes a store, a CRDT and the embedded strong store where a data directory keeps them. */
async function recordReplicas(dataDir: string): Promise<void> {
  const plugins = [embeddedStore({ server: 'a' })]
  await using node = await createDataNode({ name: 'a', dataDir, key: CLUSTER_KEY, plugins })
  await (await node.store('config')).set('color', 'blue')
  const hits = node.crdt('hits', GCounter)
  hits.value.add(3)
  await hits.flush()
  await node.strongStore.transact({ operations: [{ type: 'put', key: 'leader', value: Uint8Array.of(1) }] })
}

/** Starts a node that keeps Alertmanager's state in a data directory. */
export function startAlertmanager(dataDir: string): Promise<DataNode<[ReturnType<typeof alertmanager>]>> {
  return createDataNode({ name: 'a', ...LOCAL, dataDir, dialect: 'alertmanager', plugins: [alertmanager()] })
}

/** Writes the file `.alertmanager`, with one silence. */
async function recordSilence(dataDir: string): Promise<void> {
  await using node = await startAlertmanager(dataDir)
  node.alertmanager.share({ key: 'sil', data: silenceData({ id: 'upgrade', updatedAt: 5 }) })
}

async function recordSnapshot(folder: string): Promise<void> {
  mkdirSync(folder)
  await using b = await createDataNode({ name: 'b', ...LOCAL })
  const a = await createDataNode({ name: 'a', ...LOCAL, join: b.address, snapshot: join(folder, 'members') })
  await a.ready()
  a.sendEvent('deploy', 'v2')
  await a.close() // after a leave, it would not rejoin
}

async function recordAgent(dataDir: string, identities: Identities): Promise<void> {
  const agent = await startAgent(dataDir, identities, false)
  const operatorKey = identities.operator.privateKey
  await agent.services.register({ name: 'web', port: 80, tags: ['v2'], checks: [{ id: 'alive', ttlMs: 86_400_000 }] })
  await agent.services.setMaintenance(true, { serviceId: 'web', reason: 'upgrade' })
  await call(agent, 'PUT catalog/register', {
    Node: 'db',
    Address: '10.0.0.9',
    Service: { Service: 'sql', Port: 5432 },
  })
  await call(agent, 'PUT kv/color?flags=3', 'blue')
  for (const name of ['config', UNSAFE_STORE]) await (await agent.store(name)).set('name', name)
  await agent.node.revoke(createRevocation({ publicKey: identities.revoked, operatorKey }))
  // A member that is absent during a rotation keeps it from finishing.
  const b = await createDataNode({
    name: 'b',
    ...LOCAL,
    key: CLUSTER_KEY,
    strict: identities.b,
    join: agent.node.address,
  })
  await b.ready()
  await b.leave()
  await waitUntil('b to leave', () => agent.node.member('b')?.status === 'left')
  for await (const { phase } of agent.node.keys.rotate({ key: NEXT_KEY, operatorKey, keepMs: WEEK_MS }))
    if (phase === 'kept') break
  await agent.close()
}

async function recordStrongAgent(dataDir: string, identities: Identities): Promise<void> {
  const agent = await startAgent(dataDir, identities, true)
  const session = { Name: 'leader', TTL: '24h', NodeChecks: [] }
  const { ID } = (await call(agent, 'PUT session/create', session)) as { ID: string }
  await call(agent, `PUT kv/lock?flags=5&acquire=${ID}`, 'held')
  await call(agent, 'PUT catalog/register', {
    Node: 'db',
    Address: '10.0.0.9',
    Service: { Service: 'sql', Port: 5432 },
  })
  await agent.close()
}
