import type * as guard from './protocol/events.ts'
import type { PartitionSetup } from './protocol/options.ts'

/**
 * This node's view of the quorum: the quorum status, the unreachable members and the failed links. Members appear by
 * name, or by address if the name is unknown.
 */
export type PartitionView = guard.PartitionView<string>

/**
 * A failed network link between two members. The rest of the cluster can still reach both members. If the failure is
 * one-way, only traffic from the `from` member to the `to` member fails.
 */
export type BrokenLink = guard.BrokenLink<string>

/** The outcome of healing a partition. */
export type HealingReport = guard.HealingReport<string>

/**
 * The `partition` option of `createNode()`: the initial cluster size, the write policy during a partition, and timing.
 */
export type PartitionSettings = PartitionSetup<string>

/** The progress of a healing phase: `done` of `total` nodes have completed it. */
export type HealingProgress = guard.PhaseProgress

/** A network link that failed or recovered. */
export interface LinkChange extends BrokenLink {
  /** `true` if the link failed, and `false` if it recovered. */
  readonly isBroken: boolean
}

/** The node events that report partitions. They require the `partition` option. */
export type PartitionEvent =
  /** Reports a change in this node's quorum status or in the set of unreachable members. */
  | { readonly type: 'partition'; readonly view: PartitionView }
  /** The network link between two live members failed or recovered. */
  | { readonly type: 'linkBroken'; readonly link: LinkChange }
  /** A phase of partition healing made progress. */
  | { readonly type: 'healing'; readonly progress: HealingProgress }
  /** Partition healing completed or timed out. */
  | { readonly type: 'healed'; readonly report: HealingReport }
