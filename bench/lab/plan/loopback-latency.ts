import { setTimeout as sleep } from 'node:timers/promises'
import { meanOf, quantile } from '../../../packages/lab/src/experiments/measure.ts'
import { EVENT_BYTES } from '../../../packages/lab/src/experiments/plan/trial.ts'
import type { HostFactory } from './host.ts'
import { LoopbackCluster, type LoopbackOptions } from './loopback-cluster.ts'
import type { HostEvent } from './node-host.ts'

/** Time for one event to finish spreading before the next: three gossip rounds plus the pause after a round. */
const GAP_MS = 700
const TIMEOUT_MS = 5000
/**
 * A hop longer than this multiple of the median waited for a probe or a later round, which the simulator models itself.
 */
const OUTLIER_FACTOR = 10

/**
 * Returns the mean duration of one gossip hop, in milliseconds: the time from a node receiving an event until the peer
 * it forwards to receives it. This exceeds the loopback latency, because Node.js timers have millisecond resolution and
 * packets must be encoded, decoded and picked up by the event loop. Simulated nodes spend no time on any of that, so it
 * belongs in the latency passed to the planner.
 *
 * Gossip makes all nodes busy at once, and on one machine they compete for the CPU; two idle nodes would show a much
 * lower latency. The measurement therefore uses the same number of nodes and processes as the comparison, in a separate
 * cluster with default settings and no loss. Each node sends one event. The result is a mean because hops add up along
 * a path.
 */
export async function measureLatency(layout: Omit<LoopbackOptions, 'swim' | 'loss'>): Promise<number> {
  const events: HostEvent[] = []
  const createHost: HostFactory = (onEvent) =>
    layout.createHost((hostEvent) => {
      events.push(hostEvent)
      onEvent(hostEvent)
    })
  await using cluster = await LoopbackCluster.open({ ...layout, swim: {}, loss: 0, createHost })
  const hops: number[] = []
  for (const source of cluster.names) {
    await sleep(GAP_MS, undefined, { signal: layout.signal })
    const event = `from-${source}`
    await cluster.fire(source, event, EVENT_BYTES, TIMEOUT_MS)
    const arrivals = events.filter(({ subject }) => subject === event)
    hops.push(...hopLatencies(arrivals, source, cluster))
  }
  const longest = OUTLIER_FACTOR * quantile(hops, 0.5)
  return meanOf(hops.filter((ms) => ms <= longest)).value
}

/** Returns, for each node that received an event, the milliseconds since its sender received it. */
function hopLatencies(arrivals: readonly HostEvent[], source: string, cluster: LoopbackCluster): number[] {
  return arrivals.flatMap(({ reporter, from, at }) => {
    const sender = arrivals.find((other) => cluster.addressOf(other.reporter) === from)
    return reporter === source || sender === undefined ? [] : [at - sender.at]
  })
}
