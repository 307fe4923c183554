import type { LeaveResult } from 'hearsay'

/** How long a leaving agent has to notify the cluster and then stop. Notifying the cluster takes up to 15 s. */
const ANNOUNCE_MS = 17_000
/** The longest delay of a Node.js timer. */
const MAX_DELAY_MS = 2 ** 31 - 1

/** Returns how long a leave can take before it is considered stuck, in milliseconds. */
export function maxLeaveMs(leaveTimeoutMs: number): number {
  return Math.min(MAX_DELAY_MS, Math.ceil(leaveTimeoutMs) + ANNOUNCE_MS)
}

/**
 * Returns whether the agent lost data when it left. Data is lost if it is neither on a peer nor on the agent's disk.
 */
export function hasLostData({ unconfirmed }: LeaveResult): boolean {
  return unconfirmed.some(({ isOnDisk }) => !isOnDisk)
}
