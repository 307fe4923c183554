/**
 * Service discovery through one agent, against one Consul server. Only the agent's CPU time counts.
 *
 * In the cached rows, Consul has `?cached` and `use_cache`. hearsay's caches cannot be turned off, so the other rows avoid
 * them: it never caches a response with `?near`, and it caches DNS records per tag, until the service changes.
 */
import type { Part, Work } from '../all/bench.ts'
import { cpuMicrosecondsOf } from '../support/process-cost.ts'
import { sendDnsQueries } from './dns-load.ts'
import { addServices, INSTANCES, registerInstance, waitForInstances } from './instances.ts'
import { compareAgents, RunningAgent } from './running-agent.ts'

const IN_FLIGHT = 16
const HTTP_QUERIES = 1500
const DNS_QUERIES = 3000
const TAGS = Array.from({ length: 25 }, (_, i) => `t${i}`)
/** The most services that a round changes. */
const CHANGED_SERVICES = 8

let revisions = 0

export const part: Part = async (bench) => {
  await using ours = await RunningAgent.start({ product: 'hearsay' })
  await using theirs = await RunningAgent.start({ product: 'Consul' })
  await using caching = await RunningAgent.start({ product: 'Consul', cachesDns: true })
  let filled = 0
  for (const size of bench.sizes('services', 1.4)) {
    for (const agent of [ours, theirs, caching]) await addServices(agent, filled, size)
    filled = size
    const compare = (
      work: Pick<Work, 'name' | 'via' | 'items'>,
      rival: RunningAgent,
      round: (agent: RunningAgent) => Promise<number>,
    ): Promise<void> => compareAgents(bench, { ...work, size, of: 'services' }, [ours, rival], round)

    for (const [mode, query, rival] of [
      ['cached', 'cached', caching],
      ['not cached', 'stale&near=_agent', theirs],
    ] as const) {
      const read = (agent: RunningAgent, pathOf: (i: number) => string, count: number): Promise<number> =>
        agent.costOf(HTTP_QUERIES, IN_FLIGHT, async (i) => {
          const { body, isFromCache } = await agent.call(pathOf(i) + query)
          const names = Object.keys(JSON.parse(body.toString()) as object).filter((name) => name !== 'consul')
          agent.expect(names.length === count && isFromCache === (agent === caching), pathOf(i))
        })
      await compare({ name: `agent: a service's health, ${mode}`, via: 'HTTP' }, rival, (agent) =>
        read(agent, (i) => `health/service/service-${i % size}?passing&`, INSTANCES),
      )
      await compare({ name: `agent: list services, ${mode}`, via: 'HTTP', items: size }, rival, (agent) =>
        read(agent, () => 'catalog/services?', size),
      )
    }

    const names = Array.from({ length: size }, (_, i) => `service-${i}.service.consul`)
    for (const type of ['A', 'SRV'] as const)
      await compare({ name: `agent: ${type} records, cached`, via: 'DNS' }, caching, (agent) =>
        resolve(agent, type, names, DNS_QUERIES),
      )
    const changed = names.slice(0, CHANGED_SERVICES)
    const tagged = TAGS.flatMap((tag) => changed.map((name) => `${tag}.${name}`))
    for (const type of ['A', 'SRV'] as const)
      await compare({ name: `agent: ${type} records, not cached`, via: 'DNS' }, theirs, async (agent) => {
        await reregister(agent, changed.length * INSTANCES, TAGS)
        return resolve(agent, type, tagged, tagged.length)
      })
    await compare({ name: 'agent: register an instance', via: 'HTTP' }, theirs, (agent) =>
      reregister(agent, changed.length * INSTANCES, []),
    )
  }
}

async function resolve(agent: RunningAgent, type: 'A' | 'SRV', names: string[], count: number): Promise<number> {
  return (
    (await cpuMicrosecondsOf([agent], () => sendDnsQueries(agent.ports.dns, type, names, count, IN_FLIGHT))) / count
  )
}

/** Gives the first instances a new tag, one at a time. Returns the CPU time for each, in microseconds. */
async function reregister(agent: RunningAgent, count: number, tags: readonly string[]): Promise<number> {
  const revision = `revision-${++revisions}`
  const cost = await agent.costOf(count, 1, (i) => registerInstance(agent, i, ['v1', revision, ...tags]))
  await waitForInstances(agent, count, revision)
  return cost
}
