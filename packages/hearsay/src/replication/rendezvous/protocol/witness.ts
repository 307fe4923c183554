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
   * Considers only the members that were in the cluster before this node joined. Returns those that are missing and
   * have not answered this node since it joined. If any of these older members is still alive, returns an empty list.
   */
  unheard(): readonly MissingMember[]
  /**
   * Tries to connect to a missing member. If the connection is refused, the member has exited and no longer counts as
   * missing.
   */
  check(name: string): void
}

/** Members that go missing within this time of each other are assumed to be behind the same partition. */
const PARTITION_WINDOW_MS = 60_000
/** The assumed maximum delay between a member becoming unreachable and being suspected. */
const DETECTION_MS = 10_000

/**
 * Checks whether all trackers of an interest went missing at about the same time, as in a partition. If so, returns
 * those trackers. Otherwise returns an empty list.
 *
 * @param liveBefore - Returns the live members that joined before the given time. Newer members are excluded, because
 *   they might not have received any registrations.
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
