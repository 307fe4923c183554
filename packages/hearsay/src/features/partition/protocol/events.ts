import type { PeerId } from '../../../core/env.ts'
import type { LayerEvent } from '../../../core/event.ts'
import type { InputRejectedEvent } from '../../../core/ports.ts'

/**
 * A node's quorum status. The status is `forming` until the node's cluster has had its expected size, and the node has had
 * the time to reach the voters. After that, it is `majority` while a quorum of the voters renews the node's lease, and
 * `minority` once none has for `missingAfterMs`.
 */
export type QuorumStatus = 'forming' | 'majority' | 'minority'

/**
 * A node's view of the quorum: its status, the unreachable members and the failed links. Members appear by name, or by
 * address if the name is unknown.
 *
 * @typeParam P - How nodes are identified.
 */
export interface PartitionView<P = string> {
  readonly quorumStatus: QuorumStatus
  /** The number of members that count: the reachable nodes with the `partition` option, and the missing members. */
  readonly members: number
  /**
   * The unreachable members. They may have crashed or be behind a partition; both look the same to this node. A majority
   * stops listing them after `settleMs`.
   */
  readonly missing: readonly P[]
  /** The broken links. The members at both ends of each link are still reachable. */
  readonly brokenLinks: readonly BrokenLink<P>[]
}

/**
 * A broken link: two nodes cannot reach each other directly, although other nodes can reach both. If `isOneWay` is set,
 * traffic is lost only in the direction `from` → `to`.
 */
export interface BrokenLink<P = string> {
  readonly from: P
  readonly to: P
  readonly isOneWay: boolean
}

/** Emitted in each period, and whenever else the present instances or their standing may have changed. */
export interface PresenceEvent extends LayerEvent {
  readonly type: 'presence'
}

/** Emitted when a link between two reachable members breaks or recovers. */
export interface LinkBrokenEvent extends LayerEvent {
  readonly type: 'link-broken'
  readonly link: BrokenLink<PeerId>
  readonly isBroken: boolean
}

/**
 * The phases of recovery from a partition, in order. In the `membership` phase, all reachable nodes become members
 * again. In the `data` phase, every replica fetches missing data from its peers. In the `verification` phase, the
 * replicas compare their data again to confirm that the partition has left no differences.
 */
export type HealingPhase = 'membership' | 'data' | 'verification'

/** The progress of a healing phase. */
export interface HealingProgress {
  readonly phase: HealingPhase
  /** How many of the `total` nodes have completed the phase. */
  readonly done: number
  readonly total: number
}

/** Reports the progress of the cluster's recovery after missing members return. */
export interface HealingEvent extends LayerEvent, HealingProgress {
  readonly type: 'healing'
}

/** A summary of the recovery from a partition. */
export interface HealingReport<P = string> {
  /** The members that were unreachable from this node and have returned. */
  readonly returned: readonly P[]
  /** How long the returning members were unreachable, in milliseconds. If their times differ, this is the longest. */
  readonly missingMs: number
  /** For each healing phase that ran: its progress, and its duration in milliseconds. */
  readonly phases: readonly (HealingProgress & { readonly ms: number })[]
  /** `false` if healing timed out before all phases completed. */
  readonly isComplete: boolean
}

/** Emitted when healing completes or times out. */
export interface HealedEvent extends LayerEvent {
  readonly type: 'healed'
  readonly report: HealingReport<PeerId>
}

/**
 * Asks the data layer to start or continue its repair after a partition. The event is emitted again in every period
 * until the repair is done.
 */
export interface RepairEvent extends LayerEvent {
  readonly type: 'repair'
  readonly isNewRound: boolean
}

/** The events that the partition monitor emits. */
export type PartitionMonitorEvent =
  | PresenceEvent
  | LinkBrokenEvent
  | HealingEvent
  | HealedEvent
  | RepairEvent
  | InputRejectedEvent
