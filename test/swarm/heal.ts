import type { Simulation } from '../../packages/hearsay/src/sim/index.ts'
import { disagreement } from './properties.ts'

/** The time allowed for a cluster to converge after the faults, in milliseconds. */
export const HEAL_TIMEOUT_MS = 400_000

/** Heals the network and resumes all paused nodes. */
export function endFaults(sim: Simulation): void {
  sim.network.heal()
  for (const node of sim.nodes) node.resume()
}

/** Ends the faults and runs until the live nodes agree or the limit is reached. */
export function heal(sim: Simulation, timeoutMs: number = HEAL_TIMEOUT_MS): void {
  endFaults(sim)
  sim.runUntil(() => disagreement(sim) === undefined, timeoutMs, 250)
}
