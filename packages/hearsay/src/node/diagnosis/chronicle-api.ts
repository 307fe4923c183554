import type { Plane } from '../../core/ports.ts'
import type { ProbeFailedFact } from '../../protocols/membership/swim/detection-facts.ts'

/** Something that this node has found, or heard, of a member. */
export type MemberFact = { readonly at: number } & MemberFactKind

/** Without its time, ms since 1970. */
export type MemberFactKind =
  /** It is there, it left on purpose, it refuted a suspicion, or was forgotten. */
  | { readonly type: 'join' | 'leave' | 'refute' | 'reap'; readonly incarnation: number }
  | ProbeFailure
  /** Its heartbeats have stopped: their silence has reached the threshold. */
  | { readonly type: 'silence'; readonly phi: number; readonly threshold: number }
  /** It was suspected, by whom first, and by whom besides; `refused` if its host has refused the accuser. */
  | { readonly type: 'suspect' | 'second'; readonly by: string; readonly refused: boolean }
  /** It was found dead; by whose verdict, if that is known. */
  | { readonly type: 'fail'; readonly by: string | null; readonly incarnation: number }
  | { readonly type: 'plane'; readonly plane: Plane; readonly isUp: boolean }
  | { readonly type: 'conflict'; readonly claimant: string }
  /** Of this node itself: somebody has accused it, and it has answered. */
  | { readonly type: 'accused'; readonly by: string }

/** Probes of this node that brought no answer by any way, one after the other with the same outcome. */
export interface ProbeFailure extends Omit<ProbeFailedFact, 'type' | 'node'> {
  readonly type: 'probe'
  readonly times: number
}

/** When a member has last answered a probe of this node straight away, and after how long. */
export interface LastAnswer {
  /** Milliseconds since 1970. */
  readonly at: number
  readonly rttMs: number
}

/** How suspicious a member's silence was, as heartbeats have it: one value for each probe of this node, the last 60. */
export interface PhiCurve {
  /** When the last value was taken, ms since 1970. */
  readonly at: number
  readonly values: readonly number[]
}

/** What a node remembers of a member. */
export interface MemberHistory {
  readonly name: string
  /** The last 32, oldest first. */
  readonly facts: readonly MemberFact[]
  /** Null if it has not answered yet. */
  readonly answered: LastAnswer | null
  /** Null unless this node listens to its heartbeats, or did until it was gone. */
  readonly phi: PhiCurve | null
}
