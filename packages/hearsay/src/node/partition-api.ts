import type * as guard from '../protocols/guard/index.ts'

/** What a node knows of the cluster's unity. Members are named; who has no name here is called by its address. */
export type PartitionView = guard.PartitionView<string>

/** Two members that do not reach one another although others reach both; one-way if only `from` does not reach `to`. */
export type CutLink = guard.CutLink<string>

/** How the cluster has grown together again. */
export type HealingReport = guard.HealingReport<string>

/** With how many nodes the cluster begins, what may be written where not all are there, and times. */
export type PartitionSettings = guard.PartitionSetup<string>

/** How far a phase of a healing is: of `total` nodes `done` have come so far. */
export type HealingProgress = guard.PhaseProgress

/** What is told of partitions. */
export type PartitionNodeEvent =
  | { readonly type: 'partition'; readonly at: number; readonly view: PartitionView }
  | { readonly type: 'linkCut'; readonly at: number; readonly link: CutLink; readonly isCut: boolean }
  | { readonly type: 'healing'; readonly at: number; readonly progress: HealingProgress }
  | { readonly type: 'healed'; readonly at: number; readonly report: HealingReport }
