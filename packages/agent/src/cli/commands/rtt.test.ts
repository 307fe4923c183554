import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { fetchApi } from '../../../../../test/support/fetch-api.ts'
import { runCli } from '../../../../../test/support/run-cli.ts'
import type { ProgramResult } from '../../../../../test/support/run-program.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { type Agent, type CoordinatesResponse, createAgent, type RttResponse } from '../../index.ts'

const agents: Agent[] = []

async function start(name: string, join: readonly string[]): Promise<Agent> {
  const swim = { probeIntervalMs: 100, probeTimeoutMs: 100 }
  const agent = await createAgent({ name, bind: '127.0.0.1:0', http: '127.0.0.1:0', join, swim })
  agents.push(agent)
  return agent
}

beforeAll(async () => {
  const first = await start('a', [])
  for (const name of ['b', 'c']) await start(name, [first.node.address])
  await waitUntil('a knows all coordinates', () => ['a', 'b', 'c'].every((name) => first.node.coordinate(name)))
}, 60_000)

afterAll(async () => {
  await Promise.all(agents.map((agent) => agent.close()))
})

function rtt(args: readonly string[], isTerminal = false): Promise<ProgramResult> {
  return runCli(['rtt', ...args, '--http', agents[0]?.httpAddress ?? ''], { isTerminal })
}

describe('hearsay rtt', () => {
  it('prints the estimate between two members, or between a member and the agent', async () => {
    expect(await rtt(['b', 'c'])).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^b\tc\t\d+\.\d{3}\n$/),
      stderr: '',
    })
    expect((await rtt(['b'])).stdout).toMatch(/^b\ta\t\d+\.\d{3}\n$/)
    expect((await rtt(['b', 'c'], true)).stdout).toMatch(/^b +c +\d+\.\d{3} ms$/m)
    const response = JSON.parse((await rtt(['b', '--json'])).stdout) as RttResponse
    expect(response).toEqual({ schema: 1, a: 'b', b: 'a', rttMs: expect.any(Number) })
  })

  it('prints all pairs: as a matrix on a terminal, otherwise as rows', async () => {
    const rows = (await rtt(['--all'])).stdout.trim().split('\n')
    expect(rows.map((row) => row.split('\t').slice(0, 2).join(''))).toEqual(['ab', 'ac', 'bc'])
    const [header, first] = (await rtt(['--all'], true)).stdout.split('\n')
    expect(header).toMatch(/^MS +a +b +c$/)
    expect(first).toMatch(/^a +\d+\.\d +\d+\.\d$/)
    const { pairs } = JSON.parse((await rtt(['--all', '--json'])).stdout) as { pairs: RttResponse[] }
    expect(pairs).toHaveLength(3)
  })

  it('reports an unknown coordinate and invalid arguments', async () => {
    const unknown = await rtt(['b', 'x'])
    expect([unknown.code, unknown.stdout]).toEqual([3, ''])
    expect(unknown.stderr).toContain('no coordinate is known for x')
    for (const invalid of [[], ['a', '--all']]) expect((await rtt(invalid)).code).toBe(2)
  })

  it('gets the coordinates from the agent', async () => {
    const response = await fetchApi(agents[0] as Agent, 'coordinates')
    const { coordinates } = (await response.json()) as CoordinatesResponse
    expect(coordinates.map(({ name, vec }) => [name, vec.length])).toEqual([
      ['a', 8],
      ['b', 8],
      ['c', 8],
    ])
  })
})
