import { afterEach, describe, expect, it } from 'vitest'
import { runCli } from '../../../../../test/support/run-cli.ts'
import { silenceData } from '../../../../../test/support/silence-part.ts'
import { type Agent, createAgent } from '../../index.ts'
import type { Dialect } from '../../../../hearsay/src/node/api.ts'

let agent: Agent | undefined

async function ask(dialect: Dialect, ...args: string[]): ReturnType<typeof runCli> {
  agent = await createAgent({ name: 'a', bind: '127.0.0.1:0', http: '127.0.0.1:0', dialect })
  agent.node.alertmanager?.share({ key: 'sil', data: silenceData({ id: 'x', updatedAt: 5, comment: 'new disks' }) })
  return runCli(['alertmanager', ...args, '--http', agent.httpAddress ?? ''])
}

afterEach(() => agent?.close())

describe('hearsay alertmanager', () => {
  it('prints a row a silence, of the status that is asked for', async () => {
    const { stdout } = await ask('alertmanager', 'silences')
    expect(stdout).toBe('x\tactive\tjob!~"web.*"\t2100-01-01T00:00:00.000Z\tada\tnew disks\n')
    const { stdout: none } = await runCli([
      ...['alertmanager', 'silences', '--status', 'expired', '--json'],
      ...['--http', agent?.httpAddress ?? ''],
    ])
    expect(JSON.parse(none)).toEqual({ schema: 1, silences: [] })
  })

  it('says what to do where the agent is among no Alertmanagers', async () => {
    const { code, stderr } = await ask('memberlist', 'alerts')
    expect([code, stderr]).toEqual([
      1,
      'hearsay: the agent is among no Alertmanagers: give it the dialect alertmanager\n',
    ])
  })
})
