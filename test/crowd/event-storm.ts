import { setTimeout as sleep } from 'node:timers/promises'
import { residentMiB } from '../../bench/process-cost.ts'
import { createNode, type HearsayNode } from '../../packages/hearsay/src/index.ts'
import { freePorts } from '../support/free-ports.ts'
import { HearsayAgent } from '../support/hearsay-agent.ts'
import { waitUntil } from '../support/wait-until.ts'

/** A storm of user events. */
export interface StormPlan {
  readonly agents: number
  readonly eventsPerSecond: number
  readonly seconds: number
}

/** What it did. */
export interface StormResult {
  readonly offered: number
  /** By the agent that has had the fewest. */
  readonly delivered: number
  /** "a, by b": who was ever found dead, though nobody was. */
  readonly falseDeaths: readonly string[]
  readonly suspicions: number
  /** Memory of the largest agent before, and at its most, MiB. */
  readonly restMiB: number
  readonly maxMiB: number
  /** The longest that an agent took to answer over HTTP meanwhile. */
  readonly slowestAnswerMs: number
  /** After the last event, until no agent had anything left to tell. */
  readonly calmAfterMs: number
}

const TICK_MS = 10
const LOOK_MS = 250
const LIMIT_MS = 120_000

/** Agents, each a process, in whose cluster one member sends far more events than gossip can carry. */
export async function runEventStorm(plan: StormPlan, signal: AbortSignal): Promise<StormResult> {
  const agents: HearsayAgent[] = []
  const sender = await createNode({ name: 'sender', bind: '127.0.0.1:0' })
  try {
    const ports = await freePorts(2 * plan.agents)
    for (let i = 0; i < plan.agents; i++) {
      const [port = 0, httpPort = 0] = ports.slice(2 * i, 2 * i + 2)
      agents.push(
        await new HearsayAgent({ name: `agent-${i}`, port, httpPort, args: ['--log-level', 'warn'] }).start(
          sender.address,
        ),
      )
    }
    return await storm(sender, agents, plan, signal)
  } finally {
    await Promise.all([sender.close(), ...agents.map((agent) => agent.kill())])
  }
}

async function storm(
  sender: HearsayNode,
  agents: readonly HearsayAgent[],
  { eventsPerSecond, seconds }: StormPlan,
  signal: AbortSignal,
): Promise<StormResult> {
  const isWhole = (): boolean =>
    sender.members().filter(({ status }) => status === 'alive').length === agents.length + 1
  await waitUntil('all are there', isWhole, { limitMs: LIMIT_MS })
  const watched = await Promise.all(agents.map(watch))
  const falseDeaths: string[] = []
  sender.on('fail', ({ name }) => falseDeaths.push(`${name}, by sender`))
  const restMiB = largest(agents)
  let [maxMiB, slowestAnswerMs, offered] = [restMiB, 0, 0]
  const began = performance.now()
  const due = (): number => Math.floor(((performance.now() - began) * eventsPerSecond) / 1000)
  const sending = setInterval(() => {
    while (offered < due()) sender.sendEvent(`event-${offered++}`, 'x'.repeat(100))
  }, TICK_MS)
  try {
    while (performance.now() - began < seconds * 1000) {
      signal.throwIfAborted()
      slowestAnswerMs = Math.max(slowestAnswerMs, ...(await Promise.all(agents.map(answerMs))))
      maxMiB = Math.max(maxMiB, largest(agents))
      await sleep(LOOK_MS)
    }
  } finally {
    clearInterval(sending)
  }
  const isCalm = async (): Promise<boolean> =>
    (await Promise.all(agents.map((agent) => agent.stats()))).every(({ queuedBroadcasts }) => queuedBroadcasts === 0)
  const calmAfterMs = await waitUntil('all is told', isCalm, { limitMs: LIMIT_MS })
  return {
    offered,
    delivered: Math.min(...watched.map(({ delivered }) => delivered)),
    falseDeaths: [...falseDeaths, ...watched.flatMap(({ falseDeaths: deaths }) => deaths)],
    suspicions: watched.reduce((sum, { suspicions }) => sum + suspicions, 0),
    ...{ restMiB, maxMiB, slowestAnswerMs, calmAfterMs },
  }
}

interface Watched {
  delivered: number
  suspicions: number
  readonly falseDeaths: string[]
}

async function watch(agent: HearsayAgent): Promise<Watched> {
  const watched: Watched = { delivered: 0, suspicions: 0, falseDeaths: [] }
  await agent.follow((line) => {
    if (line.type === 'event') watched.delivered++
    else if (line.type === 'gap')
      watched.delivered += line.missed // the reader was too slow, not the agent
    else if (line.type === 'suspect') watched.suspicions++
    else if (line.type === 'fail') watched.falseDeaths.push(`${line.member.name}, by ${agent.name}`)
  })
  return watched
}

async function answerMs(agent: HearsayAgent): Promise<number> {
  const asked = performance.now()
  await agent.get('health/live')
  return performance.now() - asked
}

function largest(agents: readonly HearsayAgent[]): number {
  return Math.max(...agents.map(({ process }) => residentMiB(process.pid)))
}
