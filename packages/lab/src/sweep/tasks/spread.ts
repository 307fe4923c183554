import { randomInt } from 'hearsay-common'
import { SERF_TAGS, type SerfEvent, type Simulation } from 'hearsay/unstable'
import { formCluster, msBetween } from './cluster.ts'
import { CLUSTER_PARAMETERS, type ClusterParameter, clusterOptions } from './shared-parameters.ts'
import type { ParameterSpec, Results, SweepTask } from './task.ts'
import { countTraffic } from './traffic.ts'

/** The largest payload, in bytes. It leaves room for the event's name and framing within Serf's 512-byte limit. */
const MAX_PAYLOAD = 400

type Name = ClusterParameter | 'payloadBytes' | 'restMs' | 'watchMs'

const PARAMETERS: Readonly<Record<Name, ParameterSpec>> = {
  ...CLUSTER_PARAMETERS,
  payloadBytes: { default: 64, min: 0, max: MAX_PAYLOAD, integer: true, description: 'payload size of the event' },
  restMs: { default: 5000, min: 0, max: 3_600_000, description: 'idle time before the event' },
  watchMs: { default: 5000, min: 1, max: 3_600_000, description: 'observation time after the event' },
}

/** Measures the latency and cost of gossiping one user event. */
export const spreadTask: SweepTask<Name> = {
  name: 'spread',
  description: 'latency and traffic of gossiping one user event through a simulated cluster',
  parameters: PARAMETERS,
  results: {
    halfMs: 'time until half of the nodes received the event',
    allMs: 'time until all nodes received the event',
    reached: 'nodes that received the event, including the sender',
    copies: 'transmissions of the event',
    messages: 'datagrams and streams of all kinds during the observation',
    bytes: 'size of those messages, without IP and UDP headers',
  },
  run,
}

function run(parameters: Readonly<Record<Name, number>>, seed: number): Results {
  const options = clusterOptions(parameters, seed)
  const { restMs, watchMs, payloadBytes } = parameters
  const { sim, layers } = formCluster(options, restMs)
  const arrivals = watchArrivals(sim)
  const copiesBefore = copiesSent(sim)
  const traffic = countTraffic(sim)
  const sender = randomInt(() => sim.workload.next(), options.nodes)
  sim.at(sim.now, () => layers[sender]?.serf.sendEvent('sweep', new Uint8Array(payloadBytes), false))
  sim.run(watchMs)
  const { messages, bytes } = traffic()
  return {
    halfMs: arrivals[Math.ceil(options.nodes / 2) - 1] ?? null,
    allMs: arrivals[options.nodes - 1] ?? null,
    reached: arrivals.length,
    copies: copiesSent(sim) - copiesBefore,
    messages,
    bytes,
  }
}

/**
 * Records how many milliseconds the event takes to reach each node. The returned array fills as the simulation runs.
 */
function watchArrivals(sim: Simulation): number[] {
  const arrivals: number[] = []
  const since = sim.now
  sim.onEvent((_node, event) => {
    if ((event as SerfEvent).type === 'user-event') arrivals.push(msBetween(since, sim.now))
  })
  return arrivals
}

function copiesSent(sim: Simulation): number {
  return sim.counters.byTag[SERF_TAGS.userEvent] ?? 0
}
