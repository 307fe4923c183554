import { createNode } from 'hearsay'
import { ring, shardedMap } from 'hearsay/plugins'
import type { Agent, AgentOptions } from '../../packages/agent/src/index.ts'
import { waitUntil } from '../support/wait-until.ts'
import { startAgents } from './dashboard-agents.ts'

/** A cluster that has something to show on every screen of the dashboard. */
export interface BusyCluster extends AsyncDisposable {
  readonly agent: Agent
  /** The part of each screen's address after `#/`. */
  readonly screens: readonly string[]
}

/**
 * Starts two agents, and a library node with a ring and a map.
 *
 * @param name - The name of the second member, and of a tag, service, check, topic, ring, map, key and session.
 * @param value - The output of a check, the value of a key, and the payload of a message.
 */
export async function startBusyCluster(name: string, value: string, options: AgentOptions = {}): Promise<BusyCluster> {
  const shared = { strongStore: { embedded: 'n1' }, partition: { expected: 2 }, accrual: {} }
  const own = { name, zone: 'a', tags: Object.fromEntries([[name, name]]) }
  const agents = await startAgents(2, (index) => ({ ...shared, ...(index === 0 ? options : own) }))
  const [agent, other] = agents as unknown as [Agent, Agent]
  const owner = await createNode({
    name: 'owner',
    bind: '127.0.0.1:0',
    join: agent.node.address,
    plugins: [ring(), shardedMap()],
  })
  const put = async (path: string, body: string): Promise<string> => {
    const headers = { 'x-consul-token': agent.token }
    const response = await fetch(`http://${agent.httpAddress}/v1/${path}`, { method: 'PUT', headers, body })
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`)
    return response.text()
  }
  const encoded = encodeURIComponent(name)
  await owner.ring(name, { handle: () => '' }).ready()
  const map = owner.shardedMap(name)
  await map.ready()
  await map.set(name, value, { ttlMs: 3_600_000 })
  for (const [{ node }, status] of [
    [agent, 'passing'],
    [other, 'critical'],
  ] as const)
    node.catalog.register({
      name,
      port: 80,
      tags: [name],
      checks: [{ id: name, status, output: value.slice(0, 4000) }],
    })
  await Promise.all([agent, other].map(async (one) => (await one.store('data')).set(name, value)))
  const { ID } = JSON.parse(await put('session/create', JSON.stringify({ Name: name }))) as { ID: string }
  await put(`kv/${encoded}?acquire=${ID}`, value)
  agent.node.reputation.report(name, name, 'reject')
  let received = 0
  agent.node.topic(name).on('message', () => received++)
  let id = ''
  await waitUntil('a message arrives, and both instances are listed', async () => {
    if (received === 0) id = (await other.node.topic(name).publish(value.slice(0, 4000))).id
    return received > 0 && agent.node.catalog.view.instances(name).length === 2
  })
  await waitUntil('the agents have probed each other', () =>
    agents.every(({ node }) => agents.every((peer) => node.coordinate(peer.node.name) !== undefined)),
  )
  const screens = [
    ['', 'members', `members/${encoded}`, `topology?member=${encoded}`, `spread?id=${id}`, 'matrix', 'storms'],
    ['services', `services/${encoded}`, 'topics', `topics/${encoded}`, 'rings', `rings/${encoded}?key=${encoded}`],
    ['stores', `stores/data?key=${encoded}`, `kv?key=${encoded}`, 'maps', `maps/${encoded}?key=${encoded}`],
  ].flat()
  const close = async (): Promise<void> => void (await Promise.all([owner.close(), agents[Symbol.asyncDispose]()]))
  return { agent, screens, [Symbol.asyncDispose]: close }
}
