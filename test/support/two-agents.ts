import { afterAll, beforeAll } from 'vitest'
import { runCli } from './run-cli.ts'
import type { ProgramResult } from './run-program.ts'
import { waitUntil } from './wait-until.ts'
import { type Agent, type AgentOptions, createAgent } from '../../packages/agent/src/index.ts'

/** An address that refuses connections. */
export const NOWHERE = '127.0.0.1:1'
const started: Agent[] = []
/** An agent with the role `web` that expects a cluster of three. */
export let a: Agent
/** An agent with the role `db`, whose name contains a tab to test table output. */
export let b: Agent

/** Starts another agent, which is closed after the tests. */
export async function start(name: string, options: AgentOptions = {}): Promise<Agent> {
  const serf = { leavePropagateMs: 20 }
  const swim = { probeIntervalMs: 60_000 } // rare probes keep a killed agent listed as alive, however slow the test is
  const agent = await createAgent({ name, bind: '127.0.0.1:0', http: '127.0.0.1:0', serf, swim, ...options })
  started.push(agent)
  return agent
}

/** Importing this module starts both agents for the test file. */
beforeAll(async () => {
  a = await start('a', { tags: { zone: 'x', role: 'web' }, partition: { expected: 3 } })
  b = await start('tab\tname', { tags: { role: 'db' } })
  await b.node.join(a.node.address)
  await waitUntil('a lists both agents', () => a.node.members().length === 2)
})

afterAll(async () => {
  await Promise.all(started.map((agent) => agent.close()))
})

/** Runs a CLI command against agent `a`. */
export function ask(...args: string[]): Promise<ProgramResult> {
  return runCli([...args, '--http', a.httpAddress ?? ''])
}
