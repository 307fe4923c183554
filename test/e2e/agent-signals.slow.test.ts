import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, describe, expect, it, type TestContext } from 'vitest'
import { createAgent } from '../../packages/agent/src/index.ts'
import { TestProcess } from '../support/child-process.ts'
import { HEARSAY } from '../support/project.ts'
import { waitUntil } from '../support/wait-until.ts'

const root = mkdtempSync(join(tmpdir(), 'hearsay-signals-'))
afterAll(() => rmSync(root, { recursive: true }))

/** Holds the process at the moment that `PAUSE_AT` names, until the file `go` exists. */
const HOOKS = `
  import fs from 'node:fs'
  import { register, syncBuiltinESMExports } from 'node:module'
  function pause() {
    const { existsSync, writeFileSync } = process.getBuiltinModule('node:fs')
    writeFileSync(process.env.FOLDER + '/paused', '')
    while (!existsSync(process.env.FOLDER + '/go')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)
  }
  function pauseAfter(module, method, file, count) {
    const read = module[method]
    module[method] = (path, ...rest) => {
      const result = read(path, ...rest)
      if (String(path).endsWith(file) && --count === 0) pause()
      return result
    }
    syncBuiltinESMExports()
  }
  const hook = \`export const resolve = (id, context, next) => (id.includes('chunk-cli-') && (\${pause})(), next(id, context))\`
  const { PAUSE_AT } = process.env
  if (PAUSE_AT === 'loading') register('data:text/javascript,' + encodeURIComponent(hook))
  if (PAUSE_AT === 'configuring') pauseAfter(fs, 'readFileSync', 'hearsay.json', 1)
  if (PAUSE_AT === 'starting') pauseAfter(fs.promises, 'readFile', '.services', 1)
  if (PAUSE_AT === 'reloading') pauseAfter(fs, 'readFileSync', 'hearsay.json', 2)
  process.on('SIGALRM', () => void Promise.reject(new Error('a bug')))`
writeFileSync(join(root, 'hooks.mjs'), HOOKS)

const MOMENTS = ['loading', 'configuring', 'starting', 'running', 'reloading', 'leaving'] as const
const HARMLESS = ['SIGHUP', 'SIGUSR1', 'SIGUSR2', 'SIGPIPE', 'SIGCONT'] as const

function launch({ onTestFinished }: TestContext, args: readonly string[] = [], env: Record<string, string> = {}) {
  const folder = mkdtempSync(join(root, 'agent-'))
  const configure = (role: string): void =>
    writeFileSync(join(folder, 'hearsay.json'), JSON.stringify({ tags: { role } }))
  configure('old')
  const fixed = ['agent', '--name', 'host', '--bind', '127.0.0.1:0', '--http', 'off', '--dns', 'off']
  const files = ['--config', join(folder, 'hearsay.json'), '--data-dir', join(folder, 'data')]
  const node = ['--import', pathToFileURL(join(root, 'hooks.mjs')).href, HEARSAY]
  const agent = new TestProcess(process.execPath, [...node, ...fixed, ...files, ...args], { FOLDER: folder, ...env })
  onTestFinished(() => agent.kill())
  const until = (what: string, isTrue: () => boolean): Promise<number> =>
    waitUntil(
      what,
      () => {
        if (isTrue()) return true
        expect(agent.child.signalCode, `killed before: ${what}`).toBeNull()
        return false
      },
      { seen: () => agent.output },
    )
  const logs = (text: string): Promise<number> => until(text, () => agent.output.includes(text))
  const exit = (): Promise<unknown> => agent.closed.then(() => agent.child.signalCode ?? agent.child.exitCode)
  return { agent, folder, configure, until, logs, exit }
}

async function observe({ onTestFinished }: TestContext) {
  const swim = { probeIntervalMs: 600_000 }
  const observer = await createAgent({ name: 'observer', bind: '127.0.0.1:0', http: false, swim })
  onTestFinished(() => observer.close())
  return observer.node
}

/** Starts an agent that joins an observer, and returns when it is at a moment of its life. */
async function reach(context: TestContext, moment: (typeof MOMENTS)[number], leaveMs = 10) {
  const observer = await observe(context)
  const args = ['--join', observer.address, '--serf', `leavePropagateMs=${leaveMs}`]
  const run = launch(context, args, { PAUSE_AT: moment })
  if (MOMENTS.indexOf(moment) >= MOMENTS.indexOf('running'))
    await run.logs('member joined').then(() => run.logs('agent started'))
  if (moment === 'reloading') run.agent.signal('SIGHUP')
  if (moment === 'leaving') {
    run.agent.signal('SIGTERM')
    await run.logs('leaving the cluster')
  } else if (moment !== 'running') await run.until('it has paused', () => existsSync(join(run.folder, 'paused')))
  return { ...run, observer, resume: () => writeFileSync(join(run.folder, 'go'), '') }
}

