import type { SwimOptions } from 'hearsay'
import { randomInt } from 'hearsay-common'
import { firstEventTimes } from '../cluster/first-event-times.ts'
import { indexOf, SwimCluster } from '../cluster/swim-cluster.ts'
import { type AnomalousCluster, createSettledCluster } from './anomaly-run.ts'

/** Crashes members one at a time. For each crash, returns the milliseconds until the member is first declared dead. */
export function detectionTimes(seed: number, members: number, swim: Partial<SwimOptions>, crashes: number): number[] {
  const cluster = new SwimCluster({ seed, size: members, swim })
  const { sim } = cluster
  const firstAt = firstEventTimes(cluster, 'member-gone')
  sim.run(SETTLE_MS)
  return Array.from({ length: crashes }, (_, victim) => {
    sim.run(randomInt(() => sim.faults.next(), PHASE_MS)) // randomizes the phase relative to the probe periods
    const crashedAt = sim.now
    cluster.node(victim).crash()
    sim.runUntil(() => firstAt.has(victim), TIMEOUT_MS, 50)
    return (firstAt.get(victim) ?? sim.now) - crashedAt
  })
}

/**
 * Permanently blocks several members at the same time, and measures what the Lifeguard paper calls "full detection
 * latency".
 *
 * @returns For each blocked member, the milliseconds until every healthy member has declared it dead, or Infinity.
 */
export function fullDetectionTimes(plan: AnomalousCluster): number[] {
  const { cluster, anomalous } = createSettledCluster(plan)
  const { sim } = cluster
  const blockedAt = sim.now
  const knownBy = new Map([...anomalous].map((member) => [member, new Set<number>()]))
  const times: number[] = []
  cluster.onEvent((node, event) => {
    if (event.type !== 'member-gone' || anomalous.has(node)) return
    const detectors = knownBy.get(indexOf(event.member))
    if (detectors?.add(node).size === plan.members - anomalous.size) times.push(sim.now - blockedAt)
  })
  for (const node of anomalous) cluster.gate(node).close()
  sim.runUntil(() => times.length === anomalous.size, TIMEOUT_MS, 50)
  return Array.from(anomalous, (_, i) => times[i] ?? Number.POSITIVE_INFINITY)
}

const SETTLE_MS = 3000
const PHASE_MS = 4000
const TIMEOUT_MS = 120_000
