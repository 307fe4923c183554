import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../../../../test/support/run-cli.ts'
import { silenceData } from '../../../../../test/support/silence-part.ts'
import { type Agent, createAgent } from '../../index.ts'
import type { Dialect } from '../../../../hearsay/src/node/api.ts'

let agent: Agent | undefined

async function run(dialect: Dialect, ...args: string[]): ReturnType<typeof runCli> {
  agent = await createAgent({ name: 'a', bind: '127.0.0.1:0', http: '127.0.0.1:0', dialect })
  agent.node.alertmanager?.share({ key: 'sil', data: silenceData({ id: 'x', updatedAt: 5, comment: 'new disks' }) })
  return runCli(['alertmanager', ...args, '--http', agent.httpAddress ?? ''])
}

afterEach(() => agent?.close())

describe('hearsay alertmanager', () => {
  it('prints one row per silence, filtered by status', async () => {
    const { stdout } = await run('alertmanager', 'silences')
    expect(stdout).toBe('x\tactive\tjob!~"web.*"\t2100-01-01T00:00:00.000Z\tada\tnew disks\n')
    const { stdout: none } = await runCli([
      ...['alertmanager', 'silences', '--status', 'expired', '--json'],
      ...['--http', agent?.httpAddress ?? ''],
    ])
    expect(JSON.parse(none)).toEqual({ schema: 1, silences: [] })
  })

  it('prints the silences in the data directory after a restart', async () => {
    const dataDir = await mkdtemp(join(tmpdir(), 'hearsay-'))
    onTestFinished(() => rm(dataDir, { recursive: true }))
    const options = { name: 'a', bind: '127.0.0.1:0', http: '127.0.0.1:0', dialect: 'alertmanager', dataDir } as const
    agent = await createAgent(options)
    agent.node.alertmanager?.share({ key: 'sil', data: silenceData({ id: 'x', updatedAt: 5, comment: 'new disks' }) })
    await agent.close()
    agent = await createAgent(options)
    const { stdout } = await runCli(['alertmanager', 'silences', '--http', agent.httpAddress ?? ''])
    await agent.close()
    expect(stdout).toContain('new disks')
  })

  it('explains that the alertmanager dialect is required', async () => {
    const { code, stderr } = await run('memberlist', 'alerts')
    expect([code, stderr]).toEqual([
      1,
      'hearsay: the agent is not in an Alertmanager cluster: start it with --dialect alertmanager\n',
    ])
  })
})
