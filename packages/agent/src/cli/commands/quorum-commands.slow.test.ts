import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createNode } from 'hearsay'
import { VISITOR_METHODS } from 'hearsay-common'
import { shardedMap } from 'hearsay/plugins'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { TestProcess } from '../../../../../test/support/child-process.ts'
import { freePort, freePorts } from '../../../../../test/support/free-ports.ts'
import { HEARSAY } from '../../../../../test/support/project.ts'
import { runCli } from '../../../../../test/support/run-cli.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'

const KEY = Buffer.alloc(32, 7).toString('base64')
const NOBODY = `127.0.0.1:${await freePort()}`
const TIMEOUT = { timeout: 60_000 }

let root = ''
let cleanUps: (() => unknown)[] = []

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'hearsay-'))
  vi.stubEnv('HEARSAY_KEY', KEY)
})
afterEach(async () => {
  await Promise.all(cleanUps.map((cleanUp) => cleanUp()))
  cleanUps = []
  vi.unstubAllEnvs()
  await rm(root, { recursive: true })
})

/** Starts an application that uses only the library. Its data directory makes it a machine of its own. */
async function startServer(name: string, seeds: string[] = [], port = 0) {
  const options = { name, bind: `127.0.0.1:${port}`, portCount: 1, key: KEY, dataDir: join(root, name), join: seeds }
  const node = await createNode({ ...options, plugins: [shardedMap()] })
  cleanUps.push(() => node.close())
  node.on('warning', () => {})
  return { node, sessions: node.shardedMap('sessions') }
}

async function startPair() {
  const a = await startServer('a')
  await a.sessions.ready()
  const b = await startServer('b', [a.node.address])
  await b.sessions.ready()
  await waitUntil('both vote', () => [a, b].every(({ node }) => node.quorum.status().voters.length === 2))
  await a.sessions.set('asha', 1)
  return { a, b }
}

/** Stops both servers at once, and starts only the one that does not break ties. */
async function startSurvivor(port = 0) {
  const { a, b } = await startPair()
  await Promise.all([a.node.close(), b.node.close()])
  const survivor = await startServer('b', [a.node.address], port)
  await waitUntil('it has read its voters', () => survivor.node.quorum.status().voters.length === 2)
  return survivor
}

function startWitness(args: string[], env: Record<string, string> = {}): TestProcess {
  const witness = new TestProcess(process.execPath, [HEARSAY, 'witness', ...args], { HOME: root, ...env })
  cleanUps.push(() => witness.kill())
  return witness
}

function untilPrinted(witness: TestProcess, text: string): Promise<unknown> {
  return waitUntil(`it prints "${text}"`, () => witness.output.includes(text), { seen: () => witness.output })
}

describe('hearsay witness', TIMEOUT, () => {
  it('votes, keeps its vote through a crash, and hands it back on SIGTERM', async () => {
    const { a, b } = await startPair()
    const env = { HEARSAY_JOIN: `${a.node.address},${b.node.address}`, HEARSAY_BIND: '127.0.0.1:0' }
    const first = startWitness(['--name', 'w1'], env)
    await untilPrinted(first, 'w1 is a voter, with a (127.0.0.1), b (127.0.0.1)')
    expect(a.node.quorum.status().voters.map(({ isWitness }) => isWitness)).toEqual([false, false, true])
    expect(existsSync(join(root, '.hearsay/witness/votes'))).toBe(true)
    await first.kill()
    const second = startWitness(['--name', 'w2'], env)
    await untilPrinted(second, 'w2 is a voter')
    second.signal('SIGTERM')
    await second.closed
    expect(second.child.exitCode, second.output).toBe(0)
    await waitUntil('two vote', () => a.node.quorum.status().voters.length === 2)
    expect(await b.sessions.get('asha')).toBe(1)
  })

  it('prefers its flags to the variables, and stops on SIGINT while it waits for the servers', async () => {
    await writeFile(join(root, 'key'), KEY, { mode: 0o600 })
    const flags = ['--key-file', join(root, 'key'), '--data-dir', join(root, 'vote'), '--bind', '127.0.0.1:0']
    const witness = startWitness([...flags, '--join', NOBODY], { HEARSAY_KEY: 'invalid', HEARSAY_BIND: 'invalid' })
    await untilPrinted(witness, 'is waiting for the servers')
    witness.signal('SIGINT')
    await witness.closed
    expect(witness.child.exitCode, witness.output).toBe(0)
    expect(existsSync(join(root, '.hearsay'))).toBe(false)
  })

  it.each([
    ['add --join', []],
    ['no-such-file', ['--join', NOBODY, '--key-file', 'no-such-file']],
    ['nonsense', ['--join', NOBODY, '--bind', 'nonsense:port']],
  ])('rejects invalid settings, and says "%s"', async (message, args) => {
    const { code, stderr } = await runCli(['witness', '--data-dir', join(root, 'vote'), ...args])
    expect([code, stderr]).toEqual([2, expect.stringContaining(message)])
  })
})

