import type { PeerId } from '../../../core/env.ts'
import type { Message } from '../../../core/message.ts'

/** The tags of the partition detection messages. */
export const PARTITION_TAGS = {
  request: 0,
  response: 1,
  more: 2,
  configurations: 3,
  poll: 4,
} as const

/** Identifies one run of a process. The id is 48 random bits, and changes on restart. */
export type InstanceId = number

/** An agreed or proposed set of cluster members. */
export interface Configuration {
  /** 48 random bits. */
  readonly id: number
  /** Increases with each configuration. */
  readonly number: number
  readonly members: readonly InstanceId[]
}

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

/** The state that an instance publishes about itself. Only that instance writes it; other nodes relay it. */
export interface InstanceRecord {
  readonly instanceId: InstanceId
  readonly peer: PeerId
  /** A heartbeat counter that increases every period. The record with the higher value wins. */
  readonly beat: number
  /** The number of the latest adopted configuration, as far as the instance knows. 0 if there is none. */
  readonly agreed: number
  /**
   * The highest configuration number that the instance has voted for. An instance never votes twice for the same
   * number.
   */
  readonly highest: number
  /** The ids of the open proposals that the instance has voted for. */
  readonly votes: readonly number[]
  readonly links: readonly LinkEnd[]
  readonly data: DataState | undefined
  /** True if this instance has lost its majority and every missing voter has refused a connection from it. */
  readonly isRefused: boolean
}

/** A record and its age in milliseconds. */
export interface AgedRecord {
  readonly record: InstanceRecord
  readonly ageMs: number
}

/**
 * Carries the instance records that the sender knows of. If they do not all fit, the rest are sent in messages with the
 * tag `more`.
 */
export interface Sightings extends Message {
  readonly tag: typeof PARTITION_TAGS.request | typeof PARTITION_TAGS.response | typeof PARTITION_TAGS.more
  readonly from: InstanceId
  readonly sightings: readonly AgedRecord[]
}

/** An instance that has ended permanently. */
export interface EndedInstance {
  readonly instanceId: InstanceId
  /** Whether the instance announced its own departure. False if a new instance replaced it at the same address. */
  readonly hasLeft: boolean
  /** How long ago the instance was last known to be running, in whole milliseconds. */
  readonly ageMs: number
}

/**
 * A message with the adopted configuration, the open proposals and the ended instances. All three must travel together.
 * Otherwise a node could learn that a voter has left without learning which configurations that voter agreed to.
 */
export interface Configurations extends Message {
  readonly tag: typeof PARTITION_TAGS.configurations | typeof PARTITION_TAGS.poll
  readonly from: InstanceId
  /**
   * The instance records for the sender and the proposed new members. Without these records, the receiver would count
   * those instances as missing.
   */
  readonly sightings: readonly AgedRecord[]
  readonly agreed: Configuration
  readonly proposed: readonly Configuration[]
  readonly ended: readonly EndedInstance[]
}

/** The messages that the partition guard sends. */
export type PartitionMessage = Sightings | Configurations
