import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, describe, expect, it } from 'vitest'
import { runCli } from '../../../../../test/support/run-cli.ts'
import type { ProgramResult } from '../../../../../test/support/run-program.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { type Agent, type AgentOptions, createAgent, type DoctorResponse } from '../../index.ts'

const folder = mkdtempSync(join(tmpdir(), 'hearsay-recovery-'))
const agents: Agent[] = []

async function start(name: string, options: AgentOptions = {}): Promise<Agent> {
  const agent = await createAgent({ name, bind: '127.0.0.1:0', http: '127.0.0.1:0', ...options })
  agents.push(agent)
  return agent
}

function run(agent: Agent, ...args: string[]): Promise<ProgramResult> {
  return runCli([...args, '--http', agent.httpAddress ?? ''])
}

function call(agent: Agent, path: string, init: RequestInit = {}, type = 'application/json'): Promise<Response> {
  const headers = {
    authorization: `Bearer ${agent.token}`,
    ...(init.body === undefined ? {} : { 'content-type': type }),
  }
  return fetch(`http://${agent.httpAddress}/v1/hearsay/${path}`, { headers, ...init })
}

afterEach(async () => {
  await Promise.all(agents.splice(0).map((agent) => agent.close()))
})

afterAll(() => rmSync(folder, { recursive: true }))

describe('hearsay store backup and restore', () => {
  it('copy a durable store into an empty cluster, and undo a deletion', async () => {
    const [file, copy, dataDir] = ['backup', 'copy', 'a'].map((name) => join(folder, name)) as [string, string, string]
    const source = await start('source', { dataDir: join(folder, 'source') })
    const original = await source.store()
    await original.batch(Array.from({ length: 3000 }, (_, i) => ({ key: `key/${i}`, value: 'x'.repeat(1000) })))
    await original.delete('key/0')
    const saved = await run(source, 'store', 'backup', file)
    expect(saved).toEqual({ code: 0, stdout: `default\t2999\t1\t${statSync(file).size}\n`, stderr: '' })
    expect((await run(source, 'store', 'backup', file, '--store', 'typo')).code).toBe(3)

    const a = await start('a', { dataDir })
    const b = await start('b', { join: a.node.address })
    const [store, replica] = await Promise.all([a.store(), b.store()])
    writeFileSync(copy, readFileSync(file).subarray(0, -1))
    const truncated = await run(a, 'store', 'restore', copy)
    expect([truncated.code, truncated.stderr, store.size]).toEqual([1, expect.stringMatching(/is truncated/), 0])
    expect(await run(a, 'store', 'restore', file)).toEqual({ code: 0, stdout: '2999\t0\t0\t1\n', stderr: '' })
    await waitUntil('b has the backup', () => replica.digest === original.digest)
    expect(readdirSync(dataDir).filter((name) => name.startsWith('.upload'))).toEqual([])

    await store.delete('key/2999')
    expect((await run(a, 'store', 'restore', file, '--overwrite', '--prefix', 'key/2999')).stdout).toBe('1\t0\t0\t0\n')
    await store.backup(copy)
    if (process.platform !== 'win32')
      expect([file, copy].map((path) => statSync(path).mode & 0o777)).toEqual([0o600, 0o600])
    expect(await original.restore(copy)).toMatchObject({ restored: 1, skipped: 2999 })
    expect(await run(a, 'store', 'restore', join(folder, 'missing'))).toMatchObject({ code: 2 })
  }, 60_000)

  it('need the token, and take a backup only as a binary body', async () => {
    const a = await start('a')
    const post = { method: 'POST', body: '{"path": "/etc/passwd"}' }
    const responses = await Promise.all([
      call(a, 'store/backup', { headers: {} }),
      call(a, 'store/restore', { ...post, headers: { 'content-type': 'application/octet-stream' } }),
      call(a, 'store/restore', post),
      call(a, 'store/restore', post, 'application/octet-stream'),
    ])
    expect(responses.map(({ status }) => status)).toEqual([401, 401, 415, 400])
  })
})

