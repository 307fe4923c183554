import { afterAll, beforeAll } from 'vitest'
import { runCli } from './run-cli.ts'
import type { ProgramEnd } from './run-program.ts'
import { waitUntil } from './wait-until.ts'
import { type Agent, type AgentOptions, createAgent } from '../../packages/agent/src/index.ts'

/** Nobody listens there. */
export const NOWHERE = '127.0.0.1:1'
const begun: Agent[] = []
/** A web server's agent, which expects a cluster of three. */
export let a: Agent
/** A database's, whose name would break a row. */
export let b: Agent

/** One more agent, which ends with the tests. */
export async function start(name: string, options: AgentOptions = {}): Promise<Agent> {
  const serf = { leavePropagateMs: 20 }
  const swim = { probeIntervalMs: 60_000 } // who ends without a word stays a member, however slow the test
  const agent = await createAgent({ name, bind: '127.0.0.1:0', http: '127.0.0.1:0', serf, swim, ...options })
  begun.push(agent)
  return agent
}

/** Whoever imports this has both agents while his tests run. */
beforeAll(async () => {
  a = await start('a', { tags: { zone: 'x', role: 'web' }, partition: { expected: 3 } })
  b = await start('tab\tname', { tags: { role: 'db' } })
  await b.node.join(a.node.address)
  await waitUntil('a sees both', () => a.node.members().length === 2)
})

afterAll(async () => {
  await Promise.all(begun.map((agent) => agent.close()))
})

/** Asks agent a. */
export function ask(...args: string[]): Promise<ProgramEnd> {
  return runCli([...args, '--http', a.httpAddress ?? ''])
}
