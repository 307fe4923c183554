import { existsSync } from 'node:fs'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { once } from 'node:events'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { TestProcess } from '../../../../../test/support/child-process.ts'
import { KvAgent } from '../../../../../test/support/kv-agents.ts'
import { HEARSAY } from '../../../../../test/support/project.ts'
import { type CliEnvironment, runCli } from '../../../../../test/support/run-cli.ts'
import { type ProgramResult, runProgram } from '../../../../../test/support/run-program.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { AgentClient } from '../agent-client.ts'
import { ConsulLock } from './consul-lock.ts'

let a: KvAgent
let folder: string

beforeEach(async () => {
  a = await KvAgent.start('a', { strongStore: { embedded: 'a' } })
  folder = await mkdtemp(join(tmpdir(), 'hearsay-lock-'))
  vi.stubEnv('HEARSAY_HTTP_ADDR', a.agent.httpAddress)
})

afterEach(async () => {
  vi.unstubAllEnvs()
  await rm(folder, { recursive: true })
})

function kv(commandLine: string, environment?: CliEnvironment): Promise<ProgramResult> {
  return runCli(['kv', ...commandLine.split(' ')], environment)
}

describe('hearsay kv', () => {
  it('stores a value that begins with a dash', async () => {
    expect([(await kv('put opts -Xmx512m --flags 1')).code, (await kv('get opts')).stdout]).toEqual([0, '-Xmx512m'])
    expect([(await kv('put opts -Verbose')).code, (await kv('get opts')).stdout]).toEqual([0, '-Verbose'])
    for (const line of ['put opts v --flgas 1', 'put --recurse opts']) expect((await kv(line)).code).toBe(2)
  })

  it('reads, writes and deletes keys', async () => {
    for (const command of ['put /x/../a?b 1', 'cas x/c/d 0 2']) expect((await kv(command)).code).toBe(0)
    expect((await kv('get x/../a?b')).stdout).toBe('1')
    expect((await kv('ls x/ --separator /')).stdout).toBe('x/../\nx/c/\n')
    const codes = {
      'cas x/c/d 0 3': 6,
      'del x/c/d --cas 1': 6,
      'del  --recurse': 2,
      'del / --recurse': 0,
      'get x/c/d': 3,
    }
    for (const [command, code] of Object.entries(codes)) expect((await kv(command)).code, command).toBe(code)
  })

  it('exports and imports 64-bit flags, and imports nothing from a bad file', async () => {
    await kv('put k v --flags 18446744073709551615')
    const { stdout } = await kv('export')
    expect(stdout).toBe('[\n\t{\n\t\t"key": "k",\n\t\t"flags": 18446744073709551615,\n\t\t"value": "dg=="\n\t}\n]\n')
    await kv('del k')
    const bad = await kv('import -', { input: [Buffer.from('[{"key":"ok"},{"key":"k","value":"!"}]')] })
    expect([bad.code, bad.stderr]).toEqual([2, expect.stringContaining('item 1')])
    await kv('import -', { input: [Buffer.from(stdout)] })
    expect((await kv('export')).stdout).toBe(stdout)
  })

  it('imports nothing if a later item would fail or lose its value', async () => {
    const problems = {
      'the limit is 524288': `{"key":"k","value":"${Buffer.alloc(524_289).toString('base64')}"}`,
      'it has "vlaue", but no "value"': '{"key":"k","vlaue":"dg=="}',
      'nested more than 64 levels': '['.repeat(100_000) + ']'.repeat(100_000),
    }
    for (const [problem, item] of Object.entries(problems)) {
      const { code, stderr } = await kv('import -', { input: [Buffer.from(`[{"key":"ok"},${item}]`)] })
      expect([code, stderr]).toEqual([2, expect.stringContaining(problem)])
    }
    expect((await kv('export')).stdout).toBe('[]\n')
  })

  it('imports a file with a byte order mark, standard input, and an argument in the format of the API', async () => {
    await writeFile(join(folder, 'kv.json'), '\ufeff[{"key":"a","value":"MQ=="}]')
    await kv(`import @${join(folder, 'kv.json')}`)
    await kv('import', { input: [Buffer.from('[{"key":"b","value":"Mg=="}]')] })
    await kv('import [{"Key":"c","Value":"Mw==","Flags":7,"LockIndex":0},{"Key":"d/","Value":null}]')
    expect(JSON.parse((await kv('export')).stdout)).toEqual([
      { key: 'a', flags: 0, value: 'MQ==' },
      { key: 'b', flags: 0, value: 'Mg==' },
      { key: 'c', flags: 7, value: 'Mw==' },
      { key: 'd/', flags: 0, value: '' },
    ])
  })

  it('exports more than one read returns', async () => {
    await a.fill('big/', 33, 524_288)
    const items = JSON.parse((await kv('export')).stdout) as { value: string }[]
    expect(items.map(({ value }) => atob(value).length)).toEqual(Array(33).fill(524_288))
  })

  it('exports one revision of more than one read returns, while keys keep changing', async () => {
    await a.fill('big/', 33, 524_288)
    let round = 0
    const write = (): Promise<unknown> => {
      const Value = btoa(String(++round))
      const sets = ['a', `m/${round}`, 'z'].map((Key) => ({ KV: { Verb: 'set', Key, Value } }))
      return a.call('PUT txn', [...sets, { KV: { Verb: 'delete', Key: `m/${round - 1}` } }])
    }
    await write()
    const consul = Reflect.get(AgentClient.prototype, 'consul')
    const spy = vi.spyOn(AgentClient.prototype, 'consul').mockImplementation(async function (
      this: AgentClient,
      ...args
    ) {
      await write()
      return consul.apply(this, args)
    })
    const { stdout } = await kv('export').finally(() => spy.mockRestore())
    const items = JSON.parse(stdout) as { key: string; value: string }[]
    const value = items[0]?.value ?? ''
    expect(items.filter(({ key }) => !key.startsWith('big/'))).toMatchObject(
      ['a', `m/${atob(value)}`, 'z'].map((key) => ({ key, value })),
    )
    expect(items.map(({ key }) => key)).toEqual(items.map(({ key }) => key).sort())
    expect(items).toHaveLength(36)
  })

  it('watches a prefix', async () => {
    await a.call('PUT kv/p/1', 'v')
    const onOutput = (): void => void a.call('DELETE kv/p/1').catch(() => {})
    expect((await kv('watch p/ --count 2', { onOutput })).stdout).toBe('p/1\tset\tv\np/1\tdeleted\n')
  })
})

