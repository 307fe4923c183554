import type { LeaveResult } from 'hearsay'

/** After the handover, announcing a leave takes up to 15 s, and stopping the agent a little longer. */
const ANNOUNCE_MS = 17_000
/** The longest delay of a Node.js timer. */
const MAX_DELAY_MS = 2 ** 31 - 1

/** Returns the time after which a leave is considered stuck, in milliseconds. */
export function maxLeaveMs(leaveTimeoutMs: number): number {
  return Math.min(MAX_DELAY_MS, Math.ceil(leaveTimeoutMs) + ANNOUNCE_MS)
}

/** Returns whether a leave has lost data: state that neither a peer nor the agent's disk has. */
export function hasLostData({ unconfirmed }: LeaveResult): boolean {
  return unconfirmed.some(({ isOnDisk }) => !isOnDisk)
}
