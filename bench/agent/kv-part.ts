/** The KV API of one agent, against one Consul server. Both write to disk. Only the agent's CPU time counts. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Bench, Part } from '../all/bench.ts'
import { type AgentSetup, compareAgents, type Reply, RunningAgent } from './running-agent.ts'

const IN_FLIGHT = 16
const FOLDER_KEYS = 100
const VALUE_BYTES = 100
const NAMES = {
  get: 'agent: get a key',
  put: 'agent: put a key',
  all: 'agent: change a key, list all keys',
  folder: `agent: change a key, list a folder of ${FOLDER_KEYS}`,
  watch: 'agent: wake the watchers of a key',
}

const COLD_NAME = `${NAMES.folder}, no warm-up`

/** The last value of each path, in base64. */
const values = new WeakMap<RunningAgent, Map<string, string>>()
let writes = 0

export const part: Part = async (bench) => {
  const prefix = `kv/${bench.keyPrefix('kv', '/')}`
  if (bench.wants(...Object.values(NAMES))) await compareWarm(bench, prefix)
  await compareCold(bench, prefix)
}

/** Each round starts an agent, which has never listed a folder when the measurement begins. */
function compareCold(bench: Bench, prefix: string): Promise<void> {
  const [size = 0] = bench.sizes('cold kv', bench.isQuick ? 5 * FOLDER_KEYS : 5000)
  const roundOf = (product: AgentSetup['product']) => async (): Promise<number> => {
    await using agent = await RunningAgent.start({ product })
    await agent.costOf(size, 64, (i) => put(agent, keyPath(prefix, i)))
    return await changeAndList(agent, prefix, `${prefix}0/`, FOLDER_KEYS)
  }
  return bench.compare({ name: COLD_NAME, via: 'HTTP', size, of: 'keys' }, roundOf('hearsay'), {
    name: 'Consul',
    round: roundOf('Consul'),
    target: 1,
  })
}

async function compareWarm(bench: Bench, prefix: string): Promise<void> {
  await using ours = await RunningAgent.start({ product: 'hearsay' })
  await using theirs = await RunningAgent.start({ product: 'Consul' })
  const agents = [ours, theirs] as const
  const pathOf = (i: number): string => keyPath(prefix, i)

  let filled = 0
  for (const size of bench.sizes('kv', 1.4 * FOLDER_KEYS)) {
    for (const agent of agents) await agent.costOf(size - filled, 64, (i) => put(agent, pathOf(filled + i)))
    filled = size
    const work = { via: 'HTTP', size, of: 'keys', target: 1 }
    await compareAgents(bench, { ...work, name: NAMES.get }, agents, (agent) =>
      agent.costOf(4000, IN_FLIGHT, async (i) => verify(agent, await agent.call(pathOf((i * 7919) % size)), 1)),
    )
    await compareAgents(bench, { ...work, name: NAMES.put, target: 2 }, agents, (agent) =>
      agent.costOf(1000, IN_FLIGHT, (i) => put(agent, pathOf(i % size))),
    )
    await compareAgents(bench, { ...work, name: NAMES.all, items: size }, agents, (agent) =>
      changeAndList(agent, prefix, prefix, size),
    )
    await compareAgents(bench, { ...work, name: NAMES.folder }, agents, (agent) =>
      changeAndList(agent, prefix, `${prefix}0/`, FOLDER_KEYS),
    )
  }

  const wake = async (agent: RunningAgent, watchers: number): Promise<number> => {
    const path = pathOf(0)
    let { index } = await agent.call(path)
    return agent.costOf(15, 1, async () => {
      const replies = Promise.all(Array.from({ length: watchers }, () => agent.call(`${path}?index=${index}`)))
      await sleep(10 + watchers / 4) // lets the requests arrive
      await put(agent, path)
      for (const reply of await replies) {
        verify(agent, reply, 1)
        index = reply.index
      }
    })
  }
  const sizes = bench.wants(NAMES.watch) ? bench.sizes('watchers', 2) : []
  // A round with few watchers is too short to warm up.
  for (const size of sizes.slice(-1)) for (const agent of [...agents, ...agents]) await wake(agent, size)
  for (const size of sizes) {
    const work = { name: NAMES.watch, via: 'HTTP', size, of: 'watchers', items: size, target: 1 }
    await compareAgents(bench, work, agents, (agent) => wake(agent, size))
  }
}

/** Returns the cost of changing one of a folder's keys, and then listing the folder. */
function changeAndList(agent: RunningAgent, prefix: string, folder: string, keys: number): Promise<number> {
  return agent.costOf(Math.min(150, Math.ceil(100_000 / keys)), 1, async (i) => {
    await put(agent, keyPath(prefix, (i * 7919) % keys))
    verify(agent, await agent.call(`${folder}?recurse`), keys)
  })
}

function keyPath(prefix: string, i: number): string {
  return `${prefix}${Math.floor(i / FOLDER_KEYS)}/key-${i}`
}

async function put(agent: RunningAgent, path: string): Promise<void> {
  const value = String(++writes).padEnd(VALUE_BYTES, '.')
  agent.expect(String((await agent.call(path, value)).body).trim() === 'true', `PUT ${path}`)
  values.getOrInsertComputed(agent, () => new Map()).set(path, btoa(value))
}

function verify(agent: RunningAgent, { body }: Reply, count: number): void {
  const entries = JSON.parse(body.toString()) as { Key: string; Value: string }[]
  const isCurrent = entries.every(({ Key, Value }) => values.get(agent)?.get(`kv/${Key}`) === Value)
  agent.expect(entries.length === count && isCurrent, `${entries.length} of ${count} keys, or an old value`)
}
