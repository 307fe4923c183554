import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createNode } from 'hearsay'
import { findKeyring } from 'hearsay/unstable/admin'
import { catalog, shardedMap, store } from 'hearsay/plugins'
import { afterAll, afterEach, beforeEach, expect, it, vi } from 'vitest'
import { TestProcess } from '../../../../test/support/child-process.ts'
import { HEARSAY } from '../../../../test/support/project.ts'
import { runCli } from '../../../../test/support/run-cli.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { createAgent } from '../index.ts'

const KEY = Buffer.alloc(32, 7).toString('base64')
const plugins = [store(), shardedMap(), catalog({ datacenter: 'paris' })] as const
const app = await createNode({ name: 'app', bind: '127.0.0.1:0', key: KEY, plugins })
const warnings: string[] = []
app.on('warning', ({ code }) => warnings.push(code))
const flags = await app.store('flags', { codec: 'structured', conflicts: { 'a/': 'all' }, maxValueBytes: 100 })
const notes = await app.store('notes', { codec: 'text' })
await flags.set('beta', { users: new Set(['asha']), since: new Date(0) })
await app.shardedMap('limits').set('asha', 3)
const run = (...args: string[]) => runCli([...args, '--join', app.address], { isTerminal: args[1] === 'get' })

beforeEach(() => {
  // The application's own variables
  const variables = { KEY, NAME: 'app', BIND: app.address, ADVERTISE: app.address, PARTITION: 'expected=1' }
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(`HEARSAY_${name}`, value)
})
afterEach(() => {
  vi.unstubAllEnvs()
  expect(warnings).toEqual([])
})
afterAll(() => app.close())

it('lists the members, stores and rings without an agent', async () => {
  expect(await run('members')).toEqual({ code: 0, stdout: `app\t${app.address}\talive\t\n`, stderr: '' })
  expect(await run('stores')).toMatchObject({ code: 0, stdout: 'flags\t1\t1\tstructured\nnotes\t0\t1\ttext\n' })
  expect(await run('ring', 'map:limits', '--key', 'asha', '--get')).toMatchObject({ code: 0, stdout: '3\n' })
})

it("ignores the application's witness record, even a file that this user cannot read", async () => {
  vi.stubEnv('HEARSAY_WITNESS', 'postgres://127.0.0.1:1/shop')
  vi.stubEnv('HEARSAY_WITNESS_FILE', join(tmpdir(), 'no-such-witness'))
  expect(await run('members')).toMatchObject({ code: 0, stderr: '' })
})

it("reads and writes a store under the application's settings, and creates none", async () => {
  const stdout = "{ users: Set(1) { 'asha' }, since: 1970-01-01T00:00:00.000Z }\n"
  expect(await run('store', 'get', 'beta', '--store', 'flags')).toEqual({ code: 0, stdout, stderr: '' })
  expect(await run('store', 'set', 'k', 'v', '--store', 'notes')).toMatchObject({ code: 0, stderr: '' })
  expect(notes.get('k')?.value).toBe('v')
  expect((await run('store', 'set', 'k', `"${'x'.repeat(101)}"`, '--store', 'flags')).code).not.toBe(0)
  expect((await run('store', 'set', 'k', 'v', '--store', 'typo')).code).toBe(3)
})

it("writes only what the store's codec can read", async () => {
  expect((await run('store', 'set', 'k', 'on', '--store', 'flags')).code).toBe(2)
  await run('store', 'set', 'k', '{"on":true}', '--store', 'flags')
  expect(flags.get('k')?.value).toEqual({ on: true })
})

// regression: visitor-writes-in-a-minority, advice-cannot-be-followed-without-an-agent
it("writes nothing without a majority, and can follow the doctor's advice", async () => {
  const options = { bind: '127.0.0.1:0', key: KEY, partition: { expected: 3 }, plugins: [store()] } as const
  await using first = await createNode({ ...options, name: 'first' })
  const second = await createNode({ ...options, name: 'second', join: first.address })
  const config = await first.store('config', { codec: 'text', policy: 'read-only-minority' })
  const visit = (...args: string[]) => runCli([...args, '--join', first.address])
  const hasMajority = (): boolean => first.partition?.view.quorumStatus === 'majority'
  const set = async (): Promise<unknown> => [
    (await visit('store', 'set', 'k', 'v', '--store', 'config')).code,
    config.get('k')?.value,
  ]
  await waitUntil('it has joined', () => first.member('second')?.status === 'alive')
  await second.close()
  await waitUntil('it has failed', () => first.member('second')?.status === 'failed')
  await waitUntil('it reports the wait', () => first.findings().some(({ code }) => code === 'ERR_NO_QUORUM'))
  expect(await set()).toEqual([6, undefined])
  expect(await visit('why', 'second')).toMatchObject({ code: 0, stdout: expect.stringContaining('second') })
  expect((await visit('take-over', '--force')).code).toBe(0)
  await waitUntil('there is a majority', hasMajority)
  expect(await set()).toEqual([0, 'v'])
  expect((await visit('remove', 'second')).code).toBe(0)
  await waitUntil('it is removed', () => first.member('second')?.status !== 'failed')
})

