import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { waitUntil } from '../../../../test/support/wait-until.ts'
import { type Agent, type AgentOptions, createAgent } from '../agent.ts'
import type { HandlerOptions } from './handler-options.ts'

const running: Agent[] = []
let folder = ''

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'hearsay-handlers-'))
})

afterEach(async () => {
  await Promise.all(running.splice(0).map((agent) => agent.close()))
  rmSync(folder, { recursive: true })
})

async function start(name: string, options: AgentOptions = {}): Promise<Agent> {
  const agent = await createAgent({ name, bind: '127.0.0.1:0', http: false, ...options })
  running.push(agent)
  return agent
}

/** A handler that adds what a script of the shell prints to a file. */
function writing(script: string, options: Omit<HandlerOptions, 'run'> = {}): HandlerOptions {
  return { ...options, run: ['sh', '-c', `{ ${script}; } >> "$0"`, join(folder, 'told')] }
}

function told(): string {
  try {
    return readFileSync(join(folder, 'told'), 'utf8')
  } catch {
    return ''
  }
}

describe('the handlers of an agent', () => {
  it('are told what has happened, in variables and on standard input', async () => {
    const script = `printf '%s ' $SERF_EVENT $HEARSAY_EVENT "$SERF_SELF_NAME $SERF_TAG_MY_ZONE $SERF_USER_EVENT"; echo; cat`
    const handlers = [writing(script, { on: 'member-join,user' })]
    const a = await start('a', { handlers, tags: { 'my-zone': 'x y' } })
    const b = await start('b', { tags: { role: 'web\t1', n: '2' } })
    await b.node.join(a.node.address)
    await waitUntil('a is told of b', () => told().includes('web'))
    expect(told()).toBe('member-join member-join a x y  \nb\t127.0.0.1\tweb\\t1\tn=2,role=web\\t1\n')
    b.node.sendEvent('de\0ploy $(id)', 'v42')
    await waitUntil('a is told of the event', () => told().includes('v42'))
    expect(told()).toContain('user user a x y de\\0ploy $(id) \nv42\n')
  })

  it('are given JSON where they want it', async () => {
    const a = await start('a', { handlers: [writing('cat', { on: 'user', format: 'json' })] })
    a.node.sendEvent('deploy', 'v42')
    await waitUntil('it is written', () => told().endsWith('\n'))
    const user = { name: 'deploy', ltime: 1, coalesce: false, payload: 'djQy', text: 'v42' }
    expect(JSON.parse(told())).toEqual({ schema: 1, event: 'user', user })
  })

  it('are not told of who was there when the agent began, unless they want to be', async () => {
    const first = await start('first')
    const names = 'cut -f 1'
    const quiet = await start('quiet', { join: first.node.address, handlers: [writing(names)] })
    await quiet.node.ready
    const late = await start('late')
    await late.node.join(first.node.address)
    await waitUntil('quiet is told of late', () => told() !== '')
    expect(told()).toBe('late\n')
    await start('curious', { join: first.node.address, handlers: [writing(names, { onStart: true })] })
    await waitUntil('curious is told of all', () => told().split('\n').length >= 7)
    expect(told().split('\n').toSorted()).toEqual(['', 'curious', 'curious', 'first', 'late', 'late', 'quiet'])
  })

  it('answer queries by what they print, unless they fail', async () => {
    const good = { on: 'query:load', run: ['sh', '-c', 'printf 0.42; echo noise >&2'] }
    const bad = { on: 'query:bad', run: ['sh', '-c', 'echo wrong; exit 1'] }
    const long = { on: 'query:long', run: ['sh', '-c', 'yes | head -c 2000'] }
    const a = await start('a', { handlers: [good, bad, long] })
    const answers: string[] = []
    for (const name of ['load', 'bad', 'long'])
      for await (const { payload } of a.node.query(name, '', { ack: false, timeoutMs: 1500 }))
        answers.push(Buffer.from(payload).toString())
    expect(answers).toEqual(['0.42'])
    expect(a.status().warnings.map(({ message }) => message)).toEqual([
      'the handler sh failed',
      expect.stringContaining('gave no answer that can be sent'),
    ])
    expect(a.info().handlers).toMatchObject([
      { on: 'query:load', program: 'sh', runs: 1, failures: 0, lastExitCode: 0 },
      { runs: 1, failures: 1, lastExitCode: 1 },
      { runs: 1, failures: 0 },
    ])
  })

  it('end with the agent', async () => {
    const a = await start('a', { handlers: [writing('echo begun; sleep 60; echo done')] })
    a.node.sendEvent('deploy')
    await waitUntil('it runs', () => told() === 'begun\n')
    await a.close()
    expect(a.info().handlers).toMatchObject([{ runs: 1, lastExitCode: null }])
  })

  it('are refused before anything has begun', async () => {
    await expect(start('a', { handlers: [{ run: [] }] })).rejects.toMatchObject({ code: 'ERR_BAD_OPTION' })
  })
})
