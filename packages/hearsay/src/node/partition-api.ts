import type * as guard from '../protocols/guard/index.ts'

/**
 * This node's view of the quorum: its status, unreachable members and failed links. Members appear by name, or by
 * address if the name is unknown.
 */
export type PartitionView = guard.PartitionView<string>

/**
 * A failed network link between two members that other members can still reach. If it is one-way, only traffic from
 * `from` to `to` fails.
 */
export type BrokenLink = guard.BrokenLink<string>

/** The outcome of healing a partition. */
export type HealingReport = guard.HealingReport<string>

/**
 * The `partition` option of `createNode()`: the initial cluster size, the write policy during a partition, and timing.
 */
export type PartitionSettings = guard.PartitionSetup<string>

/** The progress of a healing phase: `done` of `total` nodes have completed it. */
export type HealingProgress = guard.PhaseProgress

/** The node events that report partitions. */
export type PartitionNodeEvent =
  | { readonly type: 'partition'; readonly at: number; readonly view: PartitionView }
  | { readonly type: 'linkBroken'; readonly at: number; readonly link: BrokenLink; readonly isBroken: boolean }
  | { readonly type: 'healing'; readonly at: number; readonly progress: HealingProgress }
  | { readonly type: 'healed'; readonly at: number; readonly report: HealingReport }
