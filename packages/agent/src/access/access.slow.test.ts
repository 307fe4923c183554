import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { createServer as createHttpServer, type RequestListener } from 'node:http'
import { type AddressInfo, connect, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest'
import { fetchApi } from '../../../../test/support/fetch-api.ts'
import { runCli } from '../../../../test/support/run-cli.ts'
import { SerfIpc } from '../../../../test/support/serf-ipc.ts'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { type Agent, type AgentOptions, createAgent } from '../agent.ts'
import { checkConfig } from '../config/check-config.ts'
import { readTokenFile } from './token-files.ts'
import { channelOf, tokenProof } from './tokens.ts'

const KEY = Buffer.alloc(32, 7).toString('base64')
const TOKEN = 'configured-token-0123456789'
const PLANTED_NAME = '00000000-1-0000000000000000.token'
const root = fs.mkdtempSync(join(tmpdir(), 'hearsay-access-'))
const running: { close(): unknown }[] = []

afterEach(async () => {
  vi.unstubAllEnvs()
  await Promise.all(running.splice(0).map((resource) => resource.close()))
})
afterAll(() => fs.rmSync(root, { recursive: true }))

function folder(): string {
  return fs.mkdtempSync(join(root, 'test-'))
}

function privateFile(text: string, path = join(folder(), 'file')): string {
  fs.writeFileSync(path, text, { mode: 0o600 })
  return path
}

async function start(options: AgentOptions = {}): Promise<Agent> {
  const agent = await createAgent({ name: 'a', bind: '127.0.0.1:0', http: '127.0.0.1:0', key: KEY, ...options })
  running.push(agent)
  return agent
}

async function listen(server: Server): Promise<string> {
  running.push(server)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

function portOf(address = ''): number {
  return Number(address.split(':').at(-1))
}

async function statusOf({ httpAddress }: Agent, path: string, init?: RequestInit): Promise<number> {
  const response = await fetch(`http://127.0.0.1:${portOf(httpAddress)}${path}`, init)
  await response.body?.cancel()
  return response.status
}

function bearer(token: string): RequestInit {
  return { headers: { authorization: `Bearer ${token}` } }
}

/** Returns the method and path of every route: those in the OpenAPI document, and the metrics. */
function documentedRoutes(): [string, string][] {
  const document = fs.readFileSync(new URL('../../openapi.json', import.meta.url), 'utf8')
  const { paths } = JSON.parse(document) as { paths: Record<string, object> }
  return Object.entries({ ...paths, '/metrics': { get: {} } }).flatMap(([path, methods]) =>
    Object.keys(methods).map((method): [string, string] => [method.toUpperCase(), path]),
  )
}

// regression: local-secrets
describe('the HTTP API', () => {
  it('serves only health checks, metrics and its identity without a token', async () => {
    const agent = await start()
    const routes = documentedRoutes()
    const open = new Set<string>()
    for (const [method, path] of routes) if ((await statusOf(agent, path, { method })) !== 401) open.add(path)
    expect(routes.length).toBeGreaterThan(40)
    expect([...open].toSorted()).toEqual([
      '/metrics',
      '/v1/hearsay/health/live',
      '/v1/hearsay/health/ready',
      '/v1/hearsay/identity',
    ])
    for (const path of ['/v1/hearsay/%6beys', '/v1/hearsay/keys?/metrics'])
      expect([path, await statusOf(agent, path)]).toEqual([path, 401])
    expect(await statusOf(agent, '/metrics/..%2fv1/hearsay/keys')).toBe(404)
  })

  it('suggests the right route for an unknown one, without a token', async () => {
    const { httpAddress } = await start()
    for (const [path, suggestion] of [
      ['/health/ready', 'GET /v1/hearsay/health/ready'],
      ['/v1/members?x=1', 'GET /v1/hearsay/members'],
      ['/v1/hearsay/membrs', 'GET /v1/hearsay/members'],
      ['/v1/hearsay/metrics', 'GET /metrics'],
      ['/v1/hearsay/publish', 'POST /v1/hearsay/publish'],
    ]) {
      const response = await fetch(`http://127.0.0.1:${portOf(httpAddress)}${path}`)
      expect([response.status, await response.text()]).toEqual([404, expect.stringContaining(`mean ${suggestion}?`)])
    }
  })

  it('accepts the generated and the configured token, and no other', async () => {
    const agent = await start({ token: TOKEN })
    const other = await start()
    const tokens = [agent.token, TOKEN, other.token, agent.token.slice(0, -1), `${TOKEN}x`, '']
    const statuses = await Promise.all(tokens.map((token) => statusOf(agent, '/v1/hearsay/keys', bearer(token))))
    expect(statuses).toEqual([200, 200, 401, 401, 401, 401])
    await expect(start({ token: 'a password' })).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
  })
})

describe('each insecure option', () => {
  const PORTS = { insecureGossip: 'bind', insecureHttp: 'http', insecureRpc: 'rpc' } as const

  it('lifts the guard of its own port only', async () => {
    for (const flag of Object.keys(PORTS))
      for (const [portFlag, port] of Object.entries(PORTS)) {
        const values = Object.entries({ [flag]: true, [port]: '192.0.2.1:1' })
        const check = (): unknown =>
          checkConfig(new Map(values.map(([key, value]) => [key, { value, origin: '' }])), '')
        if (flag === portFlag) check()
        else expect(check).toThrow(portFlag)
      }
    await expect(start({ insecure: true } as AgentOptions)).rejects.toThrow('"insecure" is set per port')
  })

  it('turns off authentication, unless a credential is configured', async () => {
    const variants = [{ insecureHttp: true }, { insecureHttp: true, token: TOKEN }, { insecureRpc: true }]
    const statuses = variants.map(async (options) => statusOf(await start(options), '/v1/hearsay/members'))
    expect(await Promise.all(statuses)).toEqual([200, 401, 401])
    const { rpcAddress } = await start({ rpc: '127.0.0.1:0', insecureRpc: true, rpcAuthKey: 'secret' })
    const client = await SerfIpc.open(portOf(rpcAddress))
    running.push(client)
    await expect(client.call('leave', undefined, false)).rejects.toThrow('Authentication required')
  })
})

describe('the CLI', () => {
  /** Runs a command that carries a key against a server, and returns the exit code and all that the server saw. */
  async function sendKeyTo(respond: RequestListener): Promise<[number, string]> {
    let seen = ''
    const server = createHttpServer(respond)
    server.on('connection', (socket) => socket.on('data', (chunk: Buffer) => (seen += chunk.toString())))
    const { code } = await runCli(['keys', 'add', KEY, '--http', await listen(server)])
    return [code, seen]
  }

  function expectOnlyChallenge(seen: string): void {
    expect(seen).toMatch(/^GET \/v1\/hearsay\/identity\?challenge=[\w-]+ HTTP\/1.1\r\nHost: \S+\r\nConnection: \S+\s+$/)
  }

  it('finds the generated token, or uses a configured one', async () => {
    const { httpAddress = '', token } = await start()
    expect((await runCli(['keys', 'list', '--http', httpAddress])).code).toBe(0)
    expect((await runCli(['token', '--http', httpAddress])).stdout).toBe(`${token}\n`)
    const args = ['members', '--http', (await start({ token: TOKEN, tokenDir: folder() })).httpAddress ?? '']
    expect(await runCli(args)).toMatchObject({ code: 6, stderr: expect.stringContaining('no token of this user') })
    vi.stubEnv('HEARSAY_TOKEN_FILE', privateFile(TOKEN))
    expect((await runCli(args)).code).toBe(0)
  })

  it('sends nothing to a server that relays the challenge to the real agent', async () => {
    const agent = await start({ token: TOKEN })
    vi.stubEnv('HEARSAY_TOKEN_FILE', privateFile(TOKEN))
    const [code, seen] = await sendKeyTo(({ url = '' }, response) => {
      void fetch(`http://${agent.httpAddress}${url}`).then(async (real) => response.end(await real.text()))
    })
    expect(code).toBe(6)
    expectOnlyChallenge(seen)
  })

  it('does not reconnect after the agent has proved itself, because the port may have a new owner', async () => {
    vi.stubEnv('HEARSAY_TOKEN_FILE', privateFile(TOKEN))
    const [code, seen] = await sendKeyTo(({ url = '', socket }, response) => {
      const proof = tokenProof(TOKEN, url.split('=')[1] ?? '', channelOf(socket, 'local'))
      response.setHeader('connection', 'close').end(JSON.stringify({ proofs: [proof] }))
    })
    expect(code).toBe(5)
    expectOnlyChallenge(seen)
  })

  it('uses a forwarded port only with verification off, and then sends only a configured token', async () => {
    const agent = await start({ token: TOKEN })
    const tunnel = createServer((socket) => socket.pipe(connect(portOf(agent.httpAddress), '127.0.0.1')).pipe(socket))
    const args = ['members', '--http', await listen(tunnel)]
    vi.stubEnv('HEARSAY_HTTP_VERIFY', 'no')
    expect(await runCli(args)).toMatchObject({ code: 6, stderr: expect.stringContaining('needs a token') })
    vi.stubEnv('HEARSAY_TOKEN_FILE', privateFile(TOKEN))
    expect((await runCli(args)).code).toBe(0)
  })
})

describe('a token file', () => {
  it('is ignored if another user could have written it', async () => {
    const readAfter = (change: (path: string, directory: string) => void): Promise<string | undefined> => {
      const directory = folder()
      change(privateFile('token', join(directory, PLANTED_NAME)), directory)
      return readTokenFile(PLANTED_NAME, directory)
    }
    expect(await readAfter(() => {})).toBe('token')
    expect(await readAfter((path) => fs.chmodSync(path, 0o666))).toBeUndefined()
    expect(await readAfter((_path, directory) => fs.chmodSync(directory, 0o777))).toBeUndefined()
    const link = (path: string): void => {
      fs.rmSync(path)
      fs.symlinkSync(privateFile('token'), path)
    }
    expect(await readAfter(link)).toBeUndefined()
    privateFile('token', join(root, PLANTED_NAME))
    expect(await readTokenFile(`../${PLANTED_NAME}`, folder())).toBeUndefined()
  })

  it('is removed when its agent stops, or by the next agent after a crash', async () => {
    const tokenDir = folder()
    const first = await start({ tokenDir })
    const [name = ''] = fs.readdirSync(tokenDir)
    const crashed = privateFile('token', join(tokenDir, name.replace(`-${process.pid}-`, '-99999999-')))
    await (await start({ tokenDir })).close()
    expect([fs.existsSync(crashed), fs.readdirSync(tokenDir)]).toEqual([false, [name]])
    await first.close()
    expect(fs.readdirSync(tokenDir)).toEqual([])
  })

  it('is not written to a directory that others can write to', async () => {
    const tokenDir = folder()
    fs.chmodSync(tokenDir, 0o777)
    await expect(start({ tokenDir })).rejects.toMatchObject({ code: 'ERR_FILE' })
  })
})

// regression: local-secrets
describe('secrets', () => {
  const COMMANDS = {
    handlers: [{ on: 'user', run: ['true', '--token', 'SECRET'] }],
    join: 'exec:true --password SECRET',
  }

  it('are in files and folders that only their owner can access, whatever the umask', async () => {
    const parent = folder()
    const umask = process.umask(0)
    try {
      const paths = {
        dataDir: join(parent, 'data'),
        tokenDir: join(parent, 'tokens'),
        keyring: join(parent, 'keyring'),
      }
      const agent = await start({ ...paths, stores: { s: {} } })
      const { id } = await agent.node.share(Uint8Array.of(1))
      await agent.node.fetch(id, join(parent, 'download'))
      await waitUntil('the snapshot exists', () => fs.existsSync(join(paths.dataDir, '.snapshot')))
      const entries = fs.readdirSync(parent, { recursive: true, encoding: 'utf8' })
      expect(entries).toContain('data/s/records.mdb')
      expect(entries.filter((entry) => (fs.statSync(join(parent, entry)).mode & 0o077) !== 0)).toEqual([])
    } finally {
      process.umask(umask)
    }
  })

  it('are not in a debug archive, which is private even if it replaces a public file', async () => {
    const agent = await start({ ...COMMANDS, token: TOKEN, rpcAuthKey: 'SECRET', tags: { db_password: 'SECRET' } })
    const archive = privateFile('')
    fs.chmodSync(archive, 0o644)
    expect((await runCli(['debug', '-o', archive, '--http', agent.httpAddress ?? ''])).code).toBe(0)
    expect(fs.statSync(archive).mode & 0o777).toBe(0o600)
    const contents = execFileSync('tar', ['-xzOf', archive], { encoding: 'utf8' })
    expect(contents).toContain('exec:true')
    for (const text of [contents, await (await fetchApi(agent, 'debug')).text()])
      expect(['SECRET', KEY, TOKEN, agent.token].filter((secret) => text.includes(secret))).toEqual([])
  })

  it('are not printed by config print', async () => {
    const flags = ['--key', KEY, '--on', 'user=true SECRET', '--join', COMMANDS.join, '--tag', 'apiKey=SECRET']
    for (const format of [[], ['--json']]) {
      const { stdout } = await runCli(['config', 'print', ...flags, ...format])
      expect([stdout.split('(hidden)').length - 1, stdout.includes('SECRET'), stdout.includes(KEY)]).toEqual([
        4,
        false,
        false,
      ])
    }
  })

  it('are not in the environment of a handler or a discovery program', async () => {
    for (const name of ['HEARSAY_KEY', 'SERF_RPC_AUTH']) vi.stubEnv(name, 'SECRET')
    const handler = join(folder(), 'env')
    const seed = join(folder(), 'env')
    const handlers = [{ run: ['sh', '-c', `env > ${handler}.new; mv ${handler}.new ${handler}`], onStart: true }]
    const agent = await start({ handlers, join: `exec:sh -c 'env > ${seed}.new; mv ${seed}.new ${seed}'` })
    for (const file of [handler, seed]) {
      await waitUntil('the program has run', () => fs.existsSync(file))
      expect(fs.readFileSync(file, 'utf8')).not.toMatch(new RegExp(`SECRET|${agent.token}`))
    }
  })
})
