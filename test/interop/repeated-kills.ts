import { setTimeout as sleep } from 'node:timers/promises'
import { createNode, type HearsayNode } from '../../packages/hearsay/src/index.ts'
import { freePorts } from '../support/free-ports.ts'
import { HearsayAgent } from '../support/hearsay-agent.ts'
import { waitUntil } from '../support/wait-until.ts'

/** The parameters of a repeated-kill run. */
export interface KillPlan {
  /** How long to keep killing and restarting the agent, in milliseconds. */
  readonly ms: number
  readonly snapshot: string
  readonly progress: (text: string) => void
  readonly signal: AbortSignal
}

/** The result of a repeated-kill run. */
export interface RepeatedKillResult {
  readonly instances: number
  /** The time from the last start until all members saw each other alive, in milliseconds. */
  readonly convergedAfterMs: number
  /** Unexpected members that remain after the agent was killed and pruned. */
  readonly zombies: readonly string[]
}

const NAME = 'killed'
/** The maximum uptime of an instance, in milliseconds. The shortest ones are killed while joining. */
const MAX_UPTIME_MS = 1500
const TIMEOUT_MS = 60_000

/** Kills and immediately restarts an agent repeatedly, then kills it permanently and prunes it. */
export async function runRepeatedKills({ ms, snapshot, progress, signal }: KillPlan): Promise<RepeatedKillResult> {
  const a = await createNode({ name: 'a', bind: '127.0.0.1:0' })
  const others = [a, await createNode({ name: 'b', bind: '127.0.0.1:0', join: a.address })]
  const [port = 0, httpPort = 0] = await freePorts(2)
  const agent = new HearsayAgent({ name: NAME, port, httpPort, args: ['--snapshot', snapshot] })
  try {
    let instances = 1
    await agent.start(a.address)
    for (const until = performance.now() + ms; performance.now() < until; instances++) {
      progress(`instance ${instances}`)
      await sleep(Math.random() * MAX_UPTIME_MS, undefined, { signal })
      await agent.kill()
      await agent.start()
    }
    const convergedAfterMs = await waitUntil('all members see each other alive', () => isConverged(others, agent), {
      timeoutMs: TIMEOUT_MS,
      seen: () => others.map(statusesOf),
    })
    progress('killed permanently')
    return { instances, convergedAfterMs, zombies: await prune(others, agent) }
  } finally {
    await Promise.all([agent.kill(), ...others.map((node) => node.close())])
  }
}

async function isConverged(others: readonly HearsayNode[], agent: HearsayAgent): Promise<boolean> {
  const views = [...others.map(statusesOf), await agent.statuses()]
  return views.every((view) => JSON.stringify(view) === '{"a":"alive","b":"alive","killed":"alive"}')
}

/** Kills and prunes the agent. Returns the unexpected members that remain after a full state sync. */
async function prune(others: readonly HearsayNode[], agent: HearsayAgent): Promise<string[]> {
  const [a, b] = others as [HearsayNode, HearsayNode]
  await agent.kill()
  const isFailed = (): boolean => others.every((node) => node.member(NAME)?.status === 'failed')
  await waitUntil('the agent is marked failed', isFailed, { timeoutMs: TIMEOUT_MS, seen: () => others.map(statusesOf) })
  await a.remove(NAME, { prune: true })
  await waitUntil('both nodes have removed the agent', () => others.every((node) => node.member(NAME) === undefined))
  await b.join(a.address)
  return others.flatMap((node) => Object.keys(statusesOf(node))).filter((name) => name !== 'a' && name !== 'b')
}

function statusesOf(node: HearsayNode): Record<string, string> {
  return Object.fromEntries(node.members().map(({ name, status }) => [name, status]))
}
