import { setTimeout as sleep } from 'node:timers/promises'
import { cpuSeconds, residentMiB } from '../../../bench/support/process-cost.ts'
import { freePorts } from '../../support/free-ports.ts'
import { HearsayAgent } from '../../support/hearsay-agent.ts'
import { SerfAgent } from '../../support/serf-agent.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { InProcessCluster } from './in-process-cluster.ts'

/** The size and duration of an idle-cluster measurement. */
export interface IdlePlan {
  readonly members: number
  readonly seconds: number
}

/** The resource usage of an idle agent. */
export interface IdleCost {
  readonly residentMiB: number
  /** As a percentage of one core. */
  readonly cpuPercent: number
}

const TIMEOUT_MS = 120_000
/** Time for join broadcasts to drain and garbage collection to run. */
const SETTLE_MS = 10_000
const SEEDS = 2

/**
 * Measures one Serf agent and one hearsay agent in an idle cluster of in-process nodes.
 * @param program - The path of the Serf executable.
 */
export async function measureIdleCost(
  program: string,
  { members, seconds }: IdlePlan,
): Promise<Readonly<Record<'serf' | 'hearsay', IdleCost>>> {
  const cluster = await InProcessCluster.open({ nodes: members - 2, seeds: SEEDS, settings: { compress: true } })
  const [port = 0, rpcPort = 0, ownPort = 0, httpPort = 0] = await freePorts(4)
  const serf = new SerfAgent({ program, name: 'serf', port, rpcPort })
  const hearsay = new HearsayAgent({ name: 'hearsay', port: ownPort, httpPort })
  const agents = { serf, hearsay }
  try {
    const seed = cluster.nodes[0]?.address
    for (const agent of Object.values(agents)) await agent.start(seed)
    const isConverged = async (): Promise<boolean> => {
      const views = await Promise.all(Object.values(agents).map((agent) => agent.statuses()))
      return views.every((view) => Object.values(view).filter((status) => status === 'alive').length === members)
    }
    await waitUntil('the agents see every member alive', isConverged, { timeoutMs: TIMEOUT_MS })
    await sleep(SETTLE_MS)
    const before = [cpuSeconds(serf.process.pid), cpuSeconds(hearsay.process.pid)]
    await sleep(seconds * 1000)
    const costOf = ({ process }: SerfAgent | HearsayAgent, cpuBefore = 0): IdleCost => ({
      residentMiB: residentMiB(process.pid),
      cpuPercent: (100 * (cpuSeconds(process.pid) - cpuBefore)) / seconds,
    })
    return { serf: costOf(serf, before[0]), hearsay: costOf(hearsay, before[1]) }
  } finally {
    await Promise.all([cluster.close(), serf.kill(), hearsay.kill()])
  }
}
