import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { freePorts } from '../../../../test/support/free-ports.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { SessionStore } from '../adapters/express-session/index.ts'
import type { HearsayNode } from '../assembly/plan-node.ts'
import { shardedMap } from '../features/sharded-map/index.ts'
import type { Plugin } from '../node/plugin.ts'
import { createNode } from './create-node.ts'
import { optionsFromEnv } from './lifecycle/options-from-env.ts'
import { privateFolder } from './local-peers.ts'
import type { NodeOptions } from './options.ts'
import { defaultName } from './replicas.ts'

const open: Pick<HearsayNode, 'close'>[] = []
let root = ''
let dataDir = ''
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'hearsay-private-'))
  dataDir = join(root, 'data')
})
afterEach(async () => {
  await Promise.all(open.splice(0).map((node) => node.close()))
  vi.unstubAllEnvs()
  vi.restoreAllMocks()
  rmSync(root, { recursive: true })
})

async function start(options: NodeOptions<readonly Plugin[]> = {}): Promise<HearsayNode> {
  const node = await createNode(options)
  open.push(node)
  await node.ready()
  return node
}

const allMeet = (nodes: readonly HearsayNode[]): Promise<unknown> =>
  waitUntil('the nodes know each other', () => nodes.every((node) => node.members().length === nodes.length))

function captureWarnings(): () => unknown[] {
  const { mock } = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  return () => mock.calls.map(([, options]) => (options as { code?: string }).code)
}

describe('a node without settings', () => {
  it('makes its key private again after a recursive chmod, and warns', async () => {
    await (await start({ dataDir })).close()
    chmodSync(join(dataDir, '.key.pem'), 0o644)
    const warnings = captureWarnings()
    await start({ dataDir })
    expect([statSync(join(dataDir, '.key.pem')).mode & 0o077, warnings()]).toEqual([0, ['ERR_BAD_KEY']])
  })

  it('gives a rotated key to a new worker, and makes it private again after a recursive chmod', async () => {
    const first = await start({ dataDir })
    await first.ready()
    for await (const _ of first.keys.rotate());
    const path = join(dataDir, readdirSync(dataDir).find((name) => /^\.keyring-\w+$/.test(name)) ?? 'missing')
    chmodSync(path, 0o644)
    const warnings = captureWarnings()
    const second = await start({ dataDir })
    expect(second.keys.ring).toEqual(first.keys.ring)
    expect([statSync(path).mode & 0o077, warnings()]).toEqual([0, ['ERR_BAD_KEY']])
  })

  // regression: other-user-rewrites-sessions-of-a-default-node
  it('cannot be joined by its address, and the other node is told what to do', async () => {
    const node = await start()
    for (const other of [await start({ bind: '127.0.0.1:0' }), await start()])
      expect((await other.join(node.address)).failed[0]?.reason).toMatch(/private key, so give it a bind/)
    expect(node.members()).toHaveLength(1)
  })

  it('shares its key with the other workers, also after a cleanup of temporary files', async () => {
    vi.stubEnv('TMPDIR', root)
    vi.stubEnv('pm_id', '0')
    const workers = await Promise.all([start(), start()])
    await allMeet(workers)
    rmSync(privateFolder(), { recursive: true })
    await allMeet([...workers, await start()])
  })

  it('does not tie its durable folders to its key, which changes at each start', async () => {
    const stamps: unknown[] = []
    const spy: Plugin = { name: 'spy', setup: ({ clusterId }) => ({ count: stamps.push(clusterId.stamp.keys) }) }
    await start({ plugins: [spy] })
    expect(stamps).toEqual([[]])
  })

  // regression: full-map-logs-users-out-silently
  it('prints that a full map logs users out', async () => {
    const printed = captureWarnings()
    await using node = await createNode({ plugins: [shardedMap()] })
    const store = new SessionStore(node.shardedMap('sessions', { maxBytes: 500_000 }))
    for (let user = 0; user < 1000; user++) {
      await store.set(`id-${user}`, { cookie: {}, profile: 'x'.repeat(500) })
      await store.get(`id-${user}`)
    }
    await waitUntil('the eviction is printed', () => printed().includes('ERR_STORE_FULL'))
  })

  // regression: lost-sessions-print-nothing
  it('prints every loss of keys', async () => {
    const printed = captureWarnings()
    const plugins = [shardedMap()]
    await using survivor = await createNode({ bind: '127.0.0.1:0', plugins })
    const maps = ['sessions', 'carts'].map((name) => survivor.shardedMap(name, { backups: 0 }))
    await using other = await createNode({ bind: '127.0.0.1:0', join: survivor.address, plugins })
    await Promise.all(maps.map(({ name }) => other.shardedMap(name, { backups: 0 }).ready()))
    for (const map of maps) for (let i = 0; i < 30; i++) await map.set(`key-${i}`, i)
    await other.close()
    for (const map of maps) expect(await map.size()).toBeLessThan(30)
    await waitUntil('both losses are printed', () => printed().filter((code) => code === 'ERR_KEYS_LOST').length === 2)
  })
})

