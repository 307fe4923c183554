import type { SwimOptions } from 'hearsay'
import { BARE_VERSIONS, type Simulation, type Swim, swimOptions } from 'hearsay/unstable'
import { MemberBase } from '../sim/member-base.ts'
import { SharedMemberTable } from '../sim/shared-member-table.ts'
import { initialAlive } from './introduce.ts'
import type { MountLayers } from './layer-cluster.ts'
import { mountSwim } from './membership.ts'

/**
 * Returns a function that mounts the nodes of a pre-formed cluster. The nodes run only SWIM, and they know all members
 * from the start.
 *
 * The member tables share their common data (docs/internals/design.md#simulated-member-tables-share-a-base). A restarted node starts as if it had already joined,
 * and knows only the running nodes. Otherwise, it would gossip crashed nodes back into the cluster.
 *
 * @param overrides - The `swim` option of `createNode()`, with the same defaults. Each node sorts its own list of all
 *   members for the shared probe order, unless `pauseToleranceMs` is 0. Only then can a simulation hold 10^5 nodes.
 */
export function preformedNodes(nodes: number, overrides: Partial<SwimOptions>): MountLayers<{ readonly swim: Swim }> {
  const swim = swimOptions('lan', overrides)
  const versions = BARE_VERSIONS
  const base = new MemberBase(
    Array.from({ length: nodes }, (_, i) => ({ state: 'alive', ...initialAlive(i, versions) })),
  )
  return (stack, env, sim) => {
    const members = new SharedMemberTable(base)
    if (sim.nodes[env.self]?.processes !== 1) removeCrashed(members, sim)
    return { swim: mountSwim(stack, { swim, versions, members, wallClock: () => sim.now }) }
  }
}

/** Removes the crashed nodes from a member table. A node's index is also its row in the table. */
function removeCrashed(members: SharedMemberTable, sim: Simulation): void {
  for (const { index, state } of sim.nodes) if (state === 'crashed') members.setState(index, 'dead', 0)
  members.removeWhere(() => true)
}
