import { setTimeout as sleep } from 'node:timers/promises'
import { meanOf } from '../../packages/lab/src/experiments/measure.ts'
import { EVENT_BYTES } from '../../packages/lab/src/experiments/plan/life.ts'
import { quantileOf } from '../../packages/lab/src/experiments/plan/order-statistics.ts'
import type { MakeHost } from './host.ts'
import { LoopbackCluster, type LoopbackOptions } from './loopback-cluster.ts'
import type { Fact } from './node-host.ts'

/** From one event to the next all is told: three rounds of gossip, and the pause that follows a round. */
const GAP_MS = 700
const LIMIT_MS = 5000
/** A hop that takes so many times the median has waited for a probe or a later round, as it does in the simulator. */
const WAITED = 10

/**
 * How long one hop takes, ms: from the moment at which a node has an event until a node that it tells has it. That is more
 * than a datagram's way over loopback: the timers of Node have whole milliseconds, packets are encoded, decoded and read
 * when the event loop gets to them. The simulator's nodes take no time for any of that, so it belongs to the latency that
 * a plan is told.
 *
 * News makes all nodes work at the same moment, and on one machine they wait for each other: two idle nodes are much
 * closer. So this is measured among as many nodes in as many processes as will be compared, but in a cluster of its own,
 * with default settings and no loss. Each node fires one event. The result is a mean, since hops add up along a way.
 */
export async function measureLatency(layout: Omit<LoopbackOptions, 'swim' | 'loss'>): Promise<number> {
  const facts: Fact[] = []
  const makeHost: MakeHost = (tell) =>
    layout.makeHost((fact) => {
      facts.push(fact)
      tell(fact)
    })
  await using cluster = await LoopbackCluster.open({ ...layout, swim: {}, loss: 0, makeHost })
  const hops: number[] = []
  for (const source of cluster.names) {
    await sleep(GAP_MS, undefined, { signal: layout.signal })
    const event = `from-${source}`
    await cluster.fire(source, event, EVENT_BYTES, LIMIT_MS)
    const arrivals = facts.filter(({ of }) => of === event)
    hops.push(...hopsOf(arrivals, source, cluster))
  }
  const longest = WAITED * quantileOf(hops, 0.5).value
  return meanOf(hops.filter((ms) => ms <= longest)).value
}

/** For each node that was told of an event, how much later it had it than the one that told it, ms. */
function hopsOf(arrivals: readonly Fact[], source: string, cluster: LoopbackCluster): number[] {
  return arrivals.flatMap(({ by, from, at }) => {
    const teller = arrivals.find((other) => cluster.addressOf(other.by) === from)
    return by === source || teller === undefined ? [] : [at - teller.at]
  })
}
