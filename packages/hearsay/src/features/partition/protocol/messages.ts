import type { PeerId } from '../../../core/env.ts'
import type { Message } from '../../../core/message.ts'

/** The tags of the partition detection messages. */
export const PARTITION_TAGS = {
  request: 0,
  response: 1,
  more: 2,
  configurations: 3,
  poll: 4,
  renew: 5,
  grant: 6,
} as const

/** Identifies one run of a process: 48 random bits that change on restart. */
export type InstanceId = number

/** An agreed or proposed set of cluster members. */
export interface Configuration {
  /** 48 random bits. */
  readonly id: number
  /** Increases with each configuration. */
  readonly number: number
  readonly members: readonly InstanceId[]
}

/** A node's report on a possibly broken link: whether it has recently heard directly from the other end. */
export interface LinkEnd {
  readonly instanceId: InstanceId
  readonly isReachable: boolean
}

/** A node's progress in repairing its data in the current repair round. */
export interface RepairProgress {
  /** The number of data sets that the node replicates. */
  readonly replicas: number
  /** The number of peer replicas from which the node still has to fetch missing data. */
  readonly unrepaired: number
  /** The number of peer replicas that may still lack data written before the repair began. */
  readonly unverified: number
}

/** A node's repair progress, and the round that it refers to. */
export interface DataState extends RepairProgress {
  /** The number of the repair round. A new round starts whenever a missing member returns. */
  readonly round: number
  /** Whether every instance that the node can reach is back in its member list. */
  readonly isConnected: boolean
}

/** The state that an instance publishes about itself. Only that instance writes it; other nodes relay it. */
export interface InstanceRecord {
  readonly instanceId: InstanceId
  readonly peer: PeerId
  /** A heartbeat counter that increases every period. The record with the higher value wins. */
  readonly beat: number
  /** The number of the latest configuration that the instance knows to be adopted, or 0. */
  readonly agreed: number
  /** The highest configuration number that the instance has voted for. An instance never votes for a number twice. */
  readonly highest: number
  /** The ids of the open proposals that the instance has voted for. */
  readonly votes: readonly number[]
  readonly links: readonly LinkEnd[]
  readonly data: DataState | undefined
  /** Whether this instance has lost its majority, and its connections to all missing voters are refused. */
  readonly isRefused: boolean
}

/** A record and its age in milliseconds. */
export interface AgedRecord {
  readonly record: InstanceRecord
  readonly ageMs: number
}

/** An instance's latest request for a lease. */
export interface LeaseRecord {
  /** The instance id of the node, as in its member metadata. */
  readonly instance: number
  /** Increases with each request. The record with the higher value wins. */
  readonly round: number
  /** How much longer other nodes must respect the lease, in milliseconds. Negative once the lease has ended. */
  readonly remainingMs: number
}

/** Asks a voter for a lease, or gives the lease up. */
export interface Renewal extends Message {
  readonly tag: typeof PARTITION_TAGS.renew
  /** The number of the sender's configuration. */
  readonly agreed: number
  readonly lease: LeaseRecord
  /** Whether the sender needs to know all other leases. */
  readonly isCensus: boolean
}

/**
 * A voter's grant of a lease. The voter sends {@link Configurations} instead if the requester asked for all leases, or
 * may have an outdated configuration.
 */
export interface Grant extends Message {
  readonly tag: typeof PARTITION_TAGS.grant
  readonly from: InstanceId
  readonly round: number
}

/** A message with the instance records that the sender knows. Records that do not fit follow in `more` messages. */
export interface Sightings extends Message {
  readonly tag: typeof PARTITION_TAGS.request | typeof PARTITION_TAGS.response | typeof PARTITION_TAGS.more
  readonly from: InstanceId
  readonly sightings: readonly AgedRecord[]
  /**
   * The leases that the sender knows. They are sent with every vote, so that the voters of a new configuration know
   * which leases to respect.
   */
  readonly leases?: readonly LeaseRecord[] | undefined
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
 * A message with the adopted configuration, the open proposals and the ended instances. They must share one message.
 * Otherwise a node could learn that a voter has left, but not which configurations that voter agreed to.
 */
export interface Configurations extends Message {
  readonly tag: typeof PARTITION_TAGS.configurations | typeof PARTITION_TAGS.poll
  readonly from: InstanceId
  /**
   * The records of the sender and of the proposed new members. Without them, the receiver would count those instances
   * as missing.
   */
  readonly sightings: readonly AgedRecord[]
  readonly agreed: Configuration
  readonly proposed: readonly Configuration[]
  readonly ended: readonly EndedInstance[]
  readonly leases?: readonly LeaseRecord[] | undefined
  /** If set, the sender grants the receiver's lease request with this round number. */
  readonly granted?: number | undefined
}

/** The messages that the partition guard sends. */
export type PartitionMessage = Sightings | Configurations | Renewal | Grant
