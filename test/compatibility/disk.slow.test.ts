import { chmodSync, cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { mailbox } from 'hearsay-extras'
import type { Plugin } from 'hearsay/plugin-api'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { AgentClient } from '../../packages/agent/src/cli/agent-client.ts'
import { ConsulLock } from '../../packages/agent/src/cli/kv/consul-lock.ts'
import { VERSION } from '../../packages/agent/src/version.ts'
import { hearsayStorage } from '../../packages/hearsay/src/adapters/better-auth/index.ts'
import { RateLimitStore } from '../../packages/hearsay/src/adapters/express-rate-limit/index.ts'
import { SessionStore } from '../../packages/hearsay/src/adapters/express-session/index.ts'
import type { OpenShardedMap } from '../../packages/hearsay/src/features/sharded-map/index.ts'
import { crc32 } from '../../packages/hearsay/src/codec/index.ts'
import * as hearsay from '../../packages/hearsay/src/index.ts'
import { embeddedStore, type ShardedMap, shardedMap } from '../../packages/hearsay/src/plugins.ts'
import { fingerprint } from '../../packages/hearsay/src/transport/keyring.ts'
import { parseReplayFile } from '../../packages/lab/src/sim/replay-file.ts'
import { createDataNode } from '../support/data-node.ts'
import type { Pair } from '../support/kv-agents.ts'
import { waitUntil } from '../support/wait-until.ts'
import {
  call,
  NEXT_KEY,
  openMailbox,
  REPLAY,
  startAgent,
  startAlertmanager,
  startNode,
  UNSAFE_STORE,
  WEEK_MS,
} from './disk.ts'
import { AUTH_SESSION, COOKIE, fastifySession, MAPS } from './entry-classes.ts'
import { CLUSTER_KEY, fixtureFolder, readFixture, recordedMapFormats, recordedVersions } from './fixtures.ts'
import type { Identities } from './identities.ts'
import { SAMPLE_VALUES } from './values.ts'

const realNow = Date.now

/** Copies a folder of a release's files, because opening them changes them, and sets the clock to a minute after them. */
function unpack(version: string, name: string): string {
  const offsetMs = (readFixture(version, 'disk/time.json') as number) + 60_000 - realNow()
  vi.spyOn(Date, 'now').mockImplementation(() => realNow() + offsetMs)
  const folder = mkdtempSync(join(tmpdir(), 'hearsay-compatibility-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  cpSync(join(fixtureFolder(version), 'disk', name), folder, { recursive: true })
  for (const file of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    if (!file.endsWith('.gz')) continue
    writeFileSync(join(folder, file.slice(0, -3)), gunzipSync(readFileSync(join(folder, file))))
    rmSync(join(folder, file))
  }
  return folder
}

function unpackDataDir(version: string, fixture = 'map'): string {
  const dataDir = unpack(version, fixture)
  for (const path of ['.', 'maps', 'processes', 'votes', 'stores', 'crdts', 'strong-store'].map((name) =>
    join(dataDir, name),
  ))
    if (existsSync(path)) chmodSync(path, 0o700) // Git does not keep the modes
  return dataDir
}

describe.each(recordedVersions())('the files of %s', (version) => {
  const identities = readFixture(version, 'identities.json') as Identities

  describe.each(['node', 'strict-node'])('%s', (name) => {
    const strict = name === 'node' ? undefined : identities.a
    const options = { codec: 'text', conflicts: { cart: 'all' } } as const
    const expectContents = (store: hearsay.ReplicatedStore<string>): void => {
      const values = Object.fromEntries([...store.entries()].map(([key, { value }]) => [key, value]))
      expect(values).toEqual({ cart: 'apples', color: 'blue', expiring: 'later', session: 'causal' })
      expect(store.get('expiring')?.expiresAt).toBeGreaterThan(Date.now() + WEEK_MS / 2)
      expect(store.get('color')?.writer).toBe(strict && 'a')
    }

    it('has a store that can be read and written', async () => {
      const durable = join(unpack(version, name), 'store')
      await using node = await startNode(strict)
      const store = await node.store('config', { ...options, durable })
      expectContents(store)
      await store.set('color', 'green')
      expect(store.get('color')?.value).toBe('green')
    })

    it('has a backup that can be restored', async () => {
      const file = join(unpack(version, name), 'store.backup')
      await using node = await startNode(strict)
      const store = await node.store('config', options)
      await store.restore(file)
      expectContents(store)
    })

    it('has a mailbox with a message and a receipt', async () => {
      const folder = unpack(version, name)
      await using node = await startNode(strict)
      const inbox = await openMailbox(node, folder)
      expect(inbox.status('ada', 'first')).toBe('acknowledged')
      expect((await inbox.receive('ada').next()).value).toMatchObject({ to: 'ada', id: 'second', text: 'unread' })
    })

    it('has a value of each CRDT type', async () => {
      const folder = unpack(version, name)
      await using node = await startNode(strict)
      for (const kind of readdirSync(folder).filter((entry) => !/^(?:store|mailbox)/.test(entry))) {
        const sample = SAMPLE_VALUES.get(kind)
        if (sample === undefined) throw new Error(`the type ${kind} no longer exists`)
        expect((await sample.open(node, join(folder, kind))).read(), kind).toEqual(sample.expected)
      }
    })
  })

  it('restore a sharded map', async () => {
    const dataDir = unpackDataDir(version)
    await using node = await hearsay.createNode({ dataDir, key: CLUSTER_KEY, plugins: [shardedMap()] })
    expect(await node.shardedMap('sessions').get('asha')).toEqual({ cart: ['tea'] })
  })

  it('restore the durable folders of a node that also has a data directory', async () => {
    const dataDir = unpackDataDir(version)
    const outside = unpack(version, 'node')
    const inside = join(dataDir, 'stores')
    cpSync(outside, inside, { recursive: true })
    chmodSync(inside, 0o700)
    for (const folder of [outside, inside]) {
      await using node = await createDataNode({ dataDir, key: CLUSTER_KEY, plugins: [shardedMap(), mailbox()] })
      const durable = join(folder, 'store')
      const store = await node.store('config', { codec: 'text', conflicts: { cart: 'all' }, durable })
      const inbox = await node.mailbox('inbox', { durable: join(folder, 'mailbox'), replicas: 1, ttlMs: WEEK_MS })
      await store.ready()
      expect([...store.entries()].map(([, { value }]) => value)).toEqual(['apples', 'blue', 'later', 'causal'])
      expect((await inbox.receive('ada').next()).value).toMatchObject({ id: 'second', text: 'unread' })
      for (const kind of readdirSync(folder).filter((entry) => !/^(?:store|mailbox)/.test(entry))) {
        const sample = SAMPLE_VALUES.get(kind)
        expect((await sample?.open(node, join(folder, kind)))?.read(), kind).toEqual(sample?.expected ?? kind)
      }
      expect(await node.shardedMap('sessions').get('asha')).toEqual({ cart: ['tea'] })
    }
  })

  it("restore an agent's stores, services, keys and revocations", async () => {
    const dataDir = unpack(version, 'agent')
    await using agent = await startAgent(dataDir, identities, false)
    expect(agent.node.stores().map(({ name }) => name)).toEqual(expect.arrayContaining(['config', UNSAFE_STORE]))
    for (const name of ['config', UNSAFE_STORE]) expect((await agent.store(name)).get('name')?.text).toBe(name)
    expect(await call(agent, 'GET kv/color')).toMatchObject([{ Flags: 3, Value: btoa('"blue"') }])
    expect(agent.services.get('web')).toMatchObject({ name: 'web', port: 80, tags: ['v2'] })
    expect(await call(agent, 'GET agent/checks')).toMatchObject({
      alive: { Type: 'ttl', ServiceID: 'web' },
      '_service_maintenance:web': { Status: 'critical', Notes: 'upgrade' },
    })
    const external = async (): Promise<unknown[]> => (await call(agent, 'GET catalog/service/sql')) as unknown[]
    await waitUntil('the external node', async () => (await external()).length > 0)
    expect(await external()).toMatchObject([{ Node: 'db', Address: '10.0.0.9', ServicePort: 5432 }])
    expect(agent.node.keys.ring).toEqual([NEXT_KEY, CLUSTER_KEY].map(fingerprint))
    expect(agent.node.keys.retiring).toMatchObject({
      keys: [fingerprint(CLUSTER_KEY)],
      awaited: { b: expect.any(Number) },
    })
    expect(agent.node.revocations()).toMatchObject([{ publicKey: identities.revoked }])
  })

  it('have a snapshot with which a node rejoins', async () => {
    const snapshot = join(unpack(version, 'snapshot'), 'members')
    await using b = await hearsay.createNode({ name: 'b', bind: '127.0.0.1:0' })
    const text = readFileSync(snapshot, 'utf8')
    writeFileSync(snapshot, text.replace(/(?<=^alive: b ).*/m, b.address)) // the recorded port may be in use
    await using node = await hearsay.createNode({ name: 'a', bind: '127.0.0.1:0', snapshot })
    await waitUntil('the rejoin', () => node.member('b')?.status === 'alive')
  })

  it('restore the keys, sessions and catalog in the embedded strong store', async () => {
    const dataDir = unpack(version, 'strong-agent')
    await using agent = await startAgent(dataDir, identities, true)
    const sessions = (await call(agent, 'GET session/list')) as { ID: string }[]
    expect(sessions).toMatchObject([{ Name: 'leader', TTL: '24h' }])
    expect(await call(agent, 'GET kv/lock')).toMatchObject([
      { Flags: 5, Value: btoa('"held"'), Session: sessions[0]?.ID },
    ])
    expect(await call(agent, 'GET catalog/service/sql?consistent')).toMatchObject([{ Node: 'db', ServicePort: 5432 }])
  })

  // regression: lua-gateway-never-sees-a-second-change
  it.each(['agent', 'strong-agent'])('give the keys of the %s indexes of at most 14 digits', async (name) => {
    await using agent = await startAgent(unpack(version, name), identities, name !== 'agent')
    const path = name === 'agent' ? 'kv/color' : 'kv/lock'
    const [before] = (await call(agent, `GET ${path}`)) as [Pair]
    await call(agent, `PUT ${path}`, 'changed')
    const [after] = (await call(agent, `GET ${path}?index=${before.ModifyIndex}`)) as [Pair]
    expect(after.CreateIndex).toBe(before.CreateIndex)
    expect(after.ModifyIndex).toBeGreaterThan(before.ModifyIndex)
    expect(JSON.stringify([before, after])).not.toMatch(/\d{15}/)
  })

  it('keep check-and-set exact, and fencing tokens increasing', async () => {
    await using agent = await startAgent(unpack(version, 'strong-agent'), identities, true)
    const [stored] = (await agent.strongStore?.read({ key: 'consul/kv/lock' }))?.entries ?? []
    const [{ ModifyIndex, Session }] = (await call(agent, 'GET kv/lock')) as [Pair]
    expect(JSON.stringify(await call(agent, 'GET session/list'))).not.toMatch(/Index":\d{15}/)
    expect(await call(agent, `PUT kv/lock?cas=${ModifyIndex}`, 1)).toBe(true)
    for (const old of [ModifyIndex, stored?.modRevision])
      expect(await call(agent, `PUT kv/lock?cas=${old}`, 2)).toBe(false)
    await call(agent, `PUT kv/lock?release=${Session}`)
    const lock = new ConsulLock(
      new AgentClient(agent.httpAddress ?? '', undefined, { token: agent.token, verify: false }),
      'job',
    )
    const token = await lock.acquire('test')
    await lock.release()
    expect(token).toBeGreaterThan(stored?.modRevision ?? Infinity)
  })

  it('have a replay file that can be parsed', () => {
    expect(parseReplayFile(readFileSync(join(fixtureFolder(version), 'disk/replay.json'), 'utf8'))).toEqual(REPLAY)
  })
})

it.for(recordedVersions().filter((version) => version !== '0.6.0'))(
  'the data directory of %s has its store, its CRDT and its strong store',
  async (version) => {
    const dataDir = unpackDataDir(version, 'replicas')
    const plugins = [embeddedStore({ server: 'a' })]
    await using node = await createDataNode({ name: 'a', dataDir, key: CLUSTER_KEY, plugins })
    const hits = node.crdt('hits', hearsay.GCounter)
    await hits.ready()
    expect([(await node.store('config')).get('color')?.text, hits.value.value]).toEqual(['blue', 3])
    expect((await node.strongStore.read({ prefix: '' })).entries).toMatchObject([{ key: 'leader' }])
  },
)

it.for(recordedVersions().filter((version) => version !== '0.6.0'))(
  'the data directory of %s has its silence',
  async (version) => {
    await using node = await startAlertmanager(unpackDataDir(version, 'alertmanager'))
    expect(node.alertmanager.silences()).toMatchObject([{ id: 'upgrade' }])
  },
)

describe('the files of the current version', () => {
  const identities = readFixture(VERSION, 'identities.json') as Identities

  it('include every CRDT type', () => {
    const kinds = Object.values(hearsay).flatMap((type) =>
      typeof type === 'function' && 'kind' in type ? [type.kind] : [],
    )
    expect(kinds).toHaveLength(10)
    expect(readdirSync(join(fixtureFolder(VERSION), 'disk/node'))).toEqual(expect.arrayContaining(kinds))
  })

  it.each([
    ['.services', '{"format":2}\n', 'ERR_UNSUPPORTED'],
    ['.revocations', '{"format":2}\n', 'ERR_FILE'],
    ['.keyring', '{"format":2}\n', 'ERR_BAD_KEY'],
    ['.changes', '{"format":2,"changes":{}}\n', 'ERR_FILE'],
  ])('are refused and left unchanged if %s has a newer format', async (part, text, code) => {
    const dataDir = unpack(VERSION, 'agent')
    const path = join(
      dataDir,
      readdirSync(dataDir)
        .toSorted()
        .find((name) => name.includes(part)) ?? '',
    )
    writeFileSync(path, text)
    await expect(startAgent(dataDir, identities, false)).rejects.toMatchObject({ code })
    expect(readFileSync(path, 'utf8')).toBe(text)
  })

  it('give no quorum, and are left unchanged, if the votes have a newer format', async () => {
    const dataDir = unpackDataDir(VERSION)
    const path = join(dataDir, 'votes/0')
    const bytes = readFileSync(path)
    bytes.writeUInt32BE(3, 4) // the first region starts with its checksum, its version and its length
    bytes.writeUInt32BE(crc32(bytes.subarray(4, bytes.readUInt32BE(8))), 0)
    writeFileSync(path, bytes)
    await using node = await hearsay.createNode({ dataDir, key: CLUSTER_KEY, plugins: [shardedMap()] })
    await expect(node.shardedMap('sessions').get('asha')).rejects.toThrow('newer version')
    expect(readFileSync(path)).toEqual(bytes)
  })

  it('are refused if the embedded strong store has a newer format, or holds other data', async () => {
    const dataDir = unpack(VERSION, 'strong-agent')
    const path = join(dataDir, '.strong-store')
    const upgrade: Plugin = {
      name: 'upgrade',
      setup(context) {
        context.hook('start', async () => {
          const storage = await context.host.openStorage(path, () => {})
          await new Promise<void>((resolve) => storage.write([['format', Uint8Array.of(2)]], resolve))
          await storage.close?.()
        })
        return {}
      },
    }
    await (await hearsay.createNode({ bind: '127.0.0.1:0', plugins: [upgrade] })).close()
    await expect(startAgent(dataDir, identities, true)).rejects.toMatchObject({ code: 'ERR_UNSUPPORTED' })
    cpSync(join(unpack(VERSION, 'node'), 'store'), path, { recursive: true })
    await expect(startAgent(dataDir, identities, true)).rejects.toThrow('holds other data')
  })
})

it.for(recordedVersions().filter((version) => version !== '0.6.0'))(
  'the backup of a map of %s can be restored',
  async (version) => {
    const file = join(unpack(version, 'map-backup'), 'm.backup')
    await using node = await hearsay.createNode({ bind: '127.0.0.1:0', plugins: [shardedMap()] })
    const map = node.shardedMap('m')
    const sessions = new SessionStore(map)
    await sessions.set('out', { cookie: {} })
    expect(await map.restore(file)).toMatchObject({ restored: 3, deleted: 1 })
    expect(await map.getEntry('asha')).toMatchObject({ value: { cart: ['tea'] }, ttlMs: expect.closeTo(WEEK_MS, -8) })
    expect(await sessions.all()).toMatchObject([{ id: 'in', user: 'in' }])
    expect(await new RateLimitStore(map, { prefix: 'login' }).increment('10.0.0.7')).toMatchObject({ totalHits: 2 })
  },
)

describe.each(recordedMapFormats())('the entries of %s', (version) => {
  const isFirst = version === '0.6.0'
  const expected = {
    log: 'own 0',
    last: 'own 0',
    unread: 'session 0',
    read: 'session 1',
    regenerated: 'session 0',
    empty: 'emptySession 0',
    'login|10.0.0.7': isFirst ? 'own 0' : 'count 3', // 0.6.0 stored a count like any number
    'drafts::a': 'own 0',
    'pages::a': 'cache 0',
    ...(!isFirst && {
      reused: 'session 0', // 0.6.0 refused a session under the id of a logout
      'nitro:page': 'cache 0',
      'better-auth:token': 'credential 0',
      'better-auth:active-sessions-asha': 'guard 0',
      'better-auth:verification:reset': 'guard 0',
      'app:user:session:t': 'credential 0',
    }),
  }

  async function expectClasses(open: (name: string) => ShardedMap): Promise<void> {
    const main = open('main')
    const pages = await Promise.all(
      MAPS.map((name) => Array.fromAsync((open(name) as OpenShardedMap<unknown>).scan({}))),
    )
    const classes = pages.flat(2).map(({ key, label, uses }) => [key, `${label.class} ${uses}`])
    expect(Object.fromEntries(classes)).toEqual(expected)
    expect(await main.getEntry('log')).toMatchObject({ value: 'z'.repeat(2000), ttlMs: expect.closeTo(86_400_000, -7) })
    const sessions = new SessionStore(main)
    if (!isFirst) expect(await sessions.get('reused')).toMatchObject({ user: 'again' })
    await expect(sessions.compareAndSet('regenerated', 'regenerated', fastifySession('x'))).rejects.toThrow(
      'regenerated',
    )
    await sessions.compareAndSet('regenerated', 'second', fastifySession('third'))
    await sessions.set('out', { cookie: COOKIE, req: { res: { headersSent: true } } }) // a request from before the logout
    expect(await sessions.get('out')).toBeNull()
    if (!isFirst) expect(await hearsayStorage(main).get('token')).toBe(AUTH_SESSION)
  }

  it('open with their classes, and again after they were stored anew', async () => {
    const dataDir = unpackDataDir(version, 'classes')
    const start = () => hearsay.createNode({ dataDir, key: CLUSTER_KEY, plugins: [shardedMap()] })
    {
      await using node = await start()
      await node.shardedMap('main').clear({ prefix: 'none' }) // which writes every shard
    }
    expect(readFileSync(join(dataDir, 'version'), 'utf8')).toBe('3\n')
    await using node = await start()
    await expectClasses((name) => node.shardedMap(name))
  })

  if (isFirst) return // it has no backups of maps

  it('are restored with their classes', async () => {
    const folder = unpack(version, 'classes-backup')
    await using node = await hearsay.createNode({ bind: '127.0.0.1:0', plugins: [shardedMap()] })
    for (const name of MAPS) await node.shardedMap(name).restore(join(folder, `${name}.backup`))
    await expectClasses((name) => node.shardedMap(name))
  })
})