describe('hearsay lock', () => {
  const lock = (script: string, ...flags: string[]): Promise<ProgramResult> =>
    runCli(['lock', 'job', ...flags, '--', 'sh', '-c', `cd ${folder}; ${script}`])
  /** Starts a process in the background, and writes its pid. */
  const SLEEPER = 'sleep 600 & echo $! > new; mv new pid; wait'

  async function sleeperStarted(): Promise<() => Promise<boolean>> {
    await waitUntil('the command runs', () => existsSync(join(folder, 'pid')))
    const pid = Number(await readFile(join(folder, 'pid'), 'utf8'))
    return async () => /^(?:Z|$)/.test((await runProgram('ps', ['-o', 'stat=', '-p', String(pid)])).stdout.trim())
  }

  it("passes increasing tokens and the command's exit code, and leaves nothing behind", async () => {
    for (const code of [7, 0])
      expect((await lock(`echo $HEARSAY_FENCING_TOKEN >> tokens; exit ${code}`)).code).toBe(code)
    const [first = 0, second] = (await readFile(join(folder, 'tokens'), 'utf8')).split('\n').map(Number)
    expect(second).toBeGreaterThan(first)
    expect((await runCli(['lock', 'job', '--', 'no-such-program'])).code).toBe(2)
    expect([await a.text('GET kv/?keys'), await a.text('GET session/list')]).toEqual(['[]', '[]'])
  })

  it('does not run the command while the lock is held, or if the key is not a lock', async () => {
    await a.call(`PUT kv/job/.lock?flags=3304740253564472344&acquire=${await a.session()}`)
    expect((await lock('touch ran', '--timeout', '100ms')).code).toBe(124)
    await a.call('PUT kv/job/.lock')
    expect([(await lock('touch ran')).code, existsSync(join(folder, 'ran'))]).toEqual([6, false])
  })

  it("stops all of the command's processes when the lock is lost", async () => {
    const result = lock(SLEEPER)
    const hasStopped = await sleeperStarted()
    await a.call(`PUT session/destroy/${(await a.pair('job/.lock'))?.Session}`)
    expect(await result).toMatchObject({ code: 6, stderr: expect.stringContaining('lost the lock') as string })
    await waitUntil('the command has stopped', hasStopped)
  })

  it('stops the command when it is killed itself', async () => {
    const child = new TestProcess(process.execPath, [
      HEARSAY,
      'lock',
      'job',
      '--http',
      a.agent.httpAddress ?? '',
      '--',
      'sh',
      '-c',
      `cd ${folder}; trap go=1 TERM; echo waiting; until [ "$go" ]; do sleep 0.05; done; ${SLEEPER}`,
    ])
    // The command can run before spawn() has returned. A forwarded signal shows that the watchdog has its pid.
    await waitUntil('the command runs', () => /^waiting$/m.test(child.output))
    child.signal('SIGTERM')
    const hasStopped = await sleeperStarted()
    await child.kill()
    await waitUntil('the command has stopped', hasStopped)
  })

  it('gives the lock up when its session cannot be renewed', async () => {
    const held = new ConsulLock(new AgentClient(a.agent.httpAddress ?? ''), 'job')
    await held.acquire('test', 1000)
    const lost = once(held.signal, 'abort')
    await a.agent.close()
    await lost
    expect(String(held.signal.reason)).toContain('could not be renewed')
  })
})
