import { setTimeout as sleep } from 'node:timers/promises'
import { createNode, type HearsayNode } from '../../packages/hearsay/src/index.ts'
import { freePorts } from '../support/free-ports.ts'
import { HearsayAgent } from '../support/hearsay-agent.ts'
import { waitUntil } from '../support/wait-until.ts'

/** How an agent is treated. */
export interface KillPlan {
  /** For how long it is killed and started again, ms. */
  readonly ms: number
  readonly snapshot: string
  readonly progress: (text: string) => void
  readonly signal: AbortSignal
}

/** What the others made of it. */
export interface KilledAgain {
  readonly lives: number
  /** From the last start until all saw all alive, ms. */
  readonly wholeAfterMs: number
  /** Names that somebody knows after the agent was killed and pruned, but for the two others. */
  readonly zombies: readonly string[]
}

const NAME = 'killed'
/** The longest life, ms. The shortest ends while the agent joins. */
const MAX_LIFE_MS = 1500
const LIMIT_MS = 60_000

/** Kills an agent and starts it again at once, over and over; in the end it is killed for good, and pruned. */
export async function killAgain({ ms, snapshot, progress, signal }: KillPlan): Promise<KilledAgain> {
  const a = await createNode({ name: 'a', bind: '127.0.0.1:0' })
  const others = [a, await createNode({ name: 'b', bind: '127.0.0.1:0', join: a.address })]
  const [port = 0, httpPort = 0] = await freePorts(2)
  const agent = new HearsayAgent({ name: NAME, port, httpPort, args: ['--snapshot', snapshot] })
  try {
    let lives = 1
    await agent.start(a.address)
    for (const until = performance.now() + ms; performance.now() < until; lives++) {
      progress(`life ${lives}`)
      await sleep(Math.random() * MAX_LIFE_MS, undefined, { signal })
      await agent.kill()
      await agent.start()
    }
    const wholeAfterMs = await waitUntil('all see all alive', () => isWhole(others, agent), {
      limitMs: LIMIT_MS,
      seen: () => others.map(statusesOf),
    })
    progress('killed for good')
    return { lives, wholeAfterMs, zombies: await prune(others, agent) }
  } finally {
    await Promise.all([agent.kill(), ...others.map((node) => node.close())])
  }
}

async function isWhole(others: readonly HearsayNode[], agent: HearsayAgent): Promise<boolean> {
  const views = [...others.map(statusesOf), await agent.statuses()]
  return views.every((view) => JSON.stringify(view) === '{"a":"alive","b":"alive","killed":"alive"}')
}

/** @returns who is there that should not be, after the others have exchanged all that they know */
async function prune(others: readonly HearsayNode[], agent: HearsayAgent): Promise<string[]> {
  const [a, b] = others as [HearsayNode, HearsayNode]
  await agent.kill()
  const isFailed = (): boolean => others.every((node) => node.member(NAME)?.status === 'failed')
  await waitUntil('it is found failed', isFailed, { limitMs: LIMIT_MS, seen: () => others.map(statusesOf) })
  await a.remove(NAME, { prune: true })
  await waitUntil('both forget it', () => others.every((node) => node.member(NAME) === undefined))
  await b.join(a.address)
  return others.flatMap((node) => Object.keys(statusesOf(node))).filter((name) => name !== 'a' && name !== 'b')
}

function statusesOf(node: HearsayNode): Record<string, string> {
  return Object.fromEntries(node.members().map(({ name, status }) => [name, status]))
}
