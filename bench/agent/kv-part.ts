/** The KV API of one agent, against one Consul server. Both write to disk. Only the agent's CPU time counts. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Part } from '../all/bench.ts'
import { compareAgents, type Reply, RunningAgent } from './running-agent.ts'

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

let writes = 0

export const part: Part = async (bench) => {
  if (!bench.wants(...Object.values(NAMES))) return
  await using ours = await RunningAgent.start({ product: 'hearsay' })
  await using theirs = await RunningAgent.start({ product: 'Consul' })
  const agents = [ours, theirs] as const
  const prefix = `kv/${bench.keyPrefix('kv', '/')}`
  const pathOf = (i: number): string => `${prefix}${Math.floor(i / FOLDER_KEYS)}/key-${i}`
  const values = new Map(agents.map((agent) => [agent, new Map<string, string>()]))

  const put = async (agent: RunningAgent, path: string): Promise<void> => {
    const value = String(++writes).padEnd(VALUE_BYTES, '.')
    agent.expect(String((await agent.call(path, value)).body).trim() === 'true', `PUT ${path}`)
    values.get(agent)?.set(path, btoa(value))
  }
  const verify = (agent: RunningAgent, { body }: Reply, count: number): void => {
    const entries = JSON.parse(body.toString()) as { Key: string; Value: string }[]
    const isCurrent = entries.every(({ Key, Value }) => values.get(agent)?.get(`kv/${Key}`) === Value)
    agent.expect(entries.length === count && isCurrent, `${entries.length} of ${count} keys, or an old value`)
  }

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
    const changeAndList = (agent: RunningAgent, folder: string, keys: number): Promise<number> =>
      agent.costOf(Math.min(150, Math.ceil(100_000 / keys)), 1, async (i) => {
        await put(agent, pathOf((i * 7919) % keys))
        verify(agent, await agent.call(`${folder}?recurse`), keys)
      })
    await compareAgents(bench, { ...work, name: NAMES.all, items: size }, agents, (agent) =>
      changeAndList(agent, prefix, size),
    )
    await compareAgents(bench, { ...work, name: NAMES.folder }, agents, (agent) =>
      changeAndList(agent, `${prefix}0/`, FOLDER_KEYS),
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
