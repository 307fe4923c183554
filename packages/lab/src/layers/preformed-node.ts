import type { SwimOptions } from 'hearsay'
import { BARE_VERSIONS, type Simulation, Swim, SWIM_TAGS, swimOptions } from 'hearsay/unstable'
import { MemberBase } from '../sim/member-base.ts'
import { SharedMemberTable } from '../sim/shared-member-table.ts'
import { initialAlive } from './introduce.ts'
import type { MountLayers } from './layer-cluster.ts'

/**
 * Returns a function that mounts the nodes of a pre-formed cluster. The nodes run only SWIM, and they know all members
 * from the start.
 *
 * The member tables share their common data, so a simulation can hold 10^5 nodes (docs/decisions/0009). A restarted
 * node starts as if it had already joined, and knows only the running nodes. Otherwise, it would gossip crashed nodes
 * back into the cluster.
 *
 * @param areHearsay - Whether the nodes tolerate process pauses, as hearsay does. If so, each node stores its own list
 *   of all members.
 */
export function preformedNodes(
  nodes: number,
  overrides: Partial<SwimOptions>,
  areHearsay = false,
): MountLayers<{ readonly swim: Swim }> {
  const options = swimOptions('lan', overrides)
  const versions = BARE_VERSIONS
  const base = new MemberBase(
    Array.from({ length: nodes }, (_, i) => ({ state: 'alive', ...initialAlive(i, versions) })),
  )
  return (stack, env, sim) => {
    const members = new SharedMemberTable(base)
    if (sim.nodes[env.self]?.processes !== 1) removeCrashed(members, sim)
    const identity = {
      node: base.name(env.self),
      versions,
      members,
      ...(areHearsay && { wallClock: () => sim.now, isHearsay: () => true }),
    }
    return { swim: stack.add(SWIM_TAGS, (own) => new Swim(own, options, identity)) }
  }
}

/** Removes the crashed nodes from a member table. A node's index is also its row in the table. */
function removeCrashed(members: SharedMemberTable, sim: Simulation): void {
  for (const { index, state } of sim.nodes) if (state === 'crashed') members.setState(index, 'dead', 0)
  members.removeWhere(() => true)
}
