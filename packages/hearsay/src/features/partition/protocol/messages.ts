import type { PeerId } from '../../../core/env.ts'
import type { Message } from '../../../core/message.ts'

/** The tags of the partition detection messages. */
export const PARTITION_TAGS = { request: 0, response: 1, more: 2 } as const

/** Identifies one run of a process. The id is 48 random bits, and changes on restart. */
export type InstanceId = number

/**
 * A report from one end of a possibly broken link. It says whether that node has recently heard directly from the other
 * end.
 */
export interface LinkEnd {
  readonly instanceId: InstanceId
  readonly isReachable: boolean
}

/** A node's progress in repairing its data in the current repair round. */
export interface RepairProgress {
  /** The number of data sets that the node replicates. */
  readonly replicas: number
  /** The number of peer replicas that the node still needs to fetch missing data from. */
  readonly unrepaired: number
  /** The number of peer replicas that may still lack some of the data from before the repair. */
  readonly unverified: number
}

/** A node's repair progress in a given round. */
export interface DataState extends RepairProgress {
  /** The number of the repair round. A new round starts whenever a missing member returns. */
  readonly round: number
  /** Whether all reachable instances are back in the node's member list. */
  readonly isConnected: boolean
}

/** An instance's standing in the quorum. */
export interface Standing {
  /** Whether the instance knows that its cluster has had the expected size, or a takeover. It is never cleared. */
  readonly isFormed: boolean
  /** Whether its status is `majority`. That implies {@link isFormed}. */
  readonly hasMajority: boolean
}

/** The state that an instance publishes about itself. Only that instance writes it; other nodes relay it. */
export interface InstanceRecord extends Standing {
  readonly instanceId: InstanceId
  readonly peer: PeerId
  /** A heartbeat counter that increases every period. The record with the higher value wins. */
  readonly beat: number
  readonly links: readonly LinkEnd[]
  readonly data: DataState
}

/** A record and its age in milliseconds. */
export interface AgedRecord {
  readonly record: InstanceRecord
  readonly ageMs: number
}

/**
 * Carries the records of the instances that are present for the sender. If they do not all fit, the rest are sent in
 * messages with the tag `more`.
 */
export interface PartitionMessage extends Message {
  readonly tag: (typeof PARTITION_TAGS)[keyof typeof PARTITION_TAGS]
  readonly from: InstanceId
  readonly sightings: readonly AgedRecord[]
}
