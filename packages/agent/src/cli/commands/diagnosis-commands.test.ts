import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../../../../test/support/run-cli.ts'
import { type ProgramEnd, runProgram } from '../../../../../test/support/run-program.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { type Agent, createAgent, type DebugAnswer, type DoctorAnswer } from '../../index.ts'
import type { Load } from '../top/load.ts'

const KEY = Buffer.alloc(32, 5).toString('base64')
const agents: Agent[] = []

async function start(name: string): Promise<Agent> {
  const swim = { probeIntervalMs: 200, probeTimeoutMs: 100 }
  const agent = await createAgent({ name, bind: '127.0.0.1:0', http: '127.0.0.1:0', key: KEY, swim })
  agents.push(agent)
  return agent
}

beforeAll(async () => {
  const a = await start('a')
  const b = await start('b')
  await b.node.join(a.node.address)
  await waitUntil('both know each other', () => agents.every(({ node }) => node.members().length === 2))
})

afterAll(async () => {
  await Promise.all(agents.map((agent) => agent.close()))
})

function ask(...args: string[]): Promise<ProgramEnd> {
  return runCli([...args, '--http', agents[0]?.httpAddress ?? ''])
}

describe('commands that find out what happened', () => {
  it('why: says how a member stands, what to do, and what was seen of it; nobody is called so', async () => {
    const { code, stdout } = await ask('why', 'b', '--all-views')
    expect([code, stdout]).toEqual([0, expect.stringMatching(/^why\tb is alive[^]*^do\t[^]*\tis there, with inc/m)])
    expect(stdout).toMatch(/^view of b\talive/m)
    expect(await ask('why', 'nobody')).toEqual({
      code: 3,
      stdout: '',
      stderr: 'hearsay: no member is called nobody, and none was\n',
    })
  })

  it('diff-views and reach: end well if all agree and answer', async () => {
    const compared = '2 members were compared: all believe the same\n'
    expect(await ask('diff-views')).toEqual({ code: 0, stdout: '', stderr: compared })
    const { code, stdout, stderr } = await ask('reach')
    expect([code, stderr]).toEqual([0, 'all 2 members that are there have answered\n'])
    expect(stdout).toMatch(/^a\t\d+\.\d ms\nb\t\d+\.\d ms\n$/)
  })

  it('doctor: has a verdict on every check, and ends by the worst', async () => {
    const { code, stdout } = await ask('doctor', '--json')
    const { checks } = JSON.parse(stdout) as DoctorAnswer
    const isIll = checks.some(({ verdict }) => verdict === 'warning' || verdict === 'failed')
    expect(code).toBe(isIll ? 4 : 0)
    const verdicts = new Map(checks.map(({ check, verdict }) => [check, verdict]))
    expect(['members', 'streams (TCP)', 'keys', 'versions'].map((check) => verdicts.get(check))).toEqual(
      Array(4).fill('ok'),
    )
  })

  it('top: a line a second with what has happened in it', async () => {
    const { stdout } = await ask('top', '--json', '--count', '1')
    const load = JSON.parse(stdout) as Load
    expect(load).toMatchObject({ type: 'load', liveMembers: 2, members: [{ name: 'b', status: 'alive' }] })
    expect(load.packetsSent).toBeGreaterThan(0)
    expect((await ask('top')).stderr).toBe('hearsay: top needs a terminal, or --json\n')
  })

  it('debug: packs everything but keys, environment and command line', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'hearsay-test-'))
    process.env['HEARSAY_TEST_SECRET'] = 'not to be told'
    try {
      const file = join(folder, 'x.tgz')
      expect(await ask('debug', '-o', file)).toMatchObject({ code: 0, stdout: `${file}\n` })
      const { stdout: listed } = await runProgram('tar', ['-tzf', file])
      expect(listed.split('\n')).toEqual(
        expect.arrayContaining(['hearsay-debug/doctor.json', 'hearsay-debug/view-1.json']),
      )
      const { stdout: all } = await runProgram('tar', ['-xzOf', file])
      expect(all).not.toContain(KEY)
      expect(all).not.toContain('not to be told')
      const { stdout } = await runProgram('tar', ['-xzOf', file, 'hearsay-debug/settings-and-process.json'])
      const { settings, report } = JSON.parse(stdout) as DebugAnswer
      expect(settings).toMatchObject({ name: 'a', encrypted: true })
      expect(report).toHaveProperty('javascriptHeap')
      expect(report).not.toHaveProperty('header.commandLine')
    } finally {
      delete process.env['HEARSAY_TEST_SECRET']
      rmSync(folder, { recursive: true })
    }
  })
})
