import { waitUntil } from '../../test/support/wait-until.ts'
import type { RunningAgent } from './running-agent.ts'

/** The instances of each service. */
export const INSTANCES = 5

/** Registers a passing instance of `service-N`, where N is `i` divided by {@link INSTANCES}. */
export async function registerInstance(
  agent: RunningAgent,
  i: number,
  tags: readonly string[] = ['v1', 'prod'],
): Promise<void> {
  const service = { Name: `service-${Math.floor(i / INSTANCES)}`, ID: `instance-${i}`, Port: 10_000 + i, Tags: tags }
  const rest = { Address: `10.0.${i >> 8}.${i & 255}`, Check: { TTL: '1h', Status: 'passing' } }
  await agent.call('agent/service/register', JSON.stringify({ ...service, ...rest }))
}

/** Waits until an agent's catalog has this many passing instances with a tag. */
export async function waitForInstances(agent: RunningAgent, count: number, tag = 'v1'): Promise<void> {
  const isComplete = async (): Promise<boolean> => {
    const checks = await agent.json<{ ServiceTags: string[] | null }[]>('health/state/passing')
    return checks.filter(({ ServiceTags }) => ServiceTags?.includes(tag)).length === count
  }
  await waitUntil(`${agent.product} lists ${count} instances`, () => isComplete().catch(() => false), { everyMs: 100 })
}

/** Registers the instances of the services from `from` up to `to`, and waits until the catalog has them all. */
export async function addServices(agent: RunningAgent, from: number, to: number): Promise<void> {
  await agent.costOf((to - from) * INSTANCES, 8, (i) => registerInstance(agent, from * INSTANCES + i))
  await waitForInstances(agent, to * INSTANCES)
}
