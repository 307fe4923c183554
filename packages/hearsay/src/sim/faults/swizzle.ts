import { randomFloat } from 'hearsay-common'
import type { SimNode } from '../engine/sim-node.ts'
import type { Simulation } from '../engine/simulation.ts'
import type { Undo } from '../network/network.ts'
import { faultRandom } from './fault-random.ts'
import type { SwizzleFault } from './fault.ts'

/**
 * Holds and releases the messages of each node at independent random times, like FoundationDB's RandomClogging workload
 * with `swizzle`. Holds start uniformly in the first half of the duration and end uniformly in the second half.
 *
 * @returns A function that releases all remaining holds.
 */
export function swizzle(sim: Simulation, fault: SwizzleFault): Undo {
  const releases: Undo[] = []
  const halfMs = fault.durationMs / 2
  for (const node of sim.nodes) {
    const random = faultRandom(sim, fault, node.index)
    const [roll, held, freed] = [randomFloat(random), randomFloat(random), randomFloat(random)]
    if (!isSwizzled(node, fault, roll)) continue
    sim.at(sim.now + held * halfMs, () => {
      const release = node.holdMessages()
      releases.push(release)
      sim.at(sim.now + (1 + freed - held) * halfMs, release)
    })
  }
  return () => {
    for (const release of releases) release()
  }
}

function isSwizzled({ index }: SimNode, { nodes }: SwizzleFault, roll: number): boolean {
  return nodes === undefined ? roll < 0.5 : nodes.includes(index)
}
