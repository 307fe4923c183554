import type { PeerId } from '../../core/env.ts'

/**
 * Events that record the details of failure detection. Use them to find out why a member was declared dead. They are
 * created only if a listener is set with {@link Swim.onDetection}.
 */
export type DetectionEvent = ProbeFailedEvent | SuspicionEvent | VerdictEvent | AccusedEvent | PeerTableEvent

/** A probe by this node received no ack on any path. */
export interface ProbeFailedEvent {
  readonly type: 'probe-failed'
  readonly node: string
  /** The duration of the probe, in milliseconds. */
  readonly afterMs: number
  /** The number of members asked to probe indirectly. */
  readonly helpers: number
  /** The number of members that tried an indirect probe and replied with a nack. */
  readonly nacks: number
  /** The outcome of the TCP ping. `refused` means connection refused. */
  readonly stream: 'untried' | 'silent' | 'refused'
}

/**
 * Reports a suspicion. `suspected` means that a member has become a suspect. `seconded` means that another suspect
 * message about the member has arrived.
 */
export interface SuspicionEvent {
  readonly type: 'suspected' | 'seconded'
  readonly node: string
  readonly from: string
  /** Whether the accuser's connection to the suspect was refused. */
  readonly refused: boolean
}

/** Reports that a member was declared dead. A `member-gone` event follows. */
export interface VerdictEvent {
  readonly type: 'verdict'
  readonly node: string
  /** The member that declared the failure. */
  readonly from: string
}

/** Reports that this node was suspected or declared dead. A `self-refuted` event follows. */
export interface AccusedEvent {
  readonly type: 'accused'
  readonly from: string
}

/**
 * Reports that a peer answered a push-pull. The event describes the peer's member table as it was before the exchange.
 */
export interface PeerTableEvent {
  readonly type: 'peer-table'
  readonly peer: PeerId
  /** Whether the peer's member table contains this node at this node's current address, in any state. */
  readonly listsSelf: boolean
}