describe('a new data directory', () => {
  // regression: two-pm2-apps-with-the-guides-data-directory-merge
  it('is announced once, with its absolute path', async () => {
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
    const options = { dataDir: relative('.', dataDir) }
    await Promise.all([start(options), start(options)])
    expect(write.mock.calls).toEqual([[`hearsay: created the data directory ${realpathSync(dataDir)}\n`]])
  })

  it('is announced to the logger, if there is one', async () => {
    const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() }
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
    await start({ dataDir, logger })
    expect(logger.info).toHaveBeenCalledWith({ path: realpathSync(dataDir) }, 'created the data directory')
    expect(write).not.toHaveBeenCalled()
  })

  // regression: tailwind-scan-unlocks-the-data-directory
  it.for([false, true])('is ignored by Git, unlike a folder with other files (prepared: %s)', async (isPrepared) => {
    if (isPrepared) mkdirSync(dataDir, { mode: 0o700 })
    await start({ dataDir })
    await start({ dataDir: root })
    expect([readFileSync(join(dataDir, '.gitignore'), 'utf8'), existsSync(join(root, '.gitignore'))]).toEqual([
      '*\n',
      false,
    ])
  })
})

describe('the key of a data directory', () => {
  it("is hidden from Express 4's static files, which skip only a last segment with a dot, and from Vite, which skips *.pem", async () => {
    await start({ dataDir })
    expect(readdirSync(dataDir).filter((name) => name.includes('key'))).toEqual([expect.stringMatching(/^\..*\.pem$/)])
  })
})

describe('the advice about a directory that others can write to', () => {
  it('quotes a path with a space', async () => {
    mkdirSync(`${dataDir} old`)
    chmodSync(`${dataDir} old`, 0o777)
    await expect(start({ dataDir: `${dataDir} old` })).rejects.toThrow(`"chmod -R go-w '${dataDir} old'"`)
  })

  it('changes no shared folder such as /tmp', async () => {
    chmodSync(root, 0o1777)
    await expect(start({ dataDir: root })).rejects.toThrow(/shared folder: set dataDir to a new subdirectory$/)
  })
})

