import type { Message } from '../../../core/message.ts'

/** The tags of the CRDT replication messages. */
export const CRDT_TAGS = {
  digest: 0,
  status: 1,
  summary: 2,
  delta: 3,
  notOpen: 4,
} as const

/** Identifies the value, and describes the sending replica. */
export interface ValueHeader {
  readonly name: string
  /** The `Crdt.kind`. States of different kinds are never merged. */
  readonly kind: string
  readonly replica: string
  /** Whether the replica has finished its first sync, so that a newcomer can rely on its state. */
  readonly isSynced: boolean
  /**
   * Whether this replica can take over the state of a replica that is closing. False if this replica is also closing,
   * or its disk has failed.
   */
  readonly canTakeOver: boolean
  /** Whether the replica keeps its state on disk. */
  readonly isDurable: boolean
  /**
   * Whether the replica is holding back updates that have no writer id yet. In a summary message, this flag also asks
   * the receiver to lend a writer id.
   */
  readonly hasDraft: boolean
}

/** Asks the receiver to compare its state with the sender's. Equal replicas have equal hashes. */
export interface ValueDigest extends Message, ValueHeader {
  readonly tag: typeof CRDT_TAGS.digest
  readonly hash: number
  /** A sequence number that the receiver echoes in a {@link ValueStatus}. 0 means that no response is needed. */
  readonly request: number
  /** If true, the receiver only reports whether the states differ, and does not start a sync. */
  readonly isQuery: boolean
  /** Whether this digest is a reply. A reply does not trigger another round of syncing. */
  readonly isReply: boolean
}

/** The response to a digest or delta message. It is sent only if that message's `request` is not 0. */
export interface ValueStatus extends Message, ValueHeader {
  readonly tag: typeof CRDT_TAGS.status
  readonly request: number
  /**
   * Whether the responder has merged the requester's whole state, as of the time of `request`. A responder with durable
   * storage reports true only once the merged state is on disk.
   */
  readonly hasMerged: boolean
  /** Whether the requester already had all of the responder's state. */
  readonly isEqual: boolean
}

/** Requests the updates that the sender lacks. */
export interface ValueSummary extends Message, ValueHeader {
  readonly tag: typeof CRDT_TAGS.summary
  readonly hash: number
  /** A sequence number. The receiver echoes it in the delta that it sends back. */
  readonly request: number
  readonly isReply: boolean
  readonly bytes: Uint8Array
}

/** The response to a summary. */
export interface ValueDelta extends Message, ValueHeader {
  readonly tag: typeof CRDT_TAGS.delta
  readonly hash: number
  /** The `request` of the summary. */
  readonly respondsTo: number
  /**
   * A sequence number that the receiver echoes in a {@link ValueStatus} after merging the delta. 0 if no response is
   * needed.
   */
  readonly request: number
  readonly isReply: boolean
  /** The encoded delta. Empty if the receiver lacks nothing. */
  readonly bytes: Uint8Array
}

/** A response that says that the requested value is not open on the responding node. */
export interface ValueNotOpen extends Message {
  readonly tag: typeof CRDT_TAGS.notOpen
  readonly name: string
  readonly request: number
}

/** Any point-to-point message of the CRDT replicator. Broadcasts of local deltas are not included. */
export type CrdtReplicatorMessage = ValueDigest | ValueStatus | ValueSummary | ValueDelta | ValueNotOpen