describe.concurrent.each(MOMENTS)('an agent that is %s', (moment) => {
  it(`survives ${HARMLESS.join(', ')}, opens no inspector, and loses no reload`, async (context) => {
    const { agent, observer, configure, resume, until, logs, exit } = await reach(context, moment, 1000)
    configure('new')
    for (const signal of [...HARMLESS, ...HARMLESS]) agent.signal(signal)
    resume()
    if (moment !== 'leaving') {
      await logs('agent started')
      await until('it has the new tag', () => observer.member('host')?.tags['role'] === 'new')
      agent.signal('SIGTERM')
    }
    expect(await exit()).toBe(0)
    expect(agent.output).not.toMatch(/Debugger|ERROR/)
  })

  it.for(['SIGTERM', 'SIGINT', 'SIGQUIT'] as const)('exits in order on %s', async (signal, context) => {
    const { agent, observer, resume, exit } = await reach(context, moment, moment === 'leaving' ? 10_000 : 10)
    agent.signal(signal)
    resume()
    expect(await exit()).toBe(moment === 'leaving' ? 130 : 0)
    if (moment !== 'leaving')
      await waitUntil('it is no live member', () => (observer.member('host')?.status ?? 'left') === 'left')
  })
})

it('an agent leaves after an uncaught exception, and exits with 1', async (context) => {
  const { agent, observer, exit } = await reach(context, 'running')
  agent.signal('SIGALRM')
  expect(await exit()).toBe(1)
  expect(agent.output).toMatch(/a bug.*leaving the cluster/s)
  await waitUntil('it has left', () => observer.member('host')?.status === 'left')
})

// regression: powered-off-host-stays-listed
describe.concurrent('the services of an agent', () => {
  it.for([
    { signal: 'SIGTERM', system: 'running', listed: 1 },
    { signal: 'SIGTERM', system: 'stopping', listed: 0 },
    { signal: 'SIGINT', system: 'running', listed: 0 },
    { signal: 'SIGQUIT', system: 'running', listed: 0 },
  ] as const)('are listed $listed times after $signal on a system that is $system', async (row, context) => {
    const observer = await observe(context)
    const bin = join(mkdtempSync(join(root, 'path-')), 'bin')
    mkdirSync(bin)
    writeFileSync(join(bin, 'systemctl'), `#!/bin/sh\necho ${row.system}`, { mode: 0o755 })
    const args = ['--join', observer.address, '--service', '{"name":"web"}', '--restart-grace-ms', '10m']
    const { agent, folder, until, exit } = launch(context, args, { PATH: bin })
    await until('the service is listed', () => observer.catalog.view.instances('web').length === 1)
    agent.signal(row.signal)
    expect(await exit()).toBe(0)
    await waitUntil('it has left', () => observer.member('host')?.status === 'left')
    expect(observer.catalog.view.instances('web')).toHaveLength(row.listed)
    expect(readFileSync(join(folder, 'data/.snapshot'), 'utf8')).not.toMatch(/^leave/m)
  })
})

describe.concurrent('hearsay lock', () => {
  it.for(['SIGHUP', 'SIGQUIT'] as const)('outlives other signals, and passes %s on', async (signal, context) => {
    const dataDir = mkdtempSync(join(root, 'lock-'))
    const options = { bind: '127.0.0.1:0', http: '127.0.0.1:0', insecureHttp: true, dataDir, tokenDir: dataDir }
    const server = await createAgent({ name: 'a', ...options, strongStore: { embedded: 'a' } })
    const script = 'trap "exit 7" HUP QUIT; echo locked; while :; do sleep 0.1; done'
    const args = [HEARSAY, 'lock', 'job', '--http', `${server.httpAddress}`, '--', 'sh', '-c', script]
    const lock = new TestProcess(process.execPath, args, { HEARSAY_TOKEN_DIR: dataDir })
    context.onTestFinished(() => lock.kill().then(() => server.close()))
    await waitUntil('the command runs', () => lock.output.includes('locked'), { seen: () => lock.output })
    for (const each of ['SIGUSR1', 'SIGUSR2', 'SIGTSTP', signal] as const) lock.signal(each)
    await lock.exited
    expect([lock.child.exitCode, lock.output]).toEqual([7, 'locked\n'])
    expect(await (await fetch(`http://${server.httpAddress}/v1/session/list`)).json()).toEqual([])
  })
})

it('reads a secret from a named pipe once, so that a reload does not wait for a writer', async (context) => {
  const pipes = ['key', 'token'].map((name) => join(mkdtempSync(join(root, 'pipe-')), name))
  for (const pipe of pipes) {
    execFileSync('mkfifo', [pipe])
    void writeFile(pipe, Buffer.alloc(32).toString('base64'))
  }
  const { agent, until } = launch(context, ['--key-file', pipes[0] as string, '--token-file', pipes[1] as string])
  await until('it has started', () => agent.output.includes('agent started'))
  agent.signal('SIGHUP')
  await until('it has reloaded', () => agent.output.includes('configuration reloaded'))
})
