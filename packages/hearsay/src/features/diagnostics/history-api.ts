import type { TransportKind } from '../../core/ports.ts'
import type { ProbeFailedEvent } from '../../membership/swim/detection-events.ts'

/** An observation about a member. `at` is in milliseconds since the Unix epoch. */
export type HistoryEntry = { readonly at: number } & HistoryEntryData

/** A history entry without its timestamp. */
export type HistoryEntryData =
  /** The member joined, left gracefully, refuted a suspicion, or was removed from the member list (`reap`). */
  | { readonly type: 'join' | 'leave' | 'refute' | 'reap'; readonly incarnation: number }
  | ProbeFailure
  /** The member's heartbeats stopped, and its suspicion level (phi) reached the threshold. */
  | { readonly type: 'silence'; readonly phi: number; readonly threshold: number }
  /**
   * The member named `by` raised a suspicion (type `suspect`) or confirmed one (type `second`). `refused` is true if
   * the suspect refused a connection from `by`.
   */
  | { readonly type: 'suspect' | 'second'; readonly by: string; readonly refused: boolean }
  /** The member was declared failed. `by` is the member that declared it, if known. */
  | { readonly type: 'fail'; readonly by: string | null; readonly incarnation: number }
  | { readonly type: 'transport'; readonly transport: TransportKind; readonly isUp: boolean }
  /** This node quarantined the member, or released it. */
  | { readonly type: 'quarantine'; readonly reason: string }
  | { readonly type: 'release' }
  | { readonly type: 'conflict'; readonly claimant: string }
  /** This node was suspected by the member named `by`, and refuted the suspicion. */
  | { readonly type: 'accused'; readonly by: string }

/**
 * A series of consecutive probes from this node that failed in the same way. None of them was acked, directly or
 * indirectly.
 */
export interface ProbeFailure extends Omit<ProbeFailedEvent, 'type' | 'node'> {
  readonly type: 'probe'
  readonly times: number
}

/** The last direct ack from a member. */
export interface LastAck {
  /** When the ack arrived, in milliseconds since the Unix epoch. */
  readonly at: number
  readonly rttMs: number
}

/** A member's last 60 phi values. This node records one value each time it sends a probe. */
export interface PhiCurve {
  /** When the last value was sampled, in milliseconds since the Unix epoch. */
  readonly at: number
  readonly values: readonly number[]
}

/** This node's recorded history of a member. */
export interface MemberHistory {
  readonly name: string
  /** The last 32 entries, oldest first. */
  readonly entries: readonly HistoryEntry[]
  /** Null if the member has not acked a direct probe yet. */
  readonly lastAck: LastAck | null
  /** Null if this node has never monitored the member's heartbeats. */
  readonly phi: PhiCurve | null
}
