/**
 * `npm run bench -- versus-consul [SIGKILL] [SIGSTOP]`: times how long the instances of a failed agent stay listed. It
 * compares three agents with a Consul server and two clients, each with 200 instances of 40 services. The two take
 * turns, and each figure is a median. A killed process refuses connections. A stopped one is silent, like a host that
 * has lost power.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '../../test/support/wait-until.ts'
import { select } from '../support/select.ts'
import { summarize } from '../support/statistics.ts'
import { INSTANCES, registerInstance, waitForInstances } from './instances.ts'
import { RunningAgent } from './running-agent.ts'

type Cluster = readonly [observer: RunningAgent, other: RunningAgent, victim: RunningAgent]

const FAILURES = 5
const ALL_INSTANCES = 40 * INSTANCES

for (const signal of select(['SIGKILL', 'SIGSTOP'] as const, String, process.argv.slice(2))) {
  await using agents = new AsyncDisposableStack()
  const start = async (product: RunningAgent['product']): Promise<Cluster> => {
    const seed = agents.use(await RunningAgent.start({ product }))
    const add = async (name: string): Promise<RunningAgent> =>
      agents.use(await RunningAgent.start({ product, name, seed }))
    return [seed, await add('n1'), await add('n2')]
  }
  const clusters = [await start('Consul'), await start('hearsay')]
  const samples = clusters.map((): number[] => [])
  for (let round = 0; round < FAILURES; round++)
    for (const [i, cluster] of clusters.entries()) samples[i]?.push(Math.round(await measureFailure(cluster, signal)))
  const [theirs = 0, ours = 0] = samples.map((values) => summarize(values).median)
  const ranges = samples.map((values) => `${Math.min(...values)}–${Math.max(...values)}`).join(' and ')
  const ratio = (ours / theirs).toFixed(2)
  console.log(`Instances gone after ${signal}, ms: Consul ${theirs}, hearsay ${ours}, ratio ${ratio} (${ranges})`)
}

/** Sends a signal to the last agent, and returns the milliseconds until its instances are gone. Then replaces it. */
async function measureFailure(cluster: Cluster, signal: NodeJS.Signals): Promise<number> {
  const [observer, , victim] = cluster
  for (let i = 0; i < ALL_INSTANCES; i++) await registerInstance(cluster[i % cluster.length] as RunningAgent, i)
  await waitForInstances(observer, ALL_INSTANCES)
  await sleep(2000 + Math.random() * 1000) // lets the last restart settle, and varies the phase of the probes
  const isGone = async (): Promise<boolean> => {
    const entries = await observer.json<{ Node: { Node: string } }[]>('health/service/service-0?passing')
    return entries.length > 0 && entries.every(({ Node }) => Node.Node !== 'n2')
  }
  observer.expect(!(await isGone()), 'the agent that is to fail is not listed')
  victim.signal(signal)
  const ms = await waitUntil(`${observer.product} drops the failed instances`, isGone, { everyMs: 50 })
  await victim.restart()
  return ms
}
