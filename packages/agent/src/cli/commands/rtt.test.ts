import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../../../../test/support/run-cli.ts'
import type { ProgramEnd } from '../../../../../test/support/run-program.ts'
import { waitUntil } from '../../../../../test/support/wait-until.ts'
import { type Agent, type CoordinatesAnswer, createAgent, type RttAnswer } from '../../index.ts'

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

function ask(args: readonly string[], isTerminal = false): Promise<ProgramEnd> {
  return runCli(['rtt', ...args, '--http', agents[0]?.httpAddress ?? ''], { isTerminal })
}

describe('hearsay rtt', () => {
  it('prints the estimate between two members, or one and the agent', async () => {
    expect(await ask(['b', 'c'])).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^b\tc\t\d+\.\d{3}\n$/),
      stderr: '',
    })
    expect((await ask(['b'])).stdout).toMatch(/^b\ta\t\d+\.\d{3}\n$/)
    expect((await ask(['b', 'c'], true)).stdout).toMatch(/^b +c +\d+\.\d{3} ms$/m)
    const answer = JSON.parse((await ask(['b', '--json'])).stdout) as RttAnswer
    expect(answer).toEqual({ schema: 1, a: 'b', b: 'a', rttMs: expect.any(Number) })
  })

  it('prints every pair: a matrix on a terminal, else a row each', async () => {
    const rows = (await ask(['--all'])).stdout.trim().split('\n')
    expect(rows.map((row) => row.split('\t').slice(0, 2).join(''))).toEqual(['ab', 'ac', 'bc'])
    const [header, first] = (await ask(['--all'], true)).stdout.split('\n')
    expect(header).toMatch(/^MS +a +b +c$/)
    expect(first).toMatch(/^a +\d+\.\d +\d+\.\d$/)
    const { pairs } = JSON.parse((await ask(['--all', '--json'])).stdout) as { pairs: RttAnswer[] }
    expect(pairs).toHaveLength(3)
  })

  it('says whose coordinate is not known, and what it wants', async () => {
    const unknown = await ask(['b', 'nobody'])
    expect([unknown.code, unknown.stdout]).toEqual([3, ''])
    expect(unknown.stderr).toContain('no coordinate of nobody is known')
    for (const wrong of [[], ['a', '--all']]) expect((await ask(wrong)).code).toBe(2)
  })

  it('has the coordinates from the agent', async () => {
    const answer = await fetch(`http://${agents[0]?.httpAddress}/v1/hearsay/coordinates`)
    const { coordinates } = (await answer.json()) as CoordinatesAnswer
    expect(coordinates.map(({ name, vec }) => [name, vec.length])).toEqual([
      ['a', 8],
      ['b', 8],
      ['c', 8],
    ])
  })
})
