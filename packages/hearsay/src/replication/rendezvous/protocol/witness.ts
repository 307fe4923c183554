import type { PeerId } from '../../../core/env.ts'
import { TrackerSet } from './tracker-set.ts'

/** A member that is suspected or has failed, but may still be running behind a partition. */
export interface MissingMember {
  readonly name: string
  readonly peer: PeerId
  /** When the member was first suspected, on this node's clock. */
  readonly since: number
}

/** Tracks the members that are suspected or have failed, but may still be running. */
export interface MissingMembers {
  /** Returns the missing members, in the order in which they went missing. */
  list(): readonly MissingMember[]
  /**
   * Returns the missing members that were alive when this node joined, but have never answered it. Returns an empty
   * list while any member from the time of the join is still alive.
   */
  unheard(): readonly MissingMember[]
  /**
   * Tries to connect to a missing member. If the connection is refused, the member has exited and no longer counts as
   * missing.
   */
  check(name: string): void
}

/** Members that go missing within this time of each other are assumed to be cut off by the same partition. */
const PARTITION_WINDOW_MS = 60_000
/** A member may have been unreachable for this long before it is suspected. */
const DETECTION_MS = 10_000

/**
 * Returns the trackers of an interest if one partition may have cut off all of them. Otherwise returns an empty list.
 *
 * @param liveBefore - Returns the live members that joined before the given time. Members that joined later may have
 *   received no registrations.
 */
export function lostTrackers(
  interest: Uint8Array,
  count: number,
  missing: readonly MissingMember[],
  liveBefore: (time: number) => readonly Omit<MissingMember, 'since'>[],
): readonly MissingMember[] {
  const first = missing.find(
    ({ since }, i) => (missing[i + count - 1]?.since ?? Number.POSITIVE_INFINITY) - since < PARTITION_WINDOW_MS,
  )
  if (first === undefined) return []
  const lost = missing.slice(missing.indexOf(first))
  const trackers = new TrackerSet(interest, count)
  for (const { name, peer } of [...lost, ...liveBefore(first.since - DETECTION_MS)]) trackers.offer(name, peer)
  const selected = lost.filter(({ peer }) => trackers.peers.includes(peer))
  return selected.length >= count ? selected : []
}