describe('the nodes of a data directory', () => {
  it('agree on a private key and form one cluster if they start together', async () => {
    const printed = captureWarnings()
    const options = optionsFromEnv({ HEARSAY_DATA_DIR: dataDir })
    await allMeet(await Promise.all([start(options), start(options), start(options)]))
    expect([dataDir, join(dataDir, '.key.pem')].map((path) => statSync(path).mode & 0o777)).toEqual([0o700, 0o600])
    expect(printed()).toEqual([])
  })

  it('join another process, and outlast its kill', async () => {
    const code = `const node = await (await import('hearsay')).createNode({ dataDir: process.argv[1] })
      await node.ready()
      console.log(node.name)`
    const child = spawn(process.execPath, ['--input-type=module', '-e', code, dataDir], { stdio: 'pipe' })
    onTestFinished(() => void child.kill('SIGKILL'))
    const name = String((await once(child.stdout, 'data'))[0]).trim()
    const second = await start({ dataDir })
    expect(second.member(name)?.status).toBe('alive')
    child.kill('SIGKILL')
    await Promise.all([once(child, 'exit'), second.close()])
    expect((await start({ dataDir })).members()).toHaveLength(1)
  })

  it('take the next port, and need no key on a public address', async () => {
    const ports = await freePorts(2)
    const options = { dataDir, bind: `0.0.0.0:${ports[0]}`, advertise: '127.0.0.1' }
    const nodes = [await start(options), await start(options)]
    expect(nodes[1]?.members().map(({ port }) => port)).toEqual(ports)
    const outsider = await start({ bind: '127.0.0.1:0' })
    expect((await outsider.join(`127.0.0.1:${ports[0]}`)).joined).toEqual([])
    await expect(start({ ...options, join: 'seed' })).rejects.toMatchObject({ code: 'ERR_INSECURE_BIND' })
  })

  it('have different names in containers with one host name', () => {
    expect(defaultName('172.17.0.2:7946', undefined, true)).not.toBe(defaultName('172.17.0.3:7946', undefined, true))
  })

  it('get a key when the private ones have ended, and print why they wait', async () => {
    const printed = captureWarnings()
    const first = await start({ dataDir })
    const starting = start({ dataDir, key: new Uint8Array(16) })
    await waitUntil('it says why it waits', () => printed().includes('ERR_NO_SEED'))
    await first.close()
    await (await starting).close()
    await expect(start({ dataDir })).rejects.toMatchObject({ code: 'ERR_FOREIGN_CLUSTER' })
  })
})

describe('a data directory', () => {
  // regression: planted-file-becomes-a-session
  it.for([0o770, 0o707, 0o777])('is refused if other users can write to it (%#)', async (mode) => {
    mkdirSync(dataDir)
    chmodSync(dataDir, mode)
    await expect(start({ dataDir })).rejects.toThrow(`run "chmod -R go-w ${dataDir}"`)
  })

  it('is used under its real path', async () => {
    mkdirSync(dataDir, { mode: 0o700 })
    symlinkSync(dataDir, join(root, 'link'))
    const paths: unknown[] = []
    const spy: Plugin = { name: 'spy', setup: ({ settings }) => ({ count: paths.push(settings.dataDir) }) }
    await start({ dataDir: join(root, 'link'), plugins: [spy] })
    expect(paths).toEqual([expect.stringMatching(/\/data$/)])
  })

  it.for(['.key.pem', 'version'])('is refused if its file "%s" is a named pipe', async (name) => {
    mkdirSync(dataDir, { mode: 0o700 })
    execFileSync('mkfifo', ['-m', '600', join(dataDir, name)])
    await expect(start({ dataDir })).rejects.toThrow('is not a regular file')
  })

  it('is refused without lmdb', () => {
    const hook = `export const resolve = (name, context, next) => next(name === 'lmdb' ? 'missing' : name, context)`
    const code = `(await import('node:module')).register(${JSON.stringify(`data:text/javascript,${encodeURIComponent(hook)}`)})
      await (await import('hearsay')).createNode({ dataDir: process.argv[1] }).then((node) => node.close(), console.log)`
    const output = execFileSync(process.execPath, ['--input-type=module', '-e', code, dataDir], { encoding: 'utf8' })
    expect(output).toMatch(/the option dataDir.*npm install lmdb/)
  })

  it('is refused if its key is damaged', async () => {
    await (await start({ dataDir })).close()
    const path = join(dataDir, '.key.pem')
    writeFileSync(path, readFileSync(path).subarray(0, 20))
    await expect(start({ dataDir })).rejects.toThrow(`run "rm ${path}"`)
  })
})
