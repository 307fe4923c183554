import { deriveSeed, namedSeed, Rng } from 'hearsay-common'
import { msToTicks } from '../engine/event-kind.ts'
import type { Simulation } from '../engine/simulation.ts'
import type { Fault } from './fault.ts'

/** Returns a source of random uint32 values for one fault. Other faults in the schedule do not affect the values. */
export function faultRandom(sim: Simulation, fault: Fault, ...keys: readonly number[]): () => number {
  const seed = namedSeed(sim.seed, `${fault.kind} of ${firstNode(fault)}`)
  const rng = new Rng(deriveSeed(seed, msToTicks(fault.at), ...keys))
  return () => rng.next()
}

function firstNode(fault: Fault): number | undefined {
  if ('groups' in fault) return fault.groups[0][0]
  if ('nodes' in fault) return fault.nodes?.[0]
  return 'from' in fault || 'to' in fault ? (fault.from ?? fault.to)?.[0] : undefined
}
