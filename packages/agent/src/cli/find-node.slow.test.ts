import { chmod, cp, mkdir, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { createNode, type HearsayNode, type NodeOptions } from 'hearsay'
import { catalog, shardedMap } from 'hearsay/plugins'
import { afterAll, afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { runCli } from '../../../../test/support/run-cli.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { createAgent } from '../index.ts'

/** Stands for the default address of an agent, so that no test reaches a real one. */
const defaults = vi.hoisted(() => ({ http: '' }))
vi.mock('../default-address.ts', async (original) => ({
  ...(await original<object>()),
  get DEFAULT_HTTP_ADDRESS(): string {
    return defaults.http
  },
}))

const KEY = Buffer.alloc(32, 7).toString('base64')
const OTHER_KEY = Buffer.alloc(32, 8).toString('base64')
const LOOPBACK = '127.0.0.1:0'
const QUIET = { debug(): void {}, info(): void {}, warn(): void {}, error(): void {} }
const root = await mkdtemp(join(tmpdir(), 'hearsay-'))
const other = await createAgent({ name: 'other', bind: LOOPBACK, http: LOOPBACK })
const stopped = await createAgent({ bind: LOOPBACK, http: LOOPBACK })
const closedAddress = stopped.httpAddress ?? ''
await stopped.close()
let dataDir = ''

beforeEach(async () => {
  dataDir = join(await mkdtemp(join(root, 'test-')), 'data')
  defaults.http = closedAddress
  vi.stubEnv('HEARSAY_DATA_DIR', dataDir)
})
afterEach(() => vi.unstubAllEnvs())
afterAll(async () => {
  await other.close()
  await rm(root, { recursive: true })
})

/** Starts an application that has one session. */
async function startApp(options: Omit<NodeOptions, 'plugins'> = {}): Promise<HearsayNode> {
  const plugins = [shardedMap(), catalog({ datacenter: 'paris' })] as const
  const node = await createNode({ dataDir, logger: QUIET, ...options, plugins })
  onTestFinished(() => node.close())
  await node.shardedMap('sessions').set('id', 'user')
  return node
}

/** Changes the address in the file of the first process. */
async function setAddress(address: string): Promise<void> {
  const file = join(dataDir, 'processes/0.address')
  const contact = JSON.parse(await readFile(file, 'utf8')) as object
  await writeFile(file, JSON.stringify({ ...contact, address }))
}

async function memberNames(...flags: string[]): Promise<string[]> {
  const { code, stdout, stderr } = await runCli(['members', ...flags])
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  return stdout.match(/^\S+/gm)?.toSorted() ?? []
}

/** Returns the time of the last change of everything in a folder, apart from what a running node rewrites by itself. */
async function changeTimes(folder: string): Promise<Record<string, number>> {
  const names = ['.', ...(await readdir(folder, { recursive: true }))].filter((name) => !name.endsWith('votes/0'))
  const times = names.map(async (name) => [name, (await stat(join(folder, name))).ctimeMs] as const)
  return Object.fromEntries(await Promise.all(times))
}

// regression: one-server-cannot-be-backed-up
describe("the guide's single server", () => {
  it('is backed up, changed and restored with only HEARSAY_DATA_DIR', async () => {
    await startApp()
    const file = `${dataDir}.backup`
    const map = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await runCli(['map', ...args], { isTerminal: args[0] === 'get' })
      expect(code, stderr).toBe(0)
      return stdout
    }
    expect(await map('ls')).toMatch(/^sessions\t1\t/)
    expect(await map('largest', 'sessions')).toMatch(/^id\t/)
    await map('backup', 'sessions', file)
    await map('set', 'sessions', 'id', '"changed"')
    expect(await map('get', 'sessions', 'id')).toContain('changed')
    await map('restore', 'sessions', file, '--overwrite')
    expect(await map('get', 'sessions', 'id')).toContain('user')
    await map('del', 'sessions', 'id')
    expect(await map('ls', 'sessions')).toBe('')
  })

  it('is examined without a change to its members or its directory', async () => {
    const app = await startApp()
    const events: string[] = []
    app.on('join', ({ name }) => events.push(name)).on('warning', ({ code }) => events.push(code))
    const before = await changeTimes(dataDir)
    const { stdout } = await runCli(['doctor'])
    expect(stdout).toMatch(/1 live member.*1 voter/s)
    expect(stdout).not.toMatch(/^(?:warning|failed)\t(?!event loop|health|clocks)/m) // those depend on the machine's load
    expect(await runCli(['take-over', '--force'])).toMatchObject({
      code: 0,
      stdout: 'No machine is missing, so nothing was changed.\n',
    })
    expect(await runCli(['map', 'backup', 'sessions', `${dataDir}.backup`])).toMatchObject({ code: 0 })
    expect([events, await changeTimes(dataDir)]).toEqual([[], before])
  })

  it('is found through a relative path, a trailing slash and a symbolic link', async () => {
    const { name } = await startApp()
    await symlink(dataDir, `${dataDir}.link`)
    vi.stubEnv('HEARSAY_DATA_DIR', root)
    for (const path of [relative('.', dataDir), `${dataDir}/`, `${dataDir}.link`])
      expect(await memberNames('--data-dir', path)).toEqual([name])
  })
})

it('asks only the running workers of a directory', async () => {
  const first = await startApp()
  const workers = [await startApp(), await startApp()]
  await first.leave()
  await setAddress(other.node.address) // another node has taken the port of the first worker
  const warnings: string[] = []
  other.node.on('warning', ({ code }) => warnings.push(code))
  expect(await memberNames('--status', 'alive')).toEqual(workers.map(({ name }) => name).toSorted())
  expect(warnings).toEqual([])
})

describe('the key and the label', () => {
  it("are the directory's, whatever the shell has set", async () => {
    const { name } = await startApp({ label: 'shop' })
    vi.stubEnv('HEARSAY_KEY', OTHER_KEY)
    vi.stubEnv('HEARSAY_LABEL', 'blog')
    expect(await memberNames()).toEqual([name])
  })

  it('must be given if the application has configured the key', async () => {
    await startApp({ name: 'app', bind: LOOPBACK, key: KEY, label: 'shop' })
    expect(await runCli(['doctor'])).toMatchObject({ code: 2, stderr: expect.stringContaining('HEARSAY_KEY') })
    await writeFile(`${dataDir}.key`, KEY)
    expect(await memberNames('--key-file', `${dataDir}.key`)).toEqual(['app'])
    vi.stubEnv('HEARSAY_KEY', KEY)
    expect(await memberNames()).toEqual(['app'])
  })

  it.each([
    ['has no key any more', (): undefined => undefined],
    ['has configured that key', (generated: string): string => generated],
  ])('are right if a server that was private %s', async (_name, keyOf) => {
    await (await startApp()).leave()
    const generated = JSON.parse(await readFile(join(dataDir, '.key.pem'), 'utf8')) as string
    await startApp({ name: 'app', bind: LOOPBACK, key: keyOf(generated) })
    expect(await memberNames()).toEqual(['app'])
  })

  it.each([
    ['generated', {}],
    ['configured', { bind: LOOPBACK, key: KEY }],
  ])('follow the rotation of a %s key', async (_name, options) => {
    const app = await startApp(options)
    await app.keys.install(OTHER_KEY)
    await app.keys.use(OTHER_KEY)
    expect(await memberNames()).toEqual([app.name])
  })
})

describe('other settings', () => {
  it('win if they name a seed or an agent', async () => {
    const app = await startApp()
    const http = other.httpAddress ?? ''
    expect(await memberNames('--join', other.node.address)).toEqual(['other'])
    expect(await memberNames('--join', app.address)).toEqual([app.name])
    expect(await memberNames('--http', http)).toEqual(['other'])
    vi.stubEnv('HEARSAY_HTTP_ADDR', http)
    expect(await memberNames()).toEqual(['other'])
    expect(await memberNames('--data-dir', dataDir)).toEqual([app.name])
  })

  it('do not include an agent on the default address, unless no application has used the directory', async () => {
    defaults.http = other.httpAddress ?? ''
    expect(await memberNames()).toEqual(['other'])
    const app = await startApp()
    expect(await memberNames()).toEqual([app.name])
    await app.leave()
    expect((await runCli(['members'])).code).toBe(5)
  })

  it("lead to the cluster while this machine's application is down", async () => {
    await (await startApp()).leave()
    vi.stubEnv('HEARSAY_JOIN', other.node.address)
    expect(await memberNames()).toEqual(['other'])
  })
})

it.each([LOOPBACK, false] as const)("reaches an agent with http: %s through the agent's directory", async (http) => {
  defaults.http = other.httpAddress ?? ''
  const agent = await createAgent({ name: 'own', bind: LOOPBACK, http, key: KEY, label: 'shop', dataDir })
  onTestFinished(() => agent.close())
  await waitUntil('it has recorded its key', async () => (await readdir(dataDir)).includes('.cluster.json'))
  if (http === false) vi.stubEnv('HEARSAY_KEY', KEY)
  expect(await memberNames()).toEqual(['own'])
  await agent.close()
  expect(await runCli(['members', '--data-dir', dataDir])).toMatchObject({
    code: 5,
    stderr: expect.stringContaining('its agent has stopped'),
  })
})

describe('a directory without a node', () => {
  async function expectError(code: number, message: string): Promise<void> {
    const parent = join(dataDir, '..')
    const before = await changeTimes(parent)
    for (const args of [['map', 'ls'], ['doctor'], ['take-over'], ['members', '--data-dir', dataDir]]) {
      const result = await runCli(args)
      expect(result).toEqual({ code, stdout: '', stderr: expect.stringContaining(message) })
      expect(result.stderr).not.toContain('hearsay agent')
    }
    expect(await changeTimes(parent)).toEqual(before)
  }

  it('is missing, a file or empty', async () => {
    await expectError(5, `${dataDir} does not exist`)
    await writeFile(dataDir, '')
    await expectError(5, `${dataDir} is a file`)
    await rm(dataDir)
    await mkdir(dataDir, 0o700)
    await expectError(5, 'no application has used the data directory')
  })

  it('has a stopped application, or is the copy of a running one', async () => {
    const app = await startApp({ dataDir: `${dataDir}.original` })
    await cp(`${dataDir}.original`, dataDir, { recursive: true })
    await expectError(5, 'no running process uses the data directory')
    await app.leave()
    dataDir += '.original'
    vi.stubEnv('HEARSAY_DATA_DIR', dataDir)
    await expectError(5, 'no running process uses the data directory')
  })

  it('has a process without an address', async () => {
    await startApp()
    await rm(join(dataDir, 'processes/0.address'))
    await expectError(5, 'has not recorded its address')
  })

  it('can be changed by other users', async () => {
    await startApp()
    await chmod(dataDir, 0o777)
    await expectError(6, 'other users can write to')
  })

  it("is another user's", async () => {
    await startApp()
    const { uid } = await stat(dataDir)
    const user = vi.spyOn(process as Required<typeof process>, 'geteuid').mockReturnValue(uid + 1)
    onTestFinished(() => user.mockRestore())
    await expectError(6, `belongs to user ${uid}: run this command as the user of the application`)
  })

  it('names an address that another cluster has, as outside of a container', async () => {
    await startApp({ bind: LOOPBACK })
    await setAddress(other.node.address)
    expect(await runCli(['members'])).toMatchObject({ code: 5, stderr: expect.stringContaining('another cluster') })
  })
})
