/**
 * What failure detection finds beside the facts that everybody is told: enough to say afterwards why a member was held for
 * dead. Only whoever asks for them gets them, by {@link Swim.onDetection}; nobody else pays for them.
 */
export type DetectionFact = ProbeFailedFact | SuspicionFact | VerdictFact | AccusedFact

/** A probe of this node brought no answer, by whatever way. */
export interface ProbeFailedFact {
  readonly type: 'probe-failed'
  readonly node: string
  /** From the ping to the end of the probe. */
  readonly afterMs: number
  /** How many others were asked to ping it too. */
  readonly helpers: number
  /** How many of them said that they do not reach it either. */
  readonly nacks: number
  /** What came of the ping over a stream: `refused` if the host answered that nobody listens there. */
  readonly stream: 'untried' | 'silent' | 'refused'
}

/** A member is suspected, or was and is accused once more: by somebody else, or by the same. */
export interface SuspicionFact {
  readonly type: 'suspected' | 'seconded'
  readonly node: string
  readonly from: string
  /** Whether the suspect's host has refused the accuser. */
  readonly refused: boolean
}

/** Somebody's time to refute is over; `member-gone` follows. */
export interface VerdictFact {
  readonly type: 'verdict'
  readonly node: string
  /** Whose verdict it is. */
  readonly from: string
}

/** This node itself was accused; `self-refuted` follows. */
export interface AccusedFact {
  readonly type: 'accused'
  readonly from: string
}
