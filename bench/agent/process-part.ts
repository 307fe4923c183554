/** The agent's commands, its start-up, and what it uses while it is idle, against those of one Consul server. */
import { execFile } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { Part } from '../all/bench.ts'
import { cpuMicrosecondsOf, residentMiB } from '../support/process-cost.ts'
import { addServices } from './instances.ts'
import { compareAgents, RunningAgent } from './running-agent.ts'

const ELAPSED = { via: 'command', unit: 'ms', rounds: 9 }
const ONE_AGENT = { via: 'process', size: 1, of: 'agent' }
const IDLE_SECONDS = 3

export const part: Part = async (bench) => {
  await using ours = await RunningAgent.start({ product: 'hearsay' })
  await using theirs = await RunningAgent.start({ product: 'Consul' })
  const agents = [ours, theirs] as const

  const idle = { ...ONE_AGENT, name: 'agent: idle' }
  await compareAgents(bench, { ...idle, unit: 'µs CPU a second' }, agents, async (agent) => {
    return (await cpuMicrosecondsOf([agent], () => sleep(1000 * IDLE_SECONDS))) / IDLE_SECONDS
  })
  await compareAgents(bench, { ...idle, name: 'agent: idle memory', unit: 'MiB' }, agents, ({ pid }) =>
    Promise.resolve(residentMiB(pid)),
  )

  const members = (agent: RunningAgent) => (): Promise<number> => command(agent, ['members'], /n0\s.*alive/)
  await bench.compare(
    { ...ONE_AGENT, ...ELAPSED, name: 'agent: members' },
    members(ours),
    { name: 'Consul', round: members(theirs) },
    { name: 'an empty Node.js program', round: () => elapsed([process.execPath, '--eval', ''], /^$/) },
  )

  const key = `${bench.keyPrefix('commands', '/')}key`
  for (const size of bench.sizes('command values', 100)) {
    const work = { ...ELAPSED, size, of: 'bytes', items: size }
    const [first, second] = ['a'.repeat(size), 'b'.repeat(size)]
    for (const agent of agents) await agent.call(`kv/${key}`, first)
    await compareAgents(bench, { ...work, name: 'agent: kv get' }, agents, (agent) =>
      command(agent, ['kv', 'get', key], new RegExp(`^a{${size}}\n?$`)),
    )
    await compareAgents(bench, { ...work, name: 'agent: kv put' }, agents, async (agent) => {
      await agent.call(`kv/${key}`, first)
      const ms = await command(agent, ['kv', 'put', key, second], /^/)
      agent.expect(String((await agent.call(`kv/${key}?raw`)).body) === second, 'kv put')
      return ms
    })
  }

  let filled = 0
  for (const size of bench.wants('agent: services') ? bench.sizes('listed services', 1.4) : []) {
    for (const agent of agents) await addServices(agent, filled, size)
    filled = size
    const work = { ...ELAPSED, name: 'agent: services', size, of: 'services', items: size }
    await compareAgents(bench, work, agents, (agent) =>
      command(agent, agent === ours ? ['services'] : ['catalog', 'services'], new RegExp(`service-${size - 1}\\b`)),
    )
  }

  // Consul lists its own node long before it has elected itself.
  await compareAgents(bench, { ...ONE_AGENT, name: 'agent: start, list members', unit: 'ms' }, agents, (agent) =>
    agent.restart('agent/members'),
  )
  await compareAgents(bench, { ...ONE_AGENT, name: 'agent: start, read the catalog', unit: 'ms' }, agents, (agent) =>
    agent.restart(),
  )
}

function command(agent: RunningAgent, args: readonly string[], expected: RegExp): Promise<number> {
  return elapsed([...agent.program, ...args], expected, { CONSUL_HTTP_ADDR: `127.0.0.1:${agent.ports.http}` })
}

/** Runs a program, verifies its output, and returns the elapsed milliseconds. */
async function elapsed(line: readonly [string, ...string[]], expected: RegExp, env: object = {}): Promise<number> {
  const [program, ...args] = line
  const startedAt = performance.now()
  const { stdout } = await promisify(execFile)(program, args, { env: { ...process.env, ...env }, timeout: 60_000 })
  const ms = performance.now() - startedAt
  if (!expected.test(stdout)) throw new Error(`${line.join(' ')} printed: ${stdout}`)
  return ms
}
