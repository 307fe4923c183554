import type { MembershipEvent } from 'hearsay/core'
import { indexOf, type SwimCluster } from './swim-cluster.ts'

/**
 * Records, for each member, when any node first emits an event of the given type about that member. Call this before
 * running the cluster.
 *
 * @returns Virtual time in milliseconds by member index. The map fills as the cluster runs.
 */
export function firstEventTimes(
  cluster: SwimCluster,
  type: Extract<MembershipEvent['type'], 'member-suspected' | 'member-gone'>,
): ReadonlyMap<number, number> {
  const firstAt = new Map<number, number>()
  cluster.onEvent((_node, event) => {
    if (event.type !== type) return
    const member = indexOf(event.member)
    if (!firstAt.has(member)) firstAt.set(member, cluster.sim.now)
  })
  return firstAt
}
