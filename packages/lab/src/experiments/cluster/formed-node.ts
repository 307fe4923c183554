import { Stack } from '../../../../hearsay/src/core/stack.ts'
import { SWIM_TAGS } from '../../../../hearsay/src/core/tags.ts'
import { MemberBase } from '../../../../hearsay/src/protocols/membership/swim/member-base.ts'
import { type SwimOptions, swimOptions } from '../../../../hearsay/src/protocols/membership/swim/options.ts'
import { SharedMemberTable } from '../../../../hearsay/src/protocols/membership/swim/shared-member-table.ts'
import { Swim } from '../../../../hearsay/src/protocols/membership/swim/swim.ts'
import { BARE_VERSIONS } from '../../../../hearsay/src/protocols/membership/swim/versions.ts'
import type { MakeLayer, Simulation } from '../../../../hearsay/src/sim/index.ts'
import { firstAlive } from './first-alive.ts'

/**
 * Makes the members of a cluster that was formed long ago: SWIM alone, and each knows all from its start. Their tables share
 * what they have in common (docs/decisions/0009), so there may be 10^5 of them. One that starts again knows those that run
 * then, as if it had joined already: if it knew the dead too, it would bring them back to those who have forgotten them.
 */
export function formedNodeMaker(sim: Simulation, nodes: number, overrides: Partial<SwimOptions>): MakeLayer {
  const options = swimOptions('lan', overrides)
  const versions = BARE_VERSIONS
  const base = new MemberBase(Array.from({ length: nodes }, (_, i) => ({ state: 'alive', ...firstAlive(i, versions) })))
  return (env) => {
    const members = new SharedMemberTable(base)
    if (sim.nodes[env.self]?.processes !== 1) forgetCrashed(members, sim)
    const stack = new Stack(env)
    const identity = { node: base.name(env.self), versions, members }
    return Object.assign(stack, { swim: stack.add(SWIM_TAGS, (own) => new Swim(own, options, identity)) })
  }
}

/** A node's index is its row. */
function forgetCrashed(members: SharedMemberTable, sim: Simulation): void {
  for (const { index, state } of sim.nodes) if (state === 'crashed') members.setState(index, 'dead', 0)
  members.removeWhere(() => true)
}
