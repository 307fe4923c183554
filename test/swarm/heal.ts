import type { Simulation } from '../../packages/hearsay/src/sim/index.ts'
import { disagreement } from './properties.ts'

/** How long a cluster may take to agree on its members after the faults. */
export const HEAL_LIMIT_MS = 400_000

/** The faults are over: the network is whole, nobody is paused. */
export function endFaults(sim: Simulation): void {
  sim.network.heal()
  for (const node of sim.nodes) node.resume()
}

/** Ends the faults; then time passes until all live nodes know one another, or the limit is met. */
export function heal(sim: Simulation, limitMs: number = HEAL_LIMIT_MS): void {
  endFaults(sim)
  sim.runUntil(() => disagreement(sim) === undefined, limitMs, 250)
}
