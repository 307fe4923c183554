import { below } from '../../../../hearsay/src/base/rng.ts'
import type { SwimOptions } from '../../../../hearsay/src/protocols/membership/swim/options.ts'
import { firstTold } from '../cluster/first-told.ts'
import { indexOf, SwimCluster } from '../cluster/swim-cluster.ts'
import { type AnomalousCluster, settled } from './anomaly-run.ts'

/** Milliseconds from each crash to the first verdict on it, wherever it falls; one crash after the other. */
export function detectionTimes(seed: number, members: number, swim: Partial<SwimOptions>, crashes: number): number[] {
  const cluster = new SwimCluster({ seed, size: members, swim })
  const { sim } = cluster
  const firstAt = firstTold(cluster, 'member-gone')
  sim.run(SETTLE_MS)
  return Array.from({ length: crashes }, (_, victim) => {
    sim.run(below(() => sim.faults.next(), PHASE_MS)) // at any phase of the probe periods
    const crashedAt = sim.now
    cluster.node(victim).crash()
    sim.runUntil(() => firstAt.has(victim), LIMIT_MS, 50)
    return (firstAt.get(victim) ?? sim.now) - crashedAt
  })
}

/**
 * The "full detection latency" of the authors' figure: members are blocked at the same moment and stay so.
 * @returns of each of them the milliseconds until every healthy member holds it for dead; Infinity if not all come to
 */
export function fullDetectionTimes(plan: AnomalousCluster): number[] {
  const { cluster, anomalous } = settled(plan)
  const { sim } = cluster
  const blockedAt = sim.now
  const knownBy = new Map([...anomalous].map((member) => [member, new Set<number>()]))
  const times: number[] = []
  cluster.onEvent((node, event) => {
    if (event.type !== 'member-gone' || anomalous.has(node)) return
    const knowers = knownBy.get(indexOf(event.member))
    if (knowers?.add(node).size === plan.members - anomalous.size) times.push(sim.now - blockedAt)
  })
  for (const node of anomalous) cluster.gate(node).shut()
  sim.runUntil(() => times.length === anomalous.size, LIMIT_MS, 50)
  return Array.from(anomalous, (_, i) => times[i] ?? Number.POSITIVE_INFINITY)
}

const SETTLE_MS = 3000
const PHASE_MS = 4000
const LIMIT_MS = 120_000