describe('hearsay store quarantine', () => {
  it('lists, restores and discards keys, which doctor, status and the metrics report', async () => {
    const a = await start('a', { stores: { s: { tombstoneMs: 1000, periodMs: 50 } } })
    const store = await a.store()
    const chunks: Uint8Array[] = []
    await store.batch(['keep/1', 'drop/1'].map((key) => ({ key, value: 'old' })))
    await store.backup((chunk) => chunks.push(chunk))
    await store.batch(['keep/1', 'drop/1'].map((key) => ({ key, value: undefined })))
    await waitUntil('the tombstones are purged', () => a.node.stores()[0]?.tombstones === 0, { timeoutMs: 20_000 })
    expect(await store.restore(() => chunks)).toMatchObject({ quarantined: 2 })

    expect((await run(a, 'store', 'quarantine')).stdout).toMatch(/^drop\/1\t\S+\told\nkeep\/1\t\S+\told\n$/)
    expect((await run(a, 'status')).stdout).toContain('0 keys, 2 quarantined')
    const metrics = await (await fetch(`http://${a.httpAddress}/metrics`)).text()
    expect(metrics).toContain('hearsay_store_quarantined_keys{store="s"} 2')
    expect(await run(a, 'doctor')).toMatchObject({
      code: 4,
      stdout: expect.stringMatching(/warning\tstores\tERR_STORE_QUARANTINE: store "s" has set aside 2 keys/) as string,
    })
    expect((await run(a, 'store', 'quarantine', '--restore', '--discard')).code).toBe(2)
    expect((await run(a, 'store', 'quarantine', '--prefix', 'keep/', '--restore')).stdout).toBe('1\t1\n')
    expect((await run(a, 'store', 'quarantine', '--discard')).stdout).toBe('1\t0\n')
    expect([...store.entries()].map(([key]) => key)).toEqual(['keep/1'])
  }, 60_000)
})

describe('the stores of an agent', () => {
  it('report conflicting settings to doctor, and wait for replicas until a deadline', async () => {
    const a = await start('a', { stores: { s: { maxKeys: 5 } } })
    await start('b', { stores: { s: {} }, join: a.node.address })
    expect((await run(a, 'store', 'set', 'key', 'value', '--replicas', '2')).code).toBe(0)
    const { checks } = (await (await call(a, 'doctor')).json()) as DoctorResponse
    expect(checks.find(({ check }) => check === 'stores')).toMatchObject({
      verdict: 'warning',
      message: expect.stringMatching(/^ERR_STORE_SETTINGS: .*maxKeys is 5 here/) as string,
    })
    const body = JSON.stringify({ key: 'key', payload: 'value', replicas: 3, timeoutMs: 20 })
    expect((await call(a, 'store', { method: 'PUT', body })).status).toBe(504)
    expect((await call(a, 'store?key=key&replicas=3&timeoutMs=20', { method: 'DELETE' })).status).toBe(504)
  }, 60_000)

  it('are reopened from the data directory, whatever their names', async () => {
    const options = { dataDir: join(folder, 'reopened') }
    const names = ['Not/A Folder', 'plain']
    const first = await start('a', options)
    for (const name of names) await (await first.store(name)).set('key', 'value')
    await first.close()
    const { stores } = (await start('a', options)).status()
    expect(Object.fromEntries(stores.map(({ name, size }) => [name, size]))).toEqual({ 'Not/A Folder': 1, plain: 1 })
  }, 60_000)

  it('are reported by leave if no other agent has opened them', async () => {
    const a = await start('a', { leaveTimeoutMs: 2000 })
    await start('b', { join: a.node.address })
    await (await a.store('on-demand')).set('key', 'value')
    expect(await run(a, 'leave')).toMatchObject({
      code: 4,
      stderr: expect.stringContaining('no peer could take over store "on-demand"') as string,
    })
  }, 60_000)
})
