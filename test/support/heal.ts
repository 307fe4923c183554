import type { Swim } from '../../packages/hearsay/src/membership/swim/swim.ts'
import type { Simulation } from '../../packages/hearsay/src/sim/index.ts'
import type { ObservedCluster } from '../../packages/lab/src/experiments/scenario/agreement.ts'
import { nodeName } from '../../packages/lab/src/layers/membership.ts'

/** The time allowed for a cluster to converge after the faults, in milliseconds. */
const HEAL_TIMEOUT_MS = 400_000
const HEAL_POLL_MS = 250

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

/** Describes a difference between a node's member list and the actual live nodes, if there is one. */
function disagreement({ sim, layers }: ObservedCluster): string | undefined {
  const up = sim.nodes.filter((node) => node.state === 'up')
  const liveNames = new Set(up.map((node) => nodeName(node.index)))
  for (const node of up) {
    const swim = layers[node.index]?.swim as Swim
    const seen = [...swim.members()].filter((member) => member.state === 'alive').map((member) => member.node)
    const missing = [...liveNames].filter((name) => !seen.includes(name))
    const surplus = seen.filter((name) => !liveNames.has(name))
    if (missing.length > 0) return `${swim.node} does not see ${missing.join(', ')} alive (${liveNames.size} live)`
    if (surplus.length > 0) return `${swim.node} sees ${surplus.join(', ')} as alive, but they are down`
  }
  return undefined
}
