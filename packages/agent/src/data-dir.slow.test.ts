import { execSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { HearsayError } from 'hearsay'
import { beforeEach, describe, expect, it } from 'vitest'
import { freePorts } from '../../../test/support/free-ports.ts'
import { waitUntil } from '../../../test/support/wait-until.ts'
import { LmdbStorage } from '../../hearsay/src/platform/storage/lmdb-storage.ts'
import { type AgentOptions, createAgent } from './agent.ts'

let dataDir = ''
const start = (options: AgentOptions = {}) =>
  createAgent({ name: 'a', bind: '127.0.0.1:0', http: false, dataDir, stores: { notes: {} }, ...options })

/** The contents of all files, without those that LMDB uses for locking. */
function contents(): Record<string, string> {
  const files = readdirSync(dataDir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
  const paths = files.map(({ parentPath, name }) => join(parentPath, name)).filter((path) => !/lock/.test(path))
  return Object.fromEntries(paths.map((path) => [path, readFileSync(path, 'base64')]))
}

async function expectRefusal(options: AgentOptions, code: string, message: RegExp): Promise<void> {
  const before = contents()
  await expect(start(options)).rejects.toMatchObject({ code, message: expect.stringMatching(message) })
  expect(contents()).toEqual(before)
}

async function expectData(): Promise<void> {
  await using agent = await start()
  expect((await agent.store('notes')).get('greeting')?.text).toBe('hello')
}

beforeEach(async () => {
  dataDir = mkdtempSync(join(tmpdir(), 'hearsay-data-'))
  await using agent = await start()
  await (await agent.store('notes')).set('greeting', 'hello')
  return () => rmSync(dataDir, { recursive: true })
})

describe('an agent refuses its data directory, and changes nothing in it,', () => {
  it('if a newer version wrote it', async () => {
    writeFileSync(join(dataDir, '.meta.json'), '{"format":2,"datacenter":"dc1"}')
    await expectRefusal({}, 'ERR_UNSUPPORTED', /data directory .* newer hearsay .*: upgrade/)
  })

  it('if a newer version wrote a folder that the agent would open later', async () => {
    const storage = await LmdbStorage.open(join(dataDir, '.strong-store'), { onFailure() {} })
    await new Promise((resolve) => storage.write([['format', Uint8Array.of(2)]], () => resolve(undefined)))
    await storage.close()
    await expectRefusal({}, 'ERR_UNSUPPORTED', /\.strong-store was written by a newer hearsay/)
  })

  it('if it belongs to another datacenter', async () => {
    await expectRefusal(
      { datacenter: 'staging' },
      'ERR_FOREIGN_CLUSTER',
      /datacenter "dc1", but this agent is in "staging"/,
    )
    await expectData()
  })

  // regression: moved-host-overwrites-other-clusters-kv
  it('if another cluster wrote it, until the command in the message has adopted it', async () => {
    await using production = await start({ name: 'production', dataDir: undefined, key: new Uint8Array(32) })
    await (await start({ key: new Uint8Array(32).fill(1) })).close()
    rmSync(join(dataDir, '.keyring'), { force: true })
    const notes = await production.store('notes')
    const moved = { key: new Uint8Array(32), join: production.node.address }
    const { code, message } = (await start(moved).catch((error: unknown) => error)) as HearsayError
    expect([code, notes.get('greeting')]).toEqual(['ERR_FOREIGN_CLUSTER', undefined])
    execSync(/to merge it into this cluster, run "(.*?)"/.exec(message)?.[1] ?? 'false')
    await using adopted = await start(moved)
    await adopted.node.ready()
    await waitUntil('the stores have merged', () => notes.get('greeting')?.text === 'hello')
  })

  it("if it has no store, but another cluster's registrations", async () => {
    const options = { dataDir: join(dataDir, '.other'), stores: {} }
    await using production = await start({ name: 'production', dataDir: undefined, label: 'production' })
    const first = await start(options)
    await first.services.register({ name: 'staging-db' })
    await first.close()
    const moving = start({ ...options, label: 'production', join: production.node.address })
    await expect(moving).rejects.toMatchObject({ code: 'ERR_FOREIGN_CLUSTER' })
    expect(production.node.catalog.view.instances('staging-db')).toEqual([])
  })

  it('if its metadata is damaged', async () => {
    writeFileSync(join(dataDir, '.meta.json'), '{"form')
    await expectRefusal({}, 'ERR_CORRUPT', /\.meta\.json is damaged: remove it/)
    rmSync(join(dataDir, '.meta.json'))
    await expectData()
  })

  it('while another agent uses it', async () => {
    const first = await start({ stores: {} })
    await expect(start({ name: 'b', stores: {} })).rejects.toThrow(/in use by another agent/)
    await first.close()
    await expectData()
  })
})

it('an agent that waits to learn whether its data belongs to its new cluster can be stopped', async () => {
  await expect(start({ join: '127.0.0.1:1', label: 'new', signal: AbortSignal.timeout(500) })).rejects.toMatchObject({
    code: 'ERR_ABORTED',
  })
})

// regression: agent-with-new-seeds-cannot-be-bootstrapped
it('an agent whose seeds have all been replaced can be bootstrapped, and serves no data before that', async () => {
  await (await start({ join: '127.0.0.1:1' })).close()
  const http = `127.0.0.1:${(await freePorts(1))[0]}`
  const starting = start({ join: '127.0.0.1:2', http, insecureHttp: true })
  const statusOf = (path: string, init?: RequestInit): Promise<number> =>
    fetch(`http://${http}/v1/${path}`, init).then(
      ({ status }) => status,
      () => 0,
    )
  await waitUntil('it listens', async () => (await statusOf('kv/k')) === 503, { timeoutMs: 20_000 })
  const post = { method: 'POST', body: '{}', headers: { 'content-type': 'application/json' } }
  expect(await statusOf('hearsay/bootstrap', post)).toBe(200)
  await using agent = await starting
  expect((await agent.store('notes')).get('greeting')?.text).toBe('hello')
})

// regression: wrong-datacenter-restarts-in-a-loop
it('an agent without stores moves to the corrected datacenter, and keeps its registrations', async () => {
  const options = { dataDir: join(dataDir, '.other'), stores: {} }
  const first = await start(options)
  await first.services.register({ name: 'web' })
  await first.close()
  await using agent = await start({ ...options, datacenter: 'paris' })
  expect(agent.services.get('web')).toBeDefined()
  expect(readFileSync(join(options.dataDir, '.meta.json'), 'utf8')).toContain('paris')
})

// regression: empty-file-prevents-start
it('an agent replaces an empty .meta.json', async () => {
  const file = '.meta.json'
  writeFileSync(join(dataDir, file), '')
  await expectData()
  expect(readFileSync(join(dataDir, file))).not.toHaveLength(0)
})

it('an agent starts without a damaged store, reports it, and opens it once its folder is gone', async () => {
  const file = Object.keys(contents()).find((path) => path.endsWith('.mdb')) as string
  writeFileSync(file, readFileSync(file).fill(7))
  await using agent = await start({ stores: { notes: {}, other: {} } })
  const damaged = () => agent.node.findings().filter(({ code }) => code === 'ERR_CORRUPT')
  expect(damaged()).toMatchObject([{ message: expect.stringContaining('"notes"') }])
  expect(agent.status().warnings).toMatchObject([{ code: 'ERR_CORRUPT' }])
  await expect(agent.store('notes')).rejects.toMatchObject({ code: 'ERR_CORRUPT' })
  await (await agent.store('other')).set('greeting', 'hello')
  rmSync(join(file, '..'), { recursive: true })
  await agent.store('notes')
  expect(damaged()).toEqual([])
})