describe('hearsay take-over', TIMEOUT, () => {
  it('changes nothing if no machine is missing', async () => {
    const { a, b } = await startPair()
    const takeOvers = [a, b].map(({ node }) => vi.spyOn(node.quorum, 'takeOver'))
    const stdout = 'No machine is missing, so nothing was changed.\n'
    expect(await runCli(['take-over', '--force', '--join', b.node.address])).toEqual({ code: 0, stdout, stderr: '' })
    for (const takeOver of takeOvers) expect(takeOver).not.toHaveBeenCalled()
  })

  it('says what may be lost, and takes over only with --force, while the server waits for its seeds', async () => {
    const [first, , third] = await freePorts(3)
    const { node, sessions } = await startSurvivor(third) // as after a reload
    vi.stubEnv('HEARSAY_BIND', `127.0.0.1:${first}`)
    vi.stubEnv('HEARSAY_PORT_COUNT', '3')
    vi.stubEnv('HEARSAY_JOIN', `127.0.0.1:${(await freePorts(3))[0]}`) // the second server lists only the first
    const stdout = expect.stringMatching(/^Missing: a \(127.0.0.1\)\nA take-over loses/)
    expect(await runCli(['take-over'])).toEqual({ code: 6, stdout, stderr: expect.stringContaining('add --force') })
    expect(node.quorum.status().hasQuorum).toBe(false)
    const result = await runCli(['take-over', '--force', '--json'])
    expect(result).toMatchObject({ code: 0, stderr: '' })
    expect(JSON.parse(result.stdout)).toMatchObject({ tookOver: true, member: 'b', missing: [{ name: 'a' }] })
    await sessions.ready()
    expect(await sessions.get('asha')).toBe(1)
    expect((await runCli(['take-over'])).stdout).toContain('No machine is missing')
  })

  it('needs the cluster key, and is refused to an ordinary member', async () => {
    const { node } = await startSurvivor()
    vi.stubEnv('HEARSAY_KEY', Buffer.alloc(32, 8).toString('base64'))
    expect((await runCli(['take-over', '--force', '--join', node.address])).code).toBe(5)
    await using member = await createNode({ bind: '127.0.0.1:0', key: KEY, join: node.address })
    await waitUntil('it has joined', () => member.member('b') !== undefined)
    await expect(member.request('b', VISITOR_METHODS.recover, 'take-over')).rejects.toThrow('only from visitors')
    expect(node.quorum.status().hasQuorum).toBe(false)
  })

  it('takes over on a running server that has lost the tie-breaker', async () => {
    const script = `import { createNode, optionsFromEnv } from 'hearsay'
      import { shardedMap } from 'hearsay/plugins'
      const node = await createNode({ ...optionsFromEnv(), plugins: [shardedMap()] })
      await node.shardedMap('sessions').ready()
      console.log('ready')`
    const address = `127.0.0.1:${await freePort()}`
    const env = { HEARSAY_NAME: 'a', HEARSAY_BIND: address, HEARSAY_PORT_COUNT: '1', HEARSAY_DATA_DIR: join(root, 'a') }
    const a = new TestProcess(process.execPath, ['--input-type=module', '--eval', script], env)
    cleanUps.push(() => a.kill())
    await untilPrinted(a, 'ready')
    const { node, sessions } = await startServer('b', [address])
    await sessions.ready()
    await sessions.set('asha', 1)
    a.signal('SIGSTOP')
    await waitUntil('it has no quorum', () => !node.quorum.status().hasQuorum && node.member('a')?.status === 'failed')
    const doctor = await runCli(['doctor', '--join', node.address])
    expect([doctor.code, doctor.stdout]).toEqual([4, expect.stringContaining('failed\tquorum\tno quorum on b')])
    const stdout = expect.stringMatching(/^Missing: a .*b has taken over/s)
    expect(await runCli(['take-over', '--force', '--join', node.address])).toEqual({ code: 0, stdout, stderr: '' })
    expect(await sessions.get('asha')).toBe(1)
  })

  it('takes over on a server that knows no voters, and waits for its seeds', async () => {
    const { node, sessions } = await startServer('b', [NOBODY])
    const run = (...flags: string[]) => runCli(['take-over', '--join', node.address, ...flags])
    expect(await run()).toMatchObject({ code: 6, stdout: expect.stringContaining('b: it knows no voters') })
    expect(await run('--force')).toMatchObject({ code: 0, stderr: '' })
    await sessions.ready()
  })

  it('says so if no member keeps keys', async () => {
    await using node = await createNode({ bind: '127.0.0.1:0', key: KEY })
    const { code, stderr } = await runCli(['take-over', '--force', '--join', node.address])
    expect([code, stderr]).toEqual([3, expect.stringContaining('start the application first')])
  })
})

describe('hearsay bootstrap', TIMEOUT, () => {
  it('founds the cluster of a new server whose seed does not answer', async () => {
    const { node, sessions } = await startServer('a', [NOBODY])
    expect(await runCli(['bootstrap', '--join', node.address])).toMatchObject({ stdout: 'started a cluster\n' })
    await sessions.ready()
  })
})
