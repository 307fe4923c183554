import type { Simulation } from '../../packages/hearsay/src/sim/index.ts'
import type { ObservedCluster } from '../../packages/lab/src/experiments/scenario/agreement.ts'
import { disagreement } from './properties.ts'

/** The time allowed for a cluster to converge after the faults, in milliseconds. */
export const HEAL_TIMEOUT_MS = 400_000
export const HEAL_POLL_MS = 250

/** Heals the network and resumes all paused nodes. */
export function endFaults(sim: Simulation): void {
  sim.network.heal()
  for (const node of sim.nodes) node.resume()
}

/** Ends the faults of a layer-level cluster, and runs until the live nodes agree or the limit is reached. */
export function heal(cluster: ObservedCluster): void {
  endFaults(cluster.sim)
  cluster.sim.runUntil(() => disagreement(cluster) === undefined, HEAL_TIMEOUT_MS, HEAL_POLL_MS)
}
