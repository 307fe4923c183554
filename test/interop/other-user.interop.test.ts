import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeEach, describe, expect, it } from 'vitest'
import { isSameUser } from '../../packages/agent/src/access/same-user.ts'
import { readTokenFile } from '../../packages/agent/src/access/token-files.ts'
import { type AgentOptions, createAgent } from '../../packages/agent/src/index.ts'
import { createNode } from '../../packages/hearsay/src/index.ts'
import { type ProgramResult, runProgram } from '../support/run-program.ts'
import { forbiddenSkip, requirePeer } from '../support/skips.ts'

const OTHER_USER = 54_321
/** Lets the other user run a program from a private checkout. It does not change the owner of a socket. */
const MAY_READ_CHECKOUT = ['--inh-caps=+dac_override', '--ambient-caps=+dac_override']
const KEY = Buffer.alloc(32, 7).toString('base64')
const shared = mkdtempSync('/tmp/hearsay-other-user-')
chmodSync(shared, 0o1777)
afterAll(() => rmSync(shared, { recursive: true }))

beforeEach((context) => {
  const reason = 'switching to another OS user needs root on Linux'
  if (process.platform === 'linux' && process.geteuid?.() === 0) return
  const failure = forbiddenSkip(reason)
  if (failure !== undefined) throw new Error(failure)
  context.skip(reason)
})

function asOtherUser(command: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<ProgramResult> {
  const ids = [`--reuid=${OTHER_USER}`, `--regid=${OTHER_USER}`, '--clear-groups']
  return runProgram('setpriv', [...ids, ...command], { env, cwd: shared })
}

function start(options: AgentOptions = {}): ReturnType<typeof createAgent> {
  const serf = { leavePropagateMs: 1 }
  return createAgent({
    name: 'a',
    bind: '127.0.0.1:0',
    http: '127.0.0.1:0',
    rpc: '127.0.0.1:0',
    key: KEY,
    serf,
    ...options,
  })
}

// regression: local-secrets
describe('another OS user', () => {
  it.for(['127.0.0.1:0', '[::1]:0'])(
    'needs the token for the serf command on %s, unlike the agent’s user',
    async (rpc, context) => {
      const serf = requirePeer('serf', context)
      await using agent = await start({ rpc })
      const args = ['keys', '-list', `-rpc-addr=${agent.rpcAddress}`]
      expect((await runProgram(serf, args)).stdout).toContain(KEY)
      const refused = await asOtherUser([...MAY_READ_CHECKOUT, serf, ...args])
      expect(refused.stdout + refused.stderr).toContain('Authentication required')
      expect(
        (await asOtherUser([...MAY_READ_CHECKOUT, serf, ...args], { SERF_RPC_AUTH: agent.token })).stdout,
      ).toContain(KEY)
    },
  )

  it('is not taken for root after closing its socket, which the kernel then lists as root’s', async () => {
    await using server = createServer({ pauseOnConnect: true, allowHalfOpen: true }).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const { port } = server.address() as AddressInfo
    // This call blocks, so the client has exited before its connection is accepted.
    execFileSync('bash', ['-c', `echo request > /dev/tcp/127.0.0.1/${port}`], { uid: OTHER_USER, cwd: shared })
    const [socket] = (await once(server, 'connection')) as [Socket]
    const result = { isTrusted: await isSameUser(socket), isOpen: !socket.destroyed }
    socket.destroy()
    expect(result).toEqual({ isTrusted: false, isOpen: true })
  })

  it('cannot read the token, the keyring or the data', async () => {
    const paths = { tokenDir: join(shared, 'tokens'), dataDir: join(shared, 'data'), keyring: join(shared, 'keyring') }
    await using _ = await start({ ...paths, stores: { s: {} } })
    const token = join(paths.tokenDir, readdirSync(paths.tokenDir)[0] ?? '')
    for (const file of [token, paths.keyring, join(paths.dataDir, 's', 'records.mdb')])
      expect((await asOtherUser(['cat', file], { LC_ALL: 'C' })).stderr).toContain('Permission denied')
  })

  // regression: other-user-rewrites-sessions-of-a-default-node
  it.for([undefined, join(shared, 'private')])('cannot join a node without settings (%#)', async (dataDir) => {
    await using node = await createNode({ dataDir })
    await node.ready()
    const library = import.meta.resolve('hearsay')
    const code = `const node = await (await import('${library}')).createNode({ bind: '127.0.0.1:0' })
      console.log(JSON.stringify(await node.join('${node.address}')))
      await node.close()`
    const { stdout } = await asOtherUser([...MAY_READ_CHECKOUT, process.execPath, '--input-type=module', '-e', code])
    expect(JSON.parse(stdout)).toMatchObject({ joined: [], failed: [{ address: node.address }] })
    if (dataDir === undefined) return
    expect((await asOtherUser(['cat', join(dataDir, '.key.pem')], { LC_ALL: 'C' })).stderr).toContain(
      'Permission denied',
    )
  })

  // regression: planted-file-becomes-a-session
  it('cannot plant a data directory, or a key in one', async () => {
    const dataDir = join(shared, 'planted-data')
    await asOtherUser(['mkdir', '-m', '700', dataDir])
    await expect(createNode({ dataDir })).rejects.toThrow(`belongs to user ${OTHER_USER}`)
    await asOtherUser(['touch', join(dataDir, '.key.pem')])
    chownSync(dataDir, 0, 0)
    await expect(createNode({ dataDir })).rejects.toThrow(`belongs to user ${OTHER_USER}`)
  })

  // regression: advice-to-a-root-script-locks-the-service-out
  it('keeps its data directory if a script that runs as root follows the advice', async () => {
    const dataDir = join(shared, 'service-data')
    await asOtherUser(['mkdir', '-m', '700', dataDir])
    const message = await createNode({ dataDir }).then(String, (error: Error) => error.message)
    expect(message.match(/"[^"]+"/g)).toEqual([`"sudo -u '#${OTHER_USER}'"`])
  })

  it('cannot plant a token directory, but root trusts one that it has given to a service', async () => {
    const name = '00000000-1-0000000000000000.token'
    const plant = (directory: string): string => {
      mkdirSync(directory, { mode: 0o700 })
      writeFileSync(join(directory, name), 'token', { mode: 0o600 })
      for (const path of [directory, join(directory, name)]) chownSync(path, OTHER_USER, OTHER_USER)
      return directory
    }
    const tokenDir = plant(join(shared, 'planted'))
    expect(await readTokenFile(name, tokenDir)).toBeUndefined()
    await expect(start({ tokenDir })).rejects.toMatchObject({ code: 'ERR_FILE' })
    expect(await readTokenFile(name, plant(join(mkdtempSync(join(shared, 'run-')), 'hearsay')))).toBe('token')
  })
})