it('starts a cluster whose seed never answers', async () => {
  await using waiting = await createNode({ bind: '127.0.0.1:0', key: KEY, join: '127.0.0.1:1' })
  expect(await runCli(['bootstrap', '--join', waiting.address])).toMatchObject({
    code: 0,
    stdout: 'started a cluster\n',
  })
  await waiting.ready()
})

it('finds a store that the list has no room for', async () => {
  await using many = await createNode({ bind: '127.0.0.1:0', key: KEY, plugins: [store()] })
  for (let i = 0; i < 257; i++) await many.store(`s${i}`)
  expect((await runCli(['stores', '--join', many.address])).code).toBe(4)
  expect((await runCli(['store', 'ls', '--store', 's256', '--join', many.address])).code).toBe(0)
})

it("uses the rotated key in an agent's data directory, and refuses a name that is in use", async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'hearsay-'))
  await writeFile(
    findKeyring(dataDir, '.keyring', KEY)?.path ?? '',
    JSON.stringify([Buffer.alloc(32, 8).toString('base64')]),
  )
  const agent = await createAgent({ bind: '127.0.0.1:0', http: false, key: KEY, dataDir })
  vi.stubEnv('HEARSAY_DATA_DIR', dataDir)
  expect((await runCli(['members', '--join', agent.node.address])).code).toBe(0)
  vi.stubEnv('HEARSAY_NAME', 'hearsay-visitor-ops')
  const first = new TestProcess(process.execPath, [HEARSAY, 'monitor', '--join', agent.node.address])
  await waitUntil('the first has joined', () => agent.node.member('hearsay-visitor-ops') !== undefined)
  expect((await runCli(['members', '--join', agent.node.address])).stderr).toContain('is also named')
  await Promise.all([first.kill(), agent.close()])
  await rm(dataDir, { recursive: true })
})

it('lists topics, prints their messages, and publishes', async () => {
  await using orders = app.topic('orders', { codec: 'structured' })
  const timer = setInterval(() => void orders.publish({ id: 7n }), 50)
  const received = await run('subscribe', 'orders', '--count', '1').finally(() => clearInterval(timer))
  expect(received.stdout).toMatch(/\tapp\t\{ id: 7n }\n$/)
  expect((await run('topics')).stdout).toMatch(/^orders\t1\t/m)
  const next = app.topic('hello', { codec: 'text' }).messages().next()
  expect((await run('publish', 'hello', 'world')).code).toBe(0)
  expect((await next).value).toMatchObject({ value: 'world' })
})

it('serves the dashboard until it is interrupted', async () => {
  const ui = new TestProcess(process.execPath, [HEARSAY, 'ui', '--join', app.address])
  await waitUntil('it prints its address', () => ui.output.includes('#token='), { seen: () => ui.output })
  const [, origin, token] = /(http:\S+)\/ui\/#token=(\S+)/.exec(ui.output) ?? []
  const get = (path: string) => fetch(`${origin}/v1/hearsay/${path}`, { headers: { authorization: `Bearer ${token}` } })
  await waitUntil('it has the store', async () => (await (await get('store/keys?store=flags')).text()).includes('asha'))
  expect(app.catalog.view.nodes().map(({ name }) => name)).toEqual(['app'])
  expect((await run('doctor')).stdout).toMatch(/visitors\thearsay-visitor-/)
  ui.signal('SIGINT')
  await ui.exited
  expect(ui.child.exitCode).toBe(130)
})

it("reports an earlier failure, and the application's findings", async () => {
  const other = await createNode({ name: 'crashed', bind: '127.0.0.1:0', key: KEY, join: app.address })
  await other.ready()
  await other.close()
  await waitUntil('it has failed', () => app.member('crashed')?.status === 'failed')
  expect((await run('members', '--status', 'failed')).stdout).toMatch(/^crashed\t/)
  const { stdout } = await run('doctor')
  expect(stdout).toContain('1 live member, 1 failed: crashed')
  expect(stdout).toContain('app: sharded map "limits" needs 2 members')
})

it('says why it cannot join', async () => {
  const { code, stderr } = await runCli(['members', '--join', '127.0.0.1:1'])
  expect([code, stderr]).toEqual([5, expect.stringContaining('127.0.0.1:1')])
})
